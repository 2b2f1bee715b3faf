package destruction

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/level"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/kinds/secret"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/peer"
)

// A value that leaves the file of a secret leaves the secret. That takes no consent, since the earlier revisions keep it.

// FollowFiles returns the edits with the removed values of secrets in Unset, also in an apply, and with the sources of the others. The
// notes name each value that goes, and each that stays although its file lacks it.
func (r Request) FollowFiles(c *peer.Core) (edits []peer.Edit, notes []string) {
	for _, e := range r.Edits {
		if secret.Is(e.Key) && (e.Kind == peer.EditApply || e.Kind == peer.EditPatch) {
			s := secretEdit{Edit: e, source: r.sourceOf(e)}
			s.Fields, s.Unset = e.Fields.Clone(), slices.Clone(e.Unset)
			if o, exists := c.Cluster(nil).Object(e.Key); exists && !o.Deleted {
				s.current = o.Fields
			}

			s.sources = s.sourcesOfValues(c, r.Edits)
			notes = append(notes, s.removeValues(c, r.Edits)...)
			s.removeVersions(c, r.Edits)
			s.recordSources(c)
			e = s.Edit
		}
		edits = append(edits, e)
	}
	return edits, notes
}

// sourceOf returns the origin of an edit's values. The author of an edit with a base has seen all of them, as in an editor.
func (r Request) sourceOf(e peer.Edit) secret.Source {
	source := secret.Source(r.Sources[e.Key])
	if source == secret.FromSpec && e.Base != (peer.Edit{}).Base {
		return secret.AllValues
	}
	return source
}

// DropUnset removes the values that [Request.FollowFiles] has unset from the applies of secrets, once these are completed.
func DropUnset(prepared []peer.Edit) {
	for i, e := range prepared {
		if e.Kind == peer.EditApply && secret.Is(e.Key) {
			for _, path := range e.Unset {
				delete(e.Fields, path)
			}
			prepared[i].Unset = nil
		}
	}
}

// secretEdit is an apply or a patch of a secret, with the secret's current spec.
type secretEdit struct {
	peer.Edit
	source  secret.Source
	current api.Fields
	sources map[string]secret.Source // of the current values
}

func valuePath(name string) string  { return api.Child(secret.Values, name) }
func lengthPath(name string) string { return api.Child(secret.Generate, name) }
func sourcePath(name string) string { return api.Child(secret.SetBy, name) }

// gives reports whether the edit sets a value. A patch with a length only rotates one.
func (s *secretEdit) gives(name string) bool {
	return s.Fields.Has(valuePath(name)) || (s.Kind == peer.EditApply && s.Fields.Has(lengthPath(name)))
}

func (s *secretEdit) removeValues(c *peer.Core, all []peer.Edit) (notes []string) {
	var removed, unknown []string
	for _, name := range s.current.Keys(secret.Values) {
		if s.source == "" || s.gives(name) {
			continue
		}
		if s.source != secret.AllValues && s.sources[name] != s.source {
			unknown = append(unknown, name)
			continue
		}
		if reason := whyNeeded(c, all, s.Key, name); reason != "" {
			notes = append(notes, fmt.Sprintf("%s keeps %s, since %s", s.Key, name, reason))
			continue
		}

		removed = append(removed, name)
		s.Unset = append(s.Unset, valuePath(name), lengthPath(name))
	}

	if len(removed) > 0 {
		notes = append(notes, fmt.Sprintf("%s loses %s; `peer rollback %[1]s` undoes that", s.Key, strings.Join(removed, ", ")))
	}
	if len(unknown) > 0 && len(s.current.Keys(secret.SetBy)) == 0 {
		const format = "%s keeps %s, which no file is known to have set; `peer secret unset %s/%s NAME` removes a value"
		notes = append(notes, fmt.Sprintf(format, s.Key, strings.Join(unknown, ", "), s.Key.Namespace, s.Key.Name))
	}
	return notes
}

// whyNeeded returns the reason why a value must stay, or "". The specs from before the change set count too, since a failed rollout goes
// back to them without its secrets.
func whyNeeded(c *peer.Core, edits []peer.Edit, key api.Key, name string) string {
	if opensBackups(c, key) || addsBackups(edits, key) {
		return "backups may depend on it; `peer secret unset` removes it"
	}

	isNamed := func(use pod.SecretUse) bool { return use.Secret == key && use.Name == name }
	for _, spec := range specsAround(c, edits, key.Namespace) {
		if slices.ContainsFunc(pod.SecretUses(spec.Key.Namespace, spec.Fields), isNamed) {
			return spec.Key.String() + " still names it; a later apply removes it"
		}
	}
	return ""
}

// specsAround returns some edits, and the specs that a namespace has before them.
func specsAround(c *peer.Core, edits []peer.Edit, namespace string) []peer.Edit {
	specs := slices.Clone(edits)
	for _, other := range c.Keys() {
		if other.Namespace != namespace {
			continue
		}
		if o, exists := c.Cluster(nil).Object(other); exists && !o.Deleted {
			specs = append(specs, peer.Edit{Key: other, Fields: o.Fields})
		}
	}
	return specs
}

// addsBackups reports whether some edits name a secret as that of a volume's backups.
func addsBackups(edits []peer.Edit, key api.Key) bool {
	for _, e := range edits {
		for _, password := range volume.BackupPasswords(e.Key, e.Fields) {
			if password.Secret == key {
				return true
			}
		}
	}
	return false
}

// recordSources gives each value the source that has set it last. Older peers can't store one.
func (s *secretEdit) recordSources(c *peer.Core) {
	records := s.source.IsRecorded() && level.Behind(c.Cluster(nil), level.Privacy) == ""
	names := slices.Concat(s.Fields.Keys(secret.Values), s.Fields.Keys(secret.Generate), slices.Collect(maps.Keys(s.sources)))
	for _, name := range names {
		path := sourcePath(name)
		switch {
		case s.gives(name) && records:
			s.Fields[path] = api.Str(string(s.source))
		case slices.Contains(s.Unset, valuePath(name)), s.gives(name) && s.Kind == peer.EditPatch:
			delete(s.Fields, path)
			if s.current.Has(path) {
				s.Unset = append(s.Unset, path)
			}
		case records && !s.current.Has(path) && s.sources[name] == s.source: // it is still needed, and a later apply must know its source
			s.Fields[path] = api.Str(string(s.source))
		case s.Kind == peer.EditApply && !s.gives(name) && s.current.Has(path):
			s.Fields[path] = s.current[path]
		}
	}
}
