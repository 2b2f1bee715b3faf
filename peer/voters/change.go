package voters

import (
	"errors"
	"slices"
	"time"

	"starling.dev/starling/crdt"
	"starling.dev/starling/peer/identity"
	"starling.dev/starling/peer/quorum"
	"starling.dev/starling/peer/turn"
	"starling.dev/starling/peer/wire"
	"starling.dev/starling/sched"
)

// This file changes the voter set, one seat at a time, by a majority of the voters. Every voter may
// propose a change that is due. They take turns to avoid conflicts. See stepsIn for the only other proposers.

// votersKey is the register that holds the next voter set.
const votersKey = "voters"

// turnOf is the time that each voter gives the one before it to make a change. lookAgain is the
// minimum delay before the next attempt. setLasts is the minimum lifetime of a voter set.
const (
	turnOf    = 2 * time.Second
	lookAgain = time.Second
	setLasts  = time.Second
)

// candidate is a machine's request for a seat in the next set.
type candidate struct {
	token     uint64
	signature []byte
	told      time.Time
}

// proposal is the value of the voters' register: the next set, and the signature of the machine
// that gets a new seat in it, or resigns.
type proposal struct {
	set       identity.VoterSet
	candidate []byte
}

func (p proposal) encode() []byte {
	return wire.AppendBytes(wire.AppendBytes(nil, p.set.Encode()), p.candidate)
}

func decodeProposal(raw []byte) (proposal, error) {
	r := &wire.Reader{Rest: raw}
	set, candidate := r.Bytes(), r.Bytes()
	if r.Err == nil && len(r.Rest) > 0 {
		r.Err = errors.New("bytes behind the voter set")
	}
	if r.Err != nil {
		return proposal{}, r.Err
	}
	s, err := identity.DecodeVoterSet(set)
	return proposal{s, candidate}, err
}

// permits reports whether a set may follow the current one. Once true for a set, it stays true, so
// that a value which one voter accepted can always be completed.
func (v *Voting) permits(p proposal) bool {
	if v.key == nil || p.set.Previous != v.id || p.set.Epoch != v.set.Epoch+1 || v.clock.Now.Before(v.since.Add(setLasts)) {
		return false
	}
	changes := 0
	for _, s := range v.set.Seats {
		if _, kept := p.set.Seat(s.Machine); !kept {
			changes++
			expelled := v.trust.Known.WasRemoved(s.Machine) || v.trust.Untrusted(s.Machine)
			if !expelled && !identity.CheckResignation(v.trust.Known, v.id, s.Machine, p.candidate) {
				return false
			}
		}
	}
	for _, s := range p.set.Seats {
		if !slices.Contains(v.set.Seats, s) {
			changes++
			if !v.trust.Known.CheckSeat(v.id, s, p.candidate) {
				return false
			}
		}
	}
	return changes <= 1
}

// Touch records that a change of the voter set may be due.
func (v *Voting) Touch() {
	if v.stale {
		return
	}
	v.stale = true
	v.nextLook = v.clock.Now.Add(time.Duration(v.rank()) * turnOf)
}

// rank returns this machine's position in the order of the live voters.
func (v *Voting) rank() int {
	var names []string
	for _, s := range v.set.Seats {
		if v.core.Alive(s.Machine) && !v.trust.Untrusted(s.Machine) {
			names = append(names, v.trust.NameOf(s.Machine))
		}
	}
	for rank := 0; len(names) > 0; rank++ {
		first := sched.Executor(votersKey, names)
		if first == v.name {
			return rank
		}
		names = slices.DeleteFunc(names, func(n string) bool { return n == first })
	}
	return identity.MaxVoters
}

// Settle performs the actions that are due.
func (v *Voting) Settle() {
	v.follow()
	v.overdue()
	v.enter()
	v.offer()
	v.restore()
	if !v.stale || v.clock.Now.Before(v.nextLook) || !mayPropose(v) || v.attempts[votersKey] != nil {
		return
	}
	v.stale = false
	if v.trust.Untrusted(v.self) { // it only votes, until the managers have taken its seat
		return
	}
	next, due := v.due()
	if due {
		v.again()
	}
	if next.set.Epoch > 0 {
		v.propose(next)
	}
}

// mayPropose reports whether this machine may propose the next voters.
func mayPropose(v *Voting) bool {
	if v.seated() || !stepsIn(v, v.self) {
		return v.votes(v.set.Epoch)
	}
	able, need := v.Quorum()
	return v.key != nil && v.resetAt.IsZero() && able >= need // members can't override a reset
}

