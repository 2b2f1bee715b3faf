package legacy

import (
	"fmt"
	"strings"

	"starling.dev/starling/api"
)

// PinnedDeployment is the former name of the kind Deployment.
const PinnedDeployment = "PinnedDeployment"

const deployment = "Deployment"

// Translation is a spec in today's form.
type Translation struct {
	Kind   string
	Fields api.Fields
	// Notes list the translations and the remaining tasks, for the author. A spec of today has none.
	Notes []string
}

// Translate returns a spec in today's form. A spec of today comes back unchanged, and without notes.
func Translate(kind, name string, f api.Fields) Translation {
	t := &translation{Translation{Kind: kind, Fields: f.Clone()}}
	switch {
	case isPinned(kind):
		t.pinnedDeployment()
	case kind == "Pod":
		t.pod()
	case kind == "Site":
		t.site(name)
	case kind == "Step":
		t.step()
	case kind == "Target":
		t.replaceKind("spec.kind")
	case kind == "Kind":
		t.customKind()
	}
	return t.Translation
}

// isPinned reports whether a word names the kind PinnedDeployment, in any case or in the plural.
func isPinned(word string) bool {
	return strings.EqualFold(word, PinnedDeployment) || strings.EqualFold(word, PinnedDeployment+"s")
}

// translation is a spec while it is translated.
type translation struct{ Translation }

func (t *translation) note(format string, args ...any) {
	t.Notes = append(t.Notes, fmt.Sprintf(format, args...))
}

// move replaces the field at one path by a field at another.
func (t *translation) move(from, to, value string) {
	delete(t.Fields, from)
	t.Fields[to] = value
}

// dropEmpty removes a map without entries, as in `objects: {}`.
func (t *translation) dropEmpty(path string) {
	if t.Fields[path] == "{}" {
		delete(t.Fields, path)
	}
}

// mapList returns the list at a path with each item replaced. A value that is no list stays as it is.
func (t *translation) mapList(path string, replace func(string) string) string {
	items, changed := t.Fields.Strings(path), false
	for i, item := range items {
		items[i] = replace(item)
		changed = changed || items[i] != item
	}
	if !changed {
		return t.Fields[path]
	}
	return api.List(items...)
}
