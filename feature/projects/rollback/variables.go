package rollback

import (
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/secret"
	"starling.dev/starling/peer"
)

// The versioned values of a project's secret belong to the specs that refer to them, and not to the revisions of the secret.

// keepVersions adds the current versioned values to an earlier spec of that secret.
func keepVersions(current, spec api.Fields) {
	for _, name := range current.Keys(secret.Values) {
		if at := api.Child(secret.Values, name); secret.IsVersioned(name) {
			spec[at] = current[at]
		}
	}
}

// WithVersions returns some edits, and brings back the versioned values that their specs need and that an apply has removed since.
func WithVersions(c *peer.Core, edits []peer.Edit) []peer.Edit {
	edits = slices.Clone(edits)
	for _, e := range edits {
		key := secret.Key(e.Key.Namespace, secret.Variables)
		for _, name := range secret.VersionsIn(e.Fields) {
			at := api.Child(secret.Values, name)
			ref := removedValue(c, key, at)
			if ref == "" {
				continue
			}

			i := slices.IndexFunc(edits, func(e peer.Edit) bool { return e.Key == key })
			if i < 0 {
				i, edits = len(edits), append(edits, peer.Edit{Kind: peer.EditPatch, Key: key, Undo: true})
			}
			edits[i].Fields = edits[i].Fields.Clone()
			edits[i].Fields[at] = ref
		}
	}
	return edits
}

// removedValue returns the last value of a field that an existing secret no longer has, or "".
func removedValue(c *peer.Core, key api.Key, path string) (ref string) {
	seen, exists := c.See(key)
	if !exists || seen.Object.Deleted || seen.Object.Fields.Has(path) {
		return ""
	}

	for _, rev := range seen.Folded.Revs() {
		for _, op := range rev.Ops {
			if op.Path == path && op.Value != "" && rev.Refused == "" {
				ref = op.Value
			}
		}
	}
	return ref
}
