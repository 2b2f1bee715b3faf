package destruction

import (
	"slices"

	"starling.dev/starling/kinds/secret"
	"starling.dev/starling/peer"
)

// maxEarlier is the number of earlier versions of variables above which an apply removes the unused ones, since a spec's size is limited.
// A rollback brings them back from the secret's history.
const maxEarlier = 200

// removeVersions removes the versioned values of a project's secret to which no object refers, once there are many.
func (s *secretEdit) removeVersions(c *peer.Core, edits []peer.Edit) {
	if !secret.IsVariables(s.Key) || s.Kind != peer.EditApply {
		return
	}

	var earlier []string
	for _, name := range s.current.Keys(secret.Values) {
		if secret.IsVersioned(name) && !s.gives(name) {
			earlier = append(earlier, name)
		}
	}
	if len(earlier) <= maxEarlier {
		return
	}

	var used []string
	for _, spec := range specsAround(c, edits, s.Key.Namespace) {
		used = append(used, secret.VersionsIn(spec.Fields)...)
	}
	for _, name := range earlier {
		if !slices.Contains(used, name) {
			s.Unset = append(s.Unset, valuePath(name))
		}
	}
}
