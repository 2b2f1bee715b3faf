package admit

import (
	"starling.dev/starling/api"
	"starling.dev/starling/kinds/level"
	"starling.dev/starling/peer"
)

// UsersLevel is the first feature level that knows users. The lock of a cluster names it as the lowest allowed one.
const UsersLevel = 2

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
		if err := level.BelowFloor(seen.Object); err != nil {
			return err
		}
	}
	return nil
}
