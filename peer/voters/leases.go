package voters

import (
	"fmt"
	"math"
	"strings"
	"time"

	"starling.dev/starling/crdt"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/peer/quorum"
	"starling.dev/starling/peer/turn"
	"starling.dev/starling/peer/wire"
)

// Leases holds a lease from the voters for each leased pod whose containers this machine runs or is
// about to start, and for each volume that can fail over. All its times are readings of the boot-time
// clock, which includes suspend and never jumps.
//
// Two machines never hold the same lease at once. The holder measures from before its request, and
// stops after nine tenths of the duration. Another machine takes the lease only after eleven tenths,
// measured from after that request; see expiry.go. Clocks need not agree, but must run at the same
// speed within a tenth.
type Leases struct {
	// Grace returns the grace that a person has given the object of a lease, or 0. Without it, all leases have [LeaseLength].
	Grace func(crdt.Ref) time.Duration
	// OnLapse is called when [Leases.Lapsed] may have changed for a pod. Optional.
	OnLapse func(crdt.Ref)
	// Unfreezing has the IDs of the pods whose guards kill at the deadline. Their leases have [LeaseLength].
	Unfreezing []string

	voting    *Voting
	holders   Holders
	all       map[string]*lease
	followers map[string]follower
	// restarting means that all leases have [LeaseLength]; see [Leases.Lengthen].
	restarting bool
}

// Holders is told about the leases.
type Holders interface {
	// Granted is called when this machine has taken or renewed a lease. unknown means that its fencing number
	// is above the known one.
	Granted(holder crdt.Ref, unknown bool)
	// Tell reports the state of a lease to the host, once this turn is durable.
	Tell(l host.Lease)
}

// lease is the state of one pod's lease.
type lease struct {
	ref crdt.Ref
	id  string
	// until is when the containers must have stopped. It never decreases, and is zero before the first grant.
	until time.Duration
	// last is the latest grant that this machine has had.
	last grant
	// granted is when the holders were last told of a grant.
	granted time.Duration
	held    bool
	// resumed means that an earlier start of the peer has wanted the lease.
	resumed bool
	// lapsed means that the guards have stopped the containers.
	lapsed bool
	// ending means that the holder is about to go on without the lease.
	ending bool
	// known is the fencing number of the last holder whose work this machine knows.
	known uint64
	// sighting is that of the register while another machine has the lease.
	sighting
	// rounds has the durations of the last two rounds that a majority has answered.
	rounds [2]time.Duration
	why    string
	next   time.Duration // of the next attempt
	busy   bool
	ticket *ticket // nil for an ordinary lease
}

// mine reports whether this computer holds a lease. One that a clone or an earlier boot holds must end first, like another machine's.
func (l *Leases) mine(g grant) bool {
	return g.Holder == l.voting.self && (g.BootID == 0 || g.BootID == l.voting.bootID)
}

// NewLeases returns an empty set of leases from the given voters.
func NewLeases(v *Voting, holders Holders) *Leases {
	return &Leases{voting: v, holders: holders, followers: map[string]follower{}, all: map[string]*lease{}}
}

// over reports whether every lease that was taken or renewed by the given reading of the boot-time
// clock has ended. It treats readings from before this start as the time of the start.
func (v *Voting) over(at time.Duration) bool {
	return v.clock.Boot > 0 && v.clock.Boot-max(at, v.clock.Begun) >= LeaseLength+LeaseLength/10
}

// LeaseKey returns the register of the lease of an object, given by its identity.
func LeaseKey(id string) string { return "lease/" + id }

func isLease(key string) bool { return strings.HasPrefix(key, LeaseKey("")) }

// Want begins to acquire the lease of a pod, given by its identity and name, unless that has begun.
// If a holder above the known fencing number has released the lease, its successor gets the time to take it.
func (l *Leases) Want(id string, pod crdt.Ref, known uint64) {
	if l.all[id] == nil {
		l.all[id] = &lease{ref: pod, id: id, why: "no voter was asked yet", resumed: l.voting.clock.Boot == 0}
	}
	l.all[id].known = known
}

// Confirm asks for a wanted lease again when its holder is about to go on without it. A machine that was just cut off
// still has the lease, but the others would not learn of its decision.
func (l *Leases) Confirm(id string, ending bool) {
	s := l.all[id]
	if ending && !s.ending {
		s.held, s.next = false, 0
		l.tell(s)
	}
	s.ending = ending
}

// Drop releases the lease of a pod that is gone from here or no longer needs one.
func (l *Leases) Drop(id string) {
	if s := l.all[id]; s != nil {
		if delete(l.all, id); s.ticket == nil {
			l.release(id, releaseTries)
		}
		if _, follows := l.followers[id]; !follows {
			l.holders.Tell(host.Lease{ID: id})
		}
	}
}

