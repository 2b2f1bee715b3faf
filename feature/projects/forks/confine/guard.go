package confine

import (
	"maps"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/namespace"
	"starling.dev/starling/kinds/project/fork"
	"starling.dev/starling/peer"
)

// Guard runs in the turn that writes a change set, and refuses it if its confinement no longer fits the cluster. Snapshots and copies
// may have taken minutes since then.
type Guard func(*peer.Core) *api.Error

// Unchanged returns a Guard that fails once the namespace of an edit has become a fork, has ceased to be one, or has other settings.
// A later end does not count, since each deploy writes one.
func Unchanged(c *peer.Core, edits []peer.Edit) Guard {
	seen := map[string]api.Fields{}
	for _, e := range edits {
		if name := namespace.Of(e.Key); seen[name] == nil {
			seen[name] = settingsOf(c, name)
		}
	}

	return func(c *peer.Core) *api.Error {
		for name, settings := range seen {
			if !maps.Equal(settings, settingsOf(c, name)) {
				return api.Errorf(api.Conflict, "the fork %s was made, changed, lifted or deleted meanwhile; nothing was changed. Try again", name)
			}
		}
		return nil
	}
}

func settingsOf(c *peer.Core, name string) api.Fields {
	f, _ := fork.Of(c.Cluster(nil), name)
	f.Ends = time.Time{}
	return f.Fields()
}
