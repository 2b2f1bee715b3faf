package confine

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/alert"
	"starling.dev/starling/kinds/exemption"
	"starling.dev/starling/kinds/project/fork"
	"starling.dev/starling/kinds/selector"
	"starling.dev/starling/kinds/service"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/lifecycle/finding"
	"starling.dev/starling/peer"
)

// Fork confines the edits of one change set for one fork. It is valid within one turn of the core.
type Fork struct {
	fork.Fork
	// Notes name the changes so far, for people.
	Notes []string
	// NeedsSizes says that the fork has a quota for disks.
	NeedsSizes bool

	core    *peer.Core
	renamer renamer
	// needed holds the objects that the confined specs refer to, with the fields that they get if they don't exist.
	needed map[api.Key]api.Fields
}

// New returns a Fork without edits. The fork need not exist yet.
func New(c *peer.Core, settings fork.Fork) *Fork {
	return &Fork{
		Fork: settings, NeedsSizes: Written(c, fork.Key(settings.Name)).Has("spec.quota.disk"),
		core: c, renamer: newRenamer(c, settings), needed: map[api.Key]api.Fields{},
	}
}

// Edit returns the confined edit of an object in the fork, or false if the fork leaves that object out.
func (f *Fork) Edit(e peer.Edit) (peer.Edit, bool) {
	ofSpec := func(path string) bool { return api.Below(path, "spec") }
	patchesSpec := e.Kind == peer.EditPatch && slices.ContainsFunc(append(e.Fields.Paths(), e.Unset...), ofSpec)
	if selector.Is(e.Key) || (e.Kind != peer.EditApply && !patchesSpec) {
		return keepFence(e), true
	}

	s := &spec{key: e.Key, current: Written(f.core, e.Key), fields: e.Fields.Clone()}
	if patchesSpec {
		s.fields = patched(s.current, e)
	}
	if why := f.confine(s); why != "" {
		f.Notes = append(f.Notes, fmt.Sprintf("%s is left out of the fork: %s", e.Key, why))
		return e, false
	}
	if len(s.leftOut) > 0 {
		s.note("the fork leaves out %s", finding.List(s.leftOut))
	}
	f.Notes = append(f.Notes, s.notes...)

	if patchesSpec {
		return Patch(e, s.current, s.fields), true
	}
	e.Fields = s.fields
	return e, true
}

func patched(current api.Fields, e peer.Edit) api.Fields {
	after := current.Clone()
	maps.Copy(after, e.Fields)
	for _, path := range e.Unset {
		delete(after, path)
	}
	return after
}

// Patch returns an edit as the patch that leads from some fields to others.
func Patch(e peer.Edit, before, after api.Fields) peer.Edit {
	e.Kind, e.Fields, e.Unset = peer.EditPatch, api.Fields{}, nil
	for _, d := range api.Diff(before, after) {
		if d.New == "" {
			e.Unset = append(e.Unset, d.Path)
		} else {
			e.Fields[d.Path] = d.New
		}
	}
	return e
}

// WithNeeded adds the edits that create the objects which the confined specs need.
func (f *Fork) WithNeeded(edits []peer.Edit) []peer.Edit {
	for _, key := range slices.SortedFunc(maps.Keys(f.needed), api.Key.Compare) {
		i := slices.IndexFunc(edits, func(e peer.Edit) bool { return e.Key == key })
		if i < 0 && Written(f.core, key) == nil {
			edits = append(edits, peer.Edit{Kind: peer.EditApply, Key: key, Fields: f.needed[key]})
		}
	}
	return edits
}

// confine changes a spec in place. It returns the reason if the fork can't have the object.
func (f *Fork) confine(s *spec) (why string) {
	f.renamer.rename(s)
	switch table := f.core.Catalog().Table(s.key.Kind); {
	case table.Custom:
		return "the loop of its kind could act outside"
	case alert.Is(s.key):
		return "it sends no alerts"
	case exemption.Is(s.key):
		return "it gets the present defaults"
	case table.IsWorkload():
		f.workload(s)
	case IsSite(s.key):
		return f.site(s)
	case volume.Is(s.key):
		s.disposable("spec")
		if s.fields.Has(volume.FieldOwner) {
			owner, _ := f.moved(s.fields.String(volume.FieldOwner))
			s.fields[volume.FieldOwner] = api.Str(owner)
		}
	default: // services and Allows have these fields
		s.leaveOut("spec.pool", service.FieldLinks)
		for _, path := range []string{"spec.from.namespace", "spec.to.namespace"} {
			if s.fields.String(path) == f.Source {
				s.fields[path] = api.Str(f.Name)
			}
		}
	}
	return ""
}

// moved returns a reference to an object of the source as one to the fork's. It reports whether the result is in the fork.
func (f *Fork) moved(reference string) (string, bool) {
	key, err := f.core.Catalog().ParseKey(reference)
	if err != nil || key.Namespace != f.Source {
		return reference, err != nil || key.Namespace == f.Name // the core refuses a malformed one
	}
	key.Namespace = f.Name
	return key.String(), true
}

// spec is an object while it is confined.
type spec struct {
	key api.Key
	// current is nil if the object does not exist yet.
	current, fields api.Fields
	leftOut, notes  []string
}

func (s *spec) note(format string, args ...any) {
	s.notes = append(s.notes, s.key.String()+": "+fmt.Sprintf(format, args...))
}

// leaveOut removes the fields that some patterns cover, and names each pattern that had any by its last words.
func (s *spec) leaveOut(patterns ...string) {
	for _, pattern := range patterns {
		name := strings.TrimPrefix(pattern[strings.LastIndex(pattern, "*")+1:], ".")
		if s.remove(pattern) {
			s.name(strings.TrimPrefix(name, "spec."))
		}
	}
}

func (s *spec) name(leftOut string) {
	if !slices.Contains(s.leftOut, leftOut) {
		s.leftOut = append(s.leftOut, leftOut)
	}
}

// remove deletes the fields that some patterns cover, and reports whether there were any.
func (s *spec) remove(patterns ...string) bool {
	before := len(s.fields)
	maps.DeleteFunc(s.fields, func(path, _ string) bool {
		return slices.ContainsFunc(patterns, func(pattern string) bool { return api.Covers(pattern, path) })
	})
	return len(s.fields) < before
}

// disposable confines the fields of a volume below a path.
func (s *spec) disposable(at string) {
	s.remove(at+".every", at+".onLoss", at+".grace")
	for _, name := range []string{"backup", "copies", "sync"} {
		if s.remove(at + "." + name) {
			s.name(name)
		}
	}
	s.fields[at+".disposable"] = api.Bool(true)
}
