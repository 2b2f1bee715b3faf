package voters

import (
	"time"

	"starling.dev/starling/crdt"
	"starling.dev/starling/peer/identity"
	"starling.dev/starling/peer/quorum"
	"starling.dev/starling/peer/turn"
	"starling.dev/starling/peer/wire"
)

// attempt is a running round.
type attempt struct {
	key   string
	round *quorum.Round
	until time.Time
	again time.Time
	done  func(*attempt)
	// votes holds the signatures of the voters that accepted the next voter set.
	votes map[crdt.MachineID][]byte
	// expiry sums up the promises for the register of a lease.
	expiry expiry
}

// attemptTime is the timeout of a round. Its requests are repeated once before that.
const attemptTime = 2 * time.Second

// change begins a round for a register. It calls done at the end, at most attemptTime later. If the
// round is still asking by then, the change may or may not take effect.
func (v *Voting) change(key string, change quorum.Change, done func(*attempt)) {
	v.counters[key]++
	b := quorum.Ballot{Epoch: v.set.Epoch, Counter: v.counters[key], Machine: v.self, Nonce: v.random.Uint64()}
	a := &attempt{
		key: key, done: done, until: v.clock.Now.Add(attemptTime), again: v.clock.Now.Add(attemptTime / 3),
		round: quorum.NewRound(b, v.set.Machines(), v.trust.Known.Majority(v.set), change),
		votes: map[crdt.MachineID][]byte{},
	}
	v.attempts[key] = a
	v.ask(a)
}

// ask sends the round's request to every voter. This machine answers directly, since the turn's
// commit includes its acceptor.
func (v *Voting) ask(a *attempt) {
	for _, s := range v.set.Seats {
		v.core.Send(s.Machine, wire.Propose{Key: a.key, Request: a.round.Request()})
	}
	if answer, ok := v.answer(a.key, a.round.Request()); ok {
		v.take(a, v.self, answer)
	}
}

func (v *Voting) receiveAnswered(from crdt.MachineID, m wire.Answered) {
	if a := v.attempts[m.Key]; a != nil {
		v.take(a, from, m)
	}
}

func (v *Voting) take(a *attempt, from crdt.MachineID, m wire.Answered) {
	if v.outvoted(from) || a.key == votersKey && m.Reply.OK && !v.credible(a, from, m) {
		return
	}
	// A demoted voter could claim to have accepted a set in which it keeps its seat, and the round would have to complete that one.
	if a.key == votersKey && m.Reply.Phase == quorum.Prepare && v.trust.Untrusted(from) && managersSuffice(v) {
		return
	}
	if a.round.Request().Phase == quorum.Prepare && m.Reply.Phase == quorum.Prepare && m.Reply.OK && m.Reply.Ballot == a.round.Ballot() {
		a.expiry.add(m.Vote)
	}
	if a.round.Take(from, m.Reply) {
		v.ask(a)
		return
	}
	if a.round.State() != quorum.Asking {
		v.end(a)
	}
}

// managersSuffice reports whether the managers among the voters can form a majority now, as far as this machine knows.
func managersSuffice(v *Voting) bool {
	managers := 0
	for _, m := range v.set.Machines() {
		if !v.trust.Untrusted(m) && v.core.Reached(m) && v.able(m) {
			managers++
		}
	}
	return managers >= v.trust.Known.Majority(v.set)
}

// outvoted reports whether a machine is the removed one of two voters. One vote decides then, so it must be the other's.
func (v *Voting) outvoted(m crdt.MachineID) bool {
	seats, removed := v.set.Seats, v.trust.Known.WasRemoved
	return len(seats) == 2 && removed(m) && removed(seats[0].Machine) != removed(seats[1].Machine)
}

// credible reports whether a voter's reply about the next voter set is valid. A set that it claims
// to have accepted must be one that this machine would accept too.
func (v *Voting) credible(a *attempt, from crdt.MachineID, m wire.Answered) bool {
	if m.Reply.Phase == quorum.Accept {
		return v.keepVote(a, from, m.Vote)
	}
	p, err := decodeProposal(m.Reply.Value)
	return m.Reply.Accepted.Epoch < v.set.Epoch || err == nil && v.permits(p)
}

// keepVote saves a voter's signature for the next voter set, and reports whether it is valid.
func (v *Voting) keepVote(a *attempt, from crdt.MachineID, signature []byte) bool {
	p, err := decodeProposal(a.round.Value())
	vote := identity.Vote{Machine: from, Signature: signature}
	if err != nil || !v.trust.Known.CheckVote(wire.AppendBallot(nil, a.round.Ballot()), p.set.ID(), vote) {
		return false
	}
	a.votes[from] = signature
	return true
}

// end ends an attempt. If voters refused it, the next one continues from what one of them promised.
// That is a random one, since any single voter may lie.
func (v *Voting) end(a *attempt) {
	if v.attempts[a.key] == a {
		delete(v.attempts, a.key)
		if promised := a.round.Promised(); len(promised) > 0 && a.round.State() != quorum.Chosen {
			v.counters[a.key] = promised[v.random.IntN(len(promised))].Counter
		}
		a.done(a)
	}
}

// overdue repeats requests that may be lost, and ends rounds that timed out.
func (v *Voting) overdue() {
	for _, key := range turn.SortedKeys(v.attempts) {
		a := v.attempts[key]
		switch {
		case !v.clock.Now.Before(a.until):
			v.end(a)
		case !v.clock.Now.Before(a.again):
			a.again = a.until
			v.ask(a)
		}
	}
}
