package auth

import (
	"fmt"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/namespace"
	"starling.dev/starling/kinds/project/fork"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/sources"
)

// mayUseForks returns an error if edits concern a fork, or the remains of one, and the caller may not reveal the secrets of its source.
func (c Caller) mayUseForks(core *peer.Core, edits []peer.Edit) *api.Error {
	checked := map[string]bool{"": true}
	for _, e := range edits {
		name := namespace.Of(e.Key)
		if checked[name] {
			continue
		}
		checked[name] = true

		f, isFork := fork.Of(core.Cluster(nil), name)
		if !isFork {
			f, isFork = sources.GoneFork(core.Incarnations, e.Key)
		}
		if !isFork {
			continue
		}

		because := fmt.Sprintf("the fork %s has the secrets and the data of %s", name, f.Source)
		if fault := c.May(Need{Right: Reveal, Namespace: f.Source, Because: because}); fault != nil {
			return fault
		}
	}
	return nil
}