// stepsIn reports whether a machine may propose without a seat, because it is a manager and no other voter is. Voters that are
// demoted at the same time each count on the other, and members propose nothing.
func stepsIn(v *Voting, m crdt.MachineID) bool {
	isManager := func(s identity.Seat) bool { return s.Machine != m && v.trust.Known.IsManager(s.Machine) }
	return !slices.ContainsFunc(v.set.Seats, isManager) && v.trust.Known.IsManager(m)
}

// again schedules another attempt.
func (v *Voting) again() {
	v.stale = true
	v.nextLook = v.clock.Now.Add(lookAgain + time.Duration(v.random.Uint64()%uint64(lookAgain)))
}

// offer reports to the other machines that this voter can't vote. Either it has lost the token of
// its seat and requests a new one, or no machine has the registers of the previous voters.
func (v *Voting) offer() {
	if !v.Lists(v.self) || v.votes(v.set.Epoch) || v.clock.Now.Before(v.nextOffer) {
		return
	}
	v.nextOffer = v.clock.Now.Add(offerEvery)
	to := v.core.Connected()
	for _, m := range v.set.Machines() { // a large cluster's voters may not be connected to each other
		if m != v.self && !slices.Contains(to, m) {
			v.apply(m)
		}
	}
	for _, m := range to {
		v.apply(m)
	}
}

// apply requests a seat in the next set.
func (v *Voting) apply(to crdt.MachineID) {
	if v.key != nil {
		v.core.Send(to, wire.Candidate{Set: v.id, Token: v.token, Signature: identity.SignSeat(v.key, v.trust.Cluster(), v.id, v.token)})
	}
}

func (v *Voting) receiveCandidate(from crdt.MachineID, m wire.Candidate) {
	switch {
	case m.Set != v.id:
		v.offerLog(from)
		return
	case m.Ask:
		if v.Lists(v.self) || (seatingOf(v).wants(v.self) && !v.resigns()) { // or a voter that sees fewer machines could undo a resignation
			v.apply(from)
		}
		return
	case !v.trust.Known.CheckSeat(v.id, identity.Seat{Machine: from, Token: m.Token}, m.Signature):
		return
	}
	known := v.seats[from]
	v.seats[from] = candidate{m.Token, m.Signature, v.clock.Now}
	if known.token == m.Token {
		return
	}
	v.Touch()
	v.nextLook = turn.Earliest(v.nextLook, v.clock.Now.Add(time.Duration(v.rank())*turnOf))
}

// due returns the next change. A removed or demoted machine loses its seat, and a voter that lost its disk gets
// a new one. A reset, or a worn set, leads to a new set with the same voters. For a reset that has
// taken effect, this proves that it has. A voter that leaves gives up its seat. While there is room,
// the earliest admitted manager gets a seat, as far as the zones allow. An empty set means that an answer is pending.
func (v *Voting) due() (next proposal, due bool) {
	if !v.seated() && (v.Lists(v.self) || len(v.set.Seats) < identity.MaxVoters) { // see stepsIn
		return proposal{set: v.set.With(v.Seat()), candidate: identity.SignSeat(v.key, v.trust.Cluster(), v.id, v.token)}, true
	}
	if others := slices.DeleteFunc(v.set.Machines(), v.trust.Known.IsManager); len(others) > 0 && len(v.set.Seats) > 1 {
		return expulsion(v, others), true
	}
	for _, s := range v.set.Seats {
		if v.lost(s) {
			return v.seat(s.Machine), true
		}
	}
	if _, reset := v.trust.Known.VoterSet(v.id); !v.resetAt.IsZero() || reset && v.set.Epoch > 1 || v.worn() {
		return proposal{set: v.set.Next()}, true
	}
	if v.resigns() && v.isDispensable() {
		return v.withoutSelf(), true
	}
	seating := seatingOf(v)
	if candidates := seating.candidates(); len(candidates) > 0 {
		return v.newcomer(candidates), true
	}
	if v.resigns() { // the others may return
		return proposal{}, true
	}
	return seating.resignation()
}

// expulsion returns the set without one of some voters. One that can't vote goes first, since the majority may need the others. An empty
// set means that this machine reaches too few to tell, as after its start.
func expulsion(v *Voting, voters []crdt.MachineID) proposal {
	if able, need := v.Quorum(); len(voters) > 1 && able < need {
		return proposal{}
	}
	absent := slices.IndexFunc(voters, func(m crdt.MachineID) bool { return !v.core.Reached(m) || !v.able(m) })
	return proposal{set: v.set.Without(voters[max(absent, 0)])}
}

