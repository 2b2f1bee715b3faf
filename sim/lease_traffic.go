package sim

import (
	"encoding/binary"
	"time"

	"starling.dev/starling/peer/quorum"
	"starling.dev/starling/peer/wire"
)

// leaseTraffic follows the rounds for leases, to count what happens in them.
type leaseTraffic struct {
	// proposed has the last value that a holder has proposed, by register.
	proposed map[string]grant
	// reserved has the last ballot with a promise that did not tell that the lease had ended, by register.
	reserved map[string]quorum.Ballot
}

func (t *leaseTraffic) received(msg wire.Message) {
	a, ok := msg.(wire.Answered)
	if !ok || !isLease(a.Key) || !a.Reply.OK || a.Reply.Phase != quorum.Prepare {
		return
	}
	if left, n := binary.Uvarint(a.Vote); left > 0 || n <= 0 {
		t.reserved[a.Key] = a.Reply.Ballot
	}
}

func (t *leaseTraffic) sent(from *machine, msg wire.Message) {
	p, ok := msg.(wire.Propose)
	if !ok || !isLease(p.Key) || p.Request.Phase != quorum.Accept {
		return
	}
	w, last, next := from.w, t.proposed[p.Key], readGrant(p.Request.Value)
	if next.holder != from.id && !next.holder.IsZero() {
		return
	}

	t.proposed[p.Key] = next
	switch {
	case last.holder.IsZero() || next.holder.IsZero():
	case last.holder != next.holder && t.reserved[p.Key] == p.Request.Ballot:
		w.sometimes("a lease is taken by sighting")
	case last.holder != next.holder:
		w.sometimes("a lease is taken by the voters' timing")
	case next.length < last.length:
		w.sometimes("a lease shrinks")
		if w.faulty && w.random.leases.Chance(w.weather.leases.ambush) {
			from.later(100*time.Millisecond, func() { w.cutOff(from, 15*time.Second) })
		}
	}
}
