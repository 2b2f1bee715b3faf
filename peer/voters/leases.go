package voters

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"time"

	"starling.dev/starling/crdt"
	"starling.dev/starling/host"
	"starling.dev/starling/peer/turn"
	"starling.dev/starling/peer/wire"
	"starling.dev/starling/quorum"
)

// LeaseLength is the duration of a lease. It is renewed after a third of that, or sooner if the voters are far away.
const LeaseLength = 15 * time.Second

// maxLease bounds the duration that other machines may give their leases.
const maxLease = 4 * LeaseLength

// Leases holds a lease from the voters for each leased pod whose containers this machine runs or is
// about to start, and for each volume that can fail over. All its times are readings of the boot-time
// clock, which includes suspend and never jumps.
//
// Two machines never hold the same lease at once. The holder measures from before its request, and
// stops after nine tenths of the duration. Another machine takes the lease only if the register has
// not changed for eleven tenths of the duration, measured from after it was read. Clocks need not
// agree, but must run at the same speed within a tenth.
type Leases struct {
	voting    *Voting
	holders   Holders
	all       map[string]*lease
	followers map[string]follower
	watches   map[string]*watch // no lease of all has one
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
	// until is when the containers must be gone. fence is the lease's fencing number.
	until time.Duration
	fence uint64
	held  bool
	// ending means that the holder is about to go on without the lease.
	ending bool
	// known is the fencing number of the last holder whose work this machine knows.
	known uint64
	// sighting is that of the register while another machine has the lease.
	sighting
	why    string
	next   time.Time
	busy   bool
	ticket *ticket // nil for an ordinary lease
}

// grant is the value of a lease's register.
type grant struct {
	Holder  crdt.MachineID // zero if the lease is free
	Fence   uint64         // fencing number; grows with each holder
	Renewal uint64         // grows with each renewal
	Length  time.Duration
	// BootID is the holder's [Config.BootID]. Version 0.1.0 neither writes nor reads it.
	BootID uint64
}

// mine reports whether this computer holds a lease. One that a clone or an earlier boot holds must end first, like another machine's.
func (l *Leases) mine(g grant) bool {
	return g.Holder == l.voting.self && (g.BootID == 0 || g.BootID == l.voting.bootID)
}

func (g grant) encode() []byte {
	b := binary.AppendUvarint(bytes.Clone(g.Holder[:]), g.Fence)
	b = binary.AppendUvarint(binary.AppendUvarint(b, g.Renewal), uint64(g.Length))
	if g.BootID != 0 {
		b = binary.AppendUvarint(b, g.BootID)
	}
	return b
}

func decodeGrant(raw []byte) (grant, error) {
	if len(raw) == 0 {
		return grant{}, nil
	}
	r := &wire.Reader{Rest: raw}
	g := grant{Holder: r.Machine(), Fence: r.Uvarint(), Renewal: r.Uvarint(), Length: time.Duration(min(r.Uvarint(), uint64(maxLease)))}
	if len(r.Rest) > 0 {
		g.BootID = r.Uvarint()
	}
	return g, r.Err
}

// NewLeases returns an empty set of leases from the given voters.
func NewLeases(v *Voting, holders Holders) *Leases {
	return &Leases{voting: v, holders: holders, followers: map[string]follower{}, all: map[string]*lease{}, watches: map[string]*watch{}}
}

// over reports whether every lease that was taken or renewed by the given reading of the boot-time
// clock has ended. It treats readings from before this start as the time of the start.
func (v *Voting) over(at time.Duration) bool {
	return v.clock.Boot > 0 && v.clock.Boot-max(at, v.clock.Begun) >= LeaseLength+LeaseLength/10
}

// LeaseKey returns the register of the lease of an object, given by its identity.
func LeaseKey(id string) string { return "lease/" + id }

// Want begins to acquire the lease of a pod, given by its identity and name, unless that has begun.
// If a holder above the known fencing number has released the lease, its successor gets the time to take it.
func (l *Leases) Want(id string, pod crdt.Ref, known uint64) {
	if l.all[id] == nil {
		l.all[id] = &lease{ref: pod, id: id, next: l.voting.clock.Now, why: "no voter was asked yet"}
	}
	if w := l.watches[id]; w != nil {
		l.all[id].sighting = w.sighting
		l.Unwatch(id)
	}
	l.all[id].known = known
}

// Confirm asks for a wanted lease again when its holder is about to go on without it. A machine that was just cut off
// still has the lease, but the others would not learn of its decision.
func (l *Leases) Confirm(id string, ending bool) {
	s := l.all[id]
	if ending && !s.ending {
		s.held, s.next = false, l.voting.clock.Now
		l.tell(s)
	}
	s.ending = ending
}

// Drop releases the lease of a pod that is gone from here or no longer needs one.
func (l *Leases) Drop(id string) {
	if s := l.all[id]; s != nil {
		if delete(l.all, id); s.ticket == nil {
			l.release(id)
		}
		if _, follows := l.followers[id]; !follows {
			l.holders.Tell(host.Lease{ID: id})
		}
	}
}