// releaseTries is the most rounds of a release. A successor that waits has used higher ballots, so the first is often beaten.
const releaseTries = 3

// release frees a lease. If that fails, the next holder waits until the lease ends.
func (l *Leases) release(id string, tries int) {
	again := func(a *attempt) {
		if a.round.State() == quorum.Beaten && tries > 1 && l.all[id] == nil {
			l.release(id, tries-1)
		}
	}
	l.voting.change(LeaseKey(id), func(present []byte) ([]byte, error) {
		g, err := decodeGrant(present)
		if err != nil || !l.mine(g) {
			return present, err
		}
		g.Holder, g.Renewal = crdt.MachineID{}, g.Renewal+1
		return g.encode(), nil
	}, again)
}

// Settle requests the leases that are due, and records those that have ended.
func (l *Leases) Settle() {
	now := l.voting.clock.Boot
	for _, id := range turn.SortedKeys(l.all) {
		s := l.all[id]
		if s.held && now >= s.until {
			s.held, s.why = false, "it could not be renewed in time"
		}
		l.setLapsed(s, now >= l.deadline(s))
		if !s.busy && now >= s.next && now > 0 {
			l.ask(s)
		}
	}
}

// deadline returns when the guards stop the containers under a lease.
func (l *Leases) deadline(s *lease) time.Duration {
	switch {
	case s.until > 0:
		return s.until
	case s.resumed: // at the latest
		return l.voting.clock.Begun + LeaseLength
	}
	return math.MaxInt64
}

func (l *Leases) setLapsed(s *lease, lapsed bool) {
	if s.lapsed == lapsed {
		return
	}
	s.lapsed = lapsed
	if l.OnLapse == nil {
		return
	}

	l.OnLapse(s.ref)
	for _, id := range l.followersOf(s) {
		l.OnLapse(l.followers[id].ref)
	}
}

// Lapsed reports whether a pod's guard has stopped its containers, since its lease or that of one of its volumes has run out.
func (l *Leases) Lapsed(id string) bool {
	lapsed := func(id string) bool { return l.all[id] != nil && l.all[id].lapsed }
	for volume := range l.followers[id].fences { // the order has no effect
		if lapsed(volume) {
			return true
		}
	}
	return lapsed(id)
}

// ask makes one attempt to take or renew a lease.
func (l *Leases) ask(s *lease) {
	if l.voting.set.Epoch == 0 {
		s.next = l.voting.clock.Boot + time.Second
		return
	}
	if s.busy = true; s.ticket != nil {
		l.askTicket(s)
		return
	}
	began, key := l.voting.clock.Boot, LeaseKey(s.id)
	next := func(present []byte) ([]byte, error) { return l.next(s, present, l.voting.attempts[key].expiry, began) }
	l.voting.change(key, next, func(a *attempt) { l.answered(s, a, began) })
}

// next returns the register's next value: this machine's lease, if the machine may have it.
func (l *Leases) next(s *lease, present []byte, told expiry, began time.Duration) ([]byte, error) {
	g, err := decodeGrant(present)
	if err != nil {
		return nil, fmt.Errorf("read the lease of %s: %w", s.ref, err)
	}
	if (!g.Holder.IsZero() || g.Fence > s.known) && !l.mine(g) && l.remaining(s, present, g, told) > 0 {
		return present, nil
	}

	next := grant{Holder: l.voting.self, Fence: g.Fence, Renewal: g.Renewal + 1, Length: l.length(s, g, began), BootID: l.voting.bootID}
	next.Tenure = l.tenure(g)
	mayHaveHadSuccessor := s.lapsed && g.Tenure>>32 != l.voting.set.Epoch // see tenure
	// A new number after each reboot would start the containers of finished pods again.
	if g.Holder != l.voting.self || mayHaveHadSuccessor {
		next.Fence = l.fence(g.Fence)
	}
	return next.encode(), nil
}

// tenure returns the tenure of the grant that replaces another. It only grows, and begins with the epoch of the voters. New voters
// may have dropped the register of a later holder, so a grant from before their time does not prove that there was none.
func (l *Leases) tenure(last grant) uint64 {
	epoch := l.voting.set.Epoch
	if l.mine(last) && last.Tenure>>32 == epoch {
		return last.Tenure
	}
	return epoch<<32 | uint64(uint32(last.Renewal))
}

