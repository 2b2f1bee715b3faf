package voters

import (
	"math"
	"slices"

	"starling.dev/starling/crdt"
	"starling.dev/starling/kinds/host"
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
	joint, hasTenure := host.Lease{ID: id, Held: true, Until: math.MaxInt64}, true
	for other, fence := range l.followers[id].fences { // the order has no effect
		s := l.all[other]
		if s == nil || !s.held || s.last.Fence > fence {
			return host.Lease{ID: id, Why: "this machine does not have the leases of its volumes"}
		}
		joint.Fence, joint.Until = joint.Fence+fence, min(joint.Until, s.until)
		joint.Tenure, hasTenure = joint.Tenure+s.last.Tenure, hasTenure && s.last.Tenure != 0
	}
	if !hasTenure {
		joint.Tenure = 0
	}
	return joint
}

// followersOf returns the sorted IDs of the pods that run under a volume's lease.
func (l *Leases) followersOf(s *lease) (ids []string) {
	for id, f := range l.followers {
		if _, follows := f.fences[s.id]; follows {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	return ids
}

// tellFollowers reports the leases that depend on the given one.
func (l *Leases) tellFollowers(s *lease) {
	for _, id := range l.followersOf(s) {
		l.holders.Tell(l.joint(id))
	}
}