// lost reports whether a voter has lost the token of its seat.
func (v *Voting) lost(s identity.Seat) bool {
	if s.Machine == v.self {
		return s.Token != v.token
	}
	c, told := v.seats[s.Machine]
	return told && c.token != s.Token
}

// seat returns a proposal that gives a candidate its requested seat.
func (v *Voting) seat(m crdt.MachineID) proposal {
	c := v.seats[m]
	return proposal{set: v.set.With(identity.Seat{Machine: m, Token: c.token}), candidate: c.signature}
}

// asked is the maximum number of candidates that are asked at once.
const asked = 3

// newcomer returns a proposal for the first candidate that has requested a seat, and asks those before it.
func (v *Voting) newcomer(candidates []crdt.MachineID) proposal {
	for _, m := range candidates[:min(len(candidates), asked)] {
		if _, told := v.seats[m]; told {
			return v.seat(m)
		}
		v.core.Send(m, wire.Candidate{Ask: true, Set: v.id})
	}
	return proposal{}
}

// propose lets the voters choose the next set. If they may have chosen one already, it completes that one.
func (v *Voting) propose(next proposal) {
	v.change(votersKey, func(value []byte) ([]byte, error) {
		if p, err := decodeProposal(value); value != nil && err == nil && p.set.Previous == next.set.Previous {
			return value, nil
		}
		return next.encode(), nil
	}, v.proposed)
}

// proposed publishes the chosen set with the votes that prove it.
func (v *Voting) proposed(a *attempt) {
	p, err := decodeProposal(a.round.Value())
	if a.round.State() != quorum.Chosen || err != nil {
		v.again()
		return
	}
	b := identity.Voters{VoterSet: p.set, Ballot: wire.AppendBallot(nil, a.round.Ballot())}
	for _, s := range v.set.Seats {
		if signature, ok := a.votes[s.Machine]; ok {
			b.Votes = append(b.Votes, identity.Vote{Machine: s.Machine, Signature: signature})
		}
	}
	if v.trust.PublishVoters(v.key, identity.ClockAt(v.clock.Now), b) != nil {
		v.again()
	}
}

// restoreAfter is how long the quorum must be lost before a voter resets it.
const restoreAfter = 10 * time.Second

// restore resets the quorum if it is permanently lost and a reset is safe. It is lost when too few
// voters can vote for a majority, for example after damage to their disks. A reset is safe when
// every machine of the cluster is reachable, and the removed voters are no majority. Then no
// machine knows later voters or decides anything.
func (v *Voting) restore() {
	if !v.restorable() {
		v.lostAt = time.Time{}
		return
	}
	if v.lostAt.IsZero() {
		v.lostAt = v.clock.Now
	}
	if !v.clock.Now.Before(v.restoreAt()) {
		v.lostAt = time.Time{}
		_ = v.trust.ResetVoters(v.key, identity.ClockAt(v.clock.Now), v.token) // another voter may succeed
	}
}

// restoreAt returns when this machine resets the quorum; zero if no reset is due.
func (v *Voting) restoreAt() time.Time {
	if v.lostAt.IsZero() {
		return time.Time{}
	}
	return v.lostAt.Add(restoreAfter + time.Duration(v.rank())*turnOf)
}

// able reports whether a voter can vote, as far as this machine knows.
func (v *Voting) able(m crdt.MachineID) bool {
	if m == v.self {
		return v.votes(v.set.Epoch)
	}
	c, told := v.seats[m]
	return !told || v.clock.Now.Sub(c.told) > 2*offerEvery
}

func (v *Voting) restorable() bool {
	if v.key == nil || !v.resetAt.IsZero() || !v.Lists(v.self) || v.trust.Untrusted(v.self) {
		return false
	}
	able, need := v.Quorum()
	if _, reset := v.trust.Known.VoterSet(v.id); able >= need || reset && v.seated() {
		return false
	}
	last, removed := v.chosen(), 0
	for _, s := range last.Seats {
		if !v.trust.Lists(s.Machine) {
			removed++
		}
	}
	return removed < quorum.Majority(len(last.Seats)) &&
		!slices.ContainsFunc(v.trust.List, func(m turn.Machine) bool { return !v.core.Reached(m.ID) })
}

// Quorum returns the number of connected voters that can vote, as far as this machine knows, and
// the number that a decision takes.
func (v *Voting) Quorum() (able, need int) {
	for _, s := range v.set.Seats {
		if v.core.Reached(s.Machine) && v.able(s.Machine) {
			able++
		}
	}
	return able, v.trust.Known.Majority(v.set)
}
