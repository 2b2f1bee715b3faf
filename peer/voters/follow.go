package voters

import (
	"math"

	"starling.dev/starling/crdt"
	"starling.dev/starling/host"
	"starling.dev/starling/peer/turn"
)

// follower is a pod that runs under the leases of its volumes.
type follower struct {
	ref    crdt.Ref
	fences map[string]uint64
}

// Follow gives a pod a lease that lasts as long as all the given ones. The map has their fencing numbers by ID. A
// higher number means that another machine may have had the volume in between. An empty map ends that.
func (l *Leases) Follow(id string, pod crdt.Ref, fences map[string]uint64) {
	if delete(l.followers, id); len(fences) > 0 {
		l.followers[id] = follower{pod, fences}
		l.holders.Tell(l.joint(id))
	}
}

// joint returns the lease of a follower.
func (l *Leases) joint(id string) host.Lease {
	joint := host.Lease{ID: id, Held: true, Until: math.MaxInt64}
	for other, fence := range l.followers[id].fences { // the order has no effect
		s := l.all[other]
		if s == nil || !s.held || s.fence > fence {
			return host.Lease{ID: id, Why: "this machine does not have the leases of its volumes"}
		}
		joint.Fence, joint.Until = joint.Fence+fence, min(joint.Until, s.until)
	}
	return joint
}

// tellFollowers reports the leases that depend on the given one.
func (l *Leases) tellFollowers(s *lease) {
	for _, id := range turn.SortedKeys(l.followers) {
		if _, follows := l.followers[id].fences[s.id]; follows {
			if l.holders.Tell(l.joint(id)); s.held {
				l.holders.Granted(l.followers[id].ref, false)
			}
		}
	}
}