// fence returns the fencing number of a new holder. It begins with the epoch of the voters, so it
// grows even if they have dropped the register of an earlier holder. Only a dishonest machine
// writes a number of a later epoch.
func (l *Leases) fence(last uint64) uint64 {
	epoch := l.voting.set.Epoch
	if last>>32 > epoch {
		last = 0
	}
	return max(last, epoch<<32) + 1
}

func (l *Leases) answered(s *lease, a *attempt, began time.Duration) {
	s.busy = false
	if l.all[s.id] != s {
		return
	}
	r, now := a.round, l.voting.clock.Boot
	if r.State() != quorum.Chosen {
		s.why = fmt.Sprintf("%d of %d voters answer", r.Answers(), len(l.voting.set.Seats))
		s.next = now + l.retryPause(s)
		l.tell(s)
		return
	}

	s.rounds = [2]time.Duration{now - began, s.rounds[0]}
	g, err := decodeGrant(r.Value())
	switch {
	case err != nil:
		s.why, s.next = err.Error(), now+LeaseLength
	case l.mine(g):
		isNews := !s.held || g.Tenure != s.last.Tenure || now.Truncate(LeaseLength/3) > s.granted
		s.held, s.last, s.until, s.other = true, g, max(s.until, began+g.usable()), nil
		s.next = l.nextRenewal(s)
		if isNews {
			l.announce(s)
		}
	default:
		l.wait(s, r.Value(), g, a.expiry)
	}
	l.tell(s)
}

// announce tells the holders of a lease that they have it. That retries their steps, so a short lease does it no more often than others.
func (l *Leases) announce(s *lease) {
	s.granted = l.voting.clock.Boot
	l.holders.Granted(s.ref, s.last.Fence > s.known)
	for _, id := range l.followersOf(s) {
		l.holders.Granted(l.followers[id].ref, false)
	}
}

// Connected restarts overdue renewals when a connection to a voter has opened. Their requests were likely lost with
// the one before, and the lease may end before they are repeated. A round in the first third of its time goes on, and only asks
// that voter again, since voters often reconnect one after the other.
func (l *Leases) Connected(m crdt.MachineID) {
	v := l.voting
	if !v.Lists(m) {
		return
	}
	for _, id := range turn.SortedKeys(l.all) {
		s := l.all[id]
		if !s.held || s.until-v.clock.Boot > s.last.Length/3 {
			continue
		}
		a := v.attempts[LeaseKey(id)]
		if a != nil && a.until.Sub(v.clock.Now) > attemptTime-attemptTime/3 {
			v.core.Send(m, wire.Propose{Key: a.key, Request: a.round.Request()})
			continue
		}
		if a != nil {
			v.end(a)
		}
		s.next = 0
	}
}

// leastWait is the shortest pause between two attempts to take another machine's lease.
const leastWait = 50 * time.Millisecond

// wait schedules the next attempt while another machine has the lease.
func (l *Leases) wait(s *lease, value []byte, g grant, told expiry) {
	s.held = false
	first := s.other == nil
	s.note(value, l.voting.clock.Boot)
	s.why = fmt.Sprintf("%s holds the lease, and the pod can't start elsewhere until it expires", l.voting.trust.NameOf(g.Holder))
	if g.Holder.IsZero() {
		s.why = "another machine has had the lease, and may have newer data"
	}
	if g.Holder == l.voting.self {
		s.why = "the lease is from before this machine's reboot, or a clone of this machine holds it; the pod starts when it expires"
	}

	left := l.remaining(s, value, g, told)
	if first {
		left = min(left, LeaseLength/30) // the holder may be releasing it
	}
	s.next = l.voting.clock.Boot + min(max(left, leastWait), l.wanted(s)/3)
}

// tell reports the state of the lease to the guard and to the step, through the driver.
func (l *Leases) tell(s *lease) {
	l.holders.Tell(host.Lease{
		ID: s.id, Held: s.held && l.voting.clock.Boot < s.until, Fence: s.last.Fence, Tenure: s.last.Tenure, Until: s.until,
		Why: s.why, Taken: s.ticket != nil && s.ticket.taken,
	})
	l.tellFollowers(s)
}

// NextWake returns the time of the next attempt, or of the next end of a lease.
func (l *Leases) NextWake() (next time.Time) {
	clock := l.voting.clock
	wake := func(at time.Duration) {
		if clock.Boot > 0 && at < math.MaxInt64 {
			next = turn.Earliest(next, clock.Now.Add(max(at-clock.Boot, time.Millisecond)))
		}
	}
	for _, s := range l.all {
		if !s.busy {
			wake(s.next)
		}
		if !s.lapsed {
			wake(l.deadline(s))
		}
	}
	return next
}
