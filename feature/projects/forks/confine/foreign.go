package confine

import (
	"starling.dev/starling/api"
	"starling.dev/starling/kinds/project/fork"
	"starling.dev/starling/kinds/selector"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/engine"
)

// IsShared reports whether the name of a fork also has objects of an ordinary project, which a peer has written without knowing the
// fork, as in a partition. That includes those that have lost their name to an object of the fork. Secrets, configs and sites have no
// mark, so none of them is then certain to be the fork's.
func IsShared(c *peer.Core, name string) bool {
	keys := []api.Key{fork.Key(name)}
	for _, o := range Objects(c, name) {
		keys = append(keys, o.Key)
	}

	for _, key := range keys {
		for _, o := range c.Incarnations(key) {
			if !o.Deleted() && lacksMark(c, key, o.Values()) {
				return true
			}
		}
	}
	return false
}

// lacksMark reports whether an object lacks the mark that a fork would have given it.
func lacksMark(c *peer.Core, key api.Key, f api.Fields) bool {
	switch {
	case f.Has(engine.FieldParent):
		return false
	case selector.Is(key):
		return !f.Has(fork.FieldSource)
	case volume.Is(key):
		return !f.Bool(volume.FieldDisposable) && !f.Bool(volume.FieldImplicit)
	}
	return c.Catalog().Table(key.Kind).IsWorkload() && !f.Has(fork.WorkloadMark)
}
