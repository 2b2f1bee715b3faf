package legacy

import (
	"regexp"

	"starling.dev/starling/api"
)

// reference matches text that an environment variable now takes for a reference to a config or a secret.
var reference = regexp.MustCompile(`\$?\$\{(?:config|secret)s?/[^:}]*(?::[^}]*\})?`)

// TranslateStored is like [Translate], for a spec that release d3bf48a has stored. Unlike a file, that is known to be
// old, so words that have another meaning today get their old one, or a note.
func TranslateStored(kind, name string, f api.Fields) Translation {
	t := &translation{Translate(kind, name, f)}
	if parent := api.ParentPath + ".object"; t.Fields.Has(parent) {
		t.Fields[parent] = api.Str(Key(t.Fields.String(parent)))
	}

	switch t.Kind {
	case "Pod", deployment:
		t.escapeReferences()
	case "Allow":
		if t.Fields.String("spec.from.namespace") != "*" {
			t.note(`an Allow now also keeps out clients outside the cluster, even those of a Site; from: {namespace: "*"} admits them`)
		}
	}
	return t.Translation
}

func (t *translation) escapeReferences() {
	for _, path := range t.Fields.Paths() {
		if text := t.Fields.String(path); api.Match("spec.containers.*.env.*", path) && reference.MatchString(text) {
			t.Fields[path] = api.Str(reference.ReplaceAllString(text, "$$$0"))
			t.note("%s got a second dollar sign, so that it stays plain text; add that in your files too", path)
		}
	}
}

// IdleField returns a field of the spec that can be written again without any effect. It serves the two kinds whose
// old edits may translate to no edit of the spec: Site and Deployment.
func IdleField(kind string) string {
	if kind == "Site" {
		return "spec.hosts"
	}
	return "spec.rounding"
}
