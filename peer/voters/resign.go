package voters

import (
	"time"

	"starling.dev/starling/identity"
)

// This file lets a voter give up its seat before it leaves the cluster. The voters choose one set at a time, so any number may leave at
// once: each still votes until a set without it is chosen.

// Resign makes this machine give up its seat, and ask for none for some time. The only voter keeps its seat until there is another.
func (v *Voting) Resign(lasts time.Duration) {
	v.resignsUntil = v.clock.Now.Add(lasts)
	v.stale = true
	v.nextLook = v.clock.Now
}

func (v *Voting) resigns() bool { return v.key != nil && v.clock.Now.Before(v.resignsUntil) }

// withoutSelf returns the proposal of the next set without this machine.
func (v *Voting) withoutSelf() proposal {
	return proposal{set: v.set.Without(v.self), candidate: identity.SignResignation(v.key, v.trust.Cluster(), v.id)}
}
