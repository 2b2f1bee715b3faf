package admit

import (
	"starling.dev/starling/api"
	"starling.dev/starling/kinds/features"
	"starling.dev/starling/peer"
)

// UsersLevel is the feature level that every machine of a cluster with users needs.
const UsersLevel = features.Users

// ReadyForUsers returns an error unless every machine can be reached, and has reported a version that knows users.
func ReadyForUsers(c *peer.Core) *api.Error {
	for _, m := range c.Members() {
		if !m.Alive {
			return api.Errorf(api.Invalid, "machine %s is silent, and all machines must learn of the first user; nothing was changed. "+
				"If it has just joined, try again. Otherwise bring it back, or run `peer machine remove %[1]s`", m.Name)
		}

		seen, reported := c.See(api.Key{Kind: "Machine", Name: m.Name})
		if !reported || !seen.Object.Status().Has("status.version") {
			return api.Errorf(api.Invalid, "machine %s has not reported its version yet; nothing was changed. Try again in a moment", m.Name)
		}
		if features.Lacks(seen.Object.Status(), UsersLevel) {
			return api.Errorf(api.Invalid, "the peer of %s is too old for users; nothing was changed. Run `peer upgrade`", m.Name)
		}
	}
	return nil
}