func (l *Leases) release(id string) {
	l.voting.change(LeaseKey(id), func(present []byte) ([]byte, error) {
		g, err := decodeGrant(present)
		if err != nil || !l.mine(g) {
			return present, err
		}
		g.Holder, g.Renewal = crdt.MachineID{}, g.Renewal+1
		return g.encode(), nil
	}, func(*attempt) {}) // if this fails, the next holder waits until the lease ends
}

// Settle requests the leases that are due, and records those that have ended.
func (l *Leases) Settle() {
	l.readWatched()
	for _, id := range turn.SortedKeys(l.all) {
		s := l.all[id]
		if s.held && l.voting.clock.Boot >= s.until {
			s.held, s.why = false, "it could not be renewed in time"
		}
		if !s.busy && !l.voting.clock.Now.Before(s.next) && l.voting.clock.Boot > 0 {
			l.ask(s)
		}
	}
}

// ask makes one attempt to take or renew a lease.
func (l *Leases) ask(s *lease) {
	if l.voting.set.Epoch == 0 {
		s.next = l.voting.clock.Now.Add(time.Second)
		return
	}
	if s.busy = true; s.ticket != nil {
		l.askTicket(s)
		return
	}
	began := l.voting.clock.Boot
	l.voting.change(LeaseKey(s.id), func(present []byte) ([]byte, error) { return l.next(s, present) },
		func(a *attempt) { l.answered(s, a.round, began) })
}

// next returns the register's next value: this machine's lease, if the machine may have it.
func (l *Leases) next(s *lease, present []byte) ([]byte, error) {
	g, err := decodeGrant(present)
	if err != nil {
		return nil, fmt.Errorf("read the lease of %s: %w", s.ref, err)
	}
	if (!g.Holder.IsZero() || g.Fence > s.known) && !l.mine(g) && !l.ended(s, present, g) {
		return present, nil
	}
	if g.Holder != l.voting.self { // a new number after each reboot would start the containers of finished pods again
		g.Fence = l.fence(g.Fence)
	}
	return grant{Holder: l.voting.self, Fence: g.Fence, Renewal: g.Renewal + 1, Length: LeaseLength, BootID: l.voting.bootID}.encode(), nil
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

// ended reports whether another machine's lease has certainly ended.
func (l *Leases) ended(s *lease, present []byte, g grant) bool {
	return bytes.Equal(present, s.other) && l.voting.clock.Boot-s.read >= g.Length+g.Length/10
}

func (l *Leases) answered(s *lease, r *quorum.Round, began time.Duration) {
	s.busy = false
	if l.all[s.id] != s {
		return
	}
	if r.State() != quorum.Chosen {
		s.why = fmt.Sprintf("%d of %d voters answer", r.Answers(), len(l.voting.set.Seats))
		s.next = l.voting.clock.Now.Add(LeaseLength/30 + time.Duration(l.voting.random.Uint64()%uint64(LeaseLength/30)))
		l.tell(s)
		return
	}
	g, err := decodeGrant(r.Value())
	switch {
	case err != nil:
		s.why, s.next = err.Error(), l.voting.clock.Now.Add(LeaseLength)
	case l.mine(g):
		s.held, s.fence, s.until, s.other = true, g.Fence, began+g.Length-g.Length/10, nil
		s.next = l.voting.clock.Now.Add(renewalPause(l.voting.clock.Boot - began))
		l.holders.Granted(s.ref, s.fence > s.known)
	default:
		l.wait(s, r.Value(), g)
	}
	l.tell(s)
}

// slowRound is the duration of a round beyond which the voters are likely in other places.
const slowRound = 200 * time.Millisecond

// renewalPause returns the time until the next renewal, after a round that took some time. Between places, the rest of the lease
// must last while a dead connection is noticed (5 s), another carrier is found (3 s), and a round through it ends (1 s).
func renewalPause(round time.Duration) time.Duration {
	if round > slowRound {
		return LeaseLength / 5
	}
	return LeaseLength / 3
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
		if !s.held || s.until-v.clock.Boot > LeaseLength/3 {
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
		s.next = v.clock.Now
	}
}

// wait schedules the next attempt while another machine has the lease.
func (l *Leases) wait(s *lease, value []byte, g grant) {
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
	left := s.read + g.Length + g.Length/10 - l.voting.clock.Boot
	if first {
		left = 0 // the holder may be releasing it
	}
	s.next = l.voting.clock.Now.Add(min(max(left, LeaseLength/30), LeaseLength/3))
}

// tell reports the state of the lease to the guard and to the step, through the driver.
func (l *Leases) tell(s *lease) {
	g := host.Lease{ID: s.id, Held: s.held && l.voting.clock.Boot < s.until, Fence: s.fence, Until: s.until, Why: s.why, Taken: s.ticket != nil && s.ticket.taken}
	l.holders.Tell(g)
	l.tellFollowers(s)
}

// NextWake returns the time of the next attempt.
func (l *Leases) NextWake() time.Time {
	var next time.Time
	for _, w := range l.watches {
		next = turn.Earliest(next, w.next)
	}
	for _, s := range l.all {
		if !s.busy {
			next = turn.Earliest(next, s.next)
		}
	}
	return next
}
