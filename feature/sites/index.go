package sites

import (
	"maps"
	"net/netip"
	"slices"
	"time"
)

// orphanTime is how long the process serves without a peer before it avoids the pods of its own machine. A restart takes less.
const orphanTime = 10 * time.Second

// index holds the pods of each port. It is immutable.
type index map[servicePort]Pods

// next returns the index of the following state. It begins a hold for each service whose last pods have left while they were in
// doubt, or for a restart. If they fail over soon, one also begins with the doubt. A stop ends the hold.
func (old index) next(s State, now time.Time) index {
	next := index{}
	for _, p := range s.Pods {
		key := servicePort{p.Service, p.Port}
		was, known := old[key]
		lostLast := len(was.At) > 0 && len(p.At) == 0
		doubtBegins := p.Traits.Doubted && !was.Traits.Doubted
		switch {
		case p.Traits.Stopped:
		case lostLast && (was.Traits.Doubted || p.Traits.Restarting), doubtBegins && p.Traits.FailsOverSoon:
			p.Traits.heldUntil = now.Add(holdTime)
		default:
			p.Traits.heldUntil = was.Traits.heldUntil
		}
		p.Traits.starting = len(p.At) == 0 && !p.Traits.Stopped && (!known || was.Traits.Stopped || was.Traits.starting)
		next[key] = p
	}
	if s.Stale {
		return next.orphaned()
	}
	return next
}

// orphaned returns an index that prefers the pods of other machines. The cluster replaces the pods of a machine without a peer.
// They still answer this process then, but the replies to their own calls go to their replacements.
func (old index) orphaned() index {
	next := maps.Clone(old)
	for key, p := range old {
		if len(p.Traits.Local) == 0 {
			continue
		}

		// There are only two classes. Without a near pod on another machine, the far ones become the first.
		far := p.Traits.Far
		p.Traits.Far = map[netip.AddrPort]bool{}
		if slices.ContainsFunc(without(p.At, p.Traits.Local), func(at netip.AddrPort) bool { return !far[at] }) {
			maps.Copy(p.Traits.Far, far)
		}
		for _, at := range p.Traits.Local {
			p.Traits.Far[at] = true
		}
		next[key] = p
	}
	return next
}
