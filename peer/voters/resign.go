package voters

import (
	"time"

	"starling.dev/starling/peer/identity"
)

// This file lets a voter give up its seat before it leaves the cluster. The voters choose one set at a time, so any number may leave at
// once: each still votes until a set without it is chosen.

// Resign makes this machine give up its seat, and ask for none for some time. It keeps its seat while the others need its vote.
func (v *Voting) Resign(lasts time.Duration) {
	v.resignsUntil = v.clock.Now.Add(lasts)
	v.stale = true
	v.nextLook = v.clock.Now
}

func (v *Voting) resigns() bool { return v.key != nil && v.clock.Now.Before(v.resignsUntil) }

// isDispensable reports whether the other voters that can vote are a majority of a set without this machine.
func (v *Voting) isDispensable() bool {
	able, _ := v.Quorum()
	return 2*(able-1) > len(v.set.Seats)-1
}

// withoutSelf returns the proposal of the next set without this machine.
func (v *Voting) withoutSelf() proposal {
	return proposal{set: v.set.Without(v.self), candidate: identity.SignResignation(v.key, v.trust.Cluster(), v.id)}
}
