package voters

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"starling.dev/starling/crdt"
	"starling.dev/starling/peer/identity"
	"starling.dev/starling/peer/quorum"
	"starling.dev/starling/peer/wire"
)

// farCounter is beyond any counter that honest machines reach within a voter set.
const farCounter = 1 << 32

// memberCounters is how far a machine with the rank member may get ahead of the others. It lasts for ten years of renewals.
const memberCounters = 1 << 26

// lastMemberCounter is the greatest counter of a member. Managers follow its counters, so it could otherwise reach farCounter in steps.
const lastMemberCounter = farCounter / 2

// acceptor is one voter's state of one register.
type acceptor struct {
	quorum.Acceptor
	// accepted is the reading of the boot-time clock when a value was last accepted; zero if that
	// was before this start.
	accepted time.Duration
	// reserved is the reading of that clock until which a lease in the register may be in use, by the requests since this start.
	reserved time.Duration
	// others is the counter of the last promise to a machine other than that of the current one.
	others uint64
}

// limit returns the greatest counter that a machine may use in a ballot. A machine can't use up the
// counters, since it gets further only once others have followed.
func (a *acceptor) limit(b quorum.Ballot) uint64 {
	last := a.Promised.Counter
	if a.Promised.Epoch < b.Epoch {
		last = 0
	} else if a.Promised.Machine == b.Machine {
		last = a.others
	}
	return last + farCounter
}

// refusal answers a request whose counter is too high.
func (a *acceptor) refusal(key string, req quorum.Request) wire.Answered {
	return wire.Answered{Key: key, Reply: quorum.Reply{Phase: req.Phase, Ballot: req.Ballot, Promised: a.Promised}}
}

// register returns this machine's state of a register, which it creates if needed.
func (v *Voting) register(key string) *acceptor {
	if v.registers[key] == nil {
		v.registers[key] = &acceptor{}
	}
	return v.registers[key]
}

func (v *Voting) save(key string, a *acceptor) {
	a.accepted = v.clock.Boot
	v.core.Save(registerPrefix+key, wire.AppendAcceptor(nil, a.Acceptor))
}

func (v *Voting) drop(key string) {
	delete(v.registers, key)
	v.core.Save(registerPrefix+key, nil)
}

// expired returns the registers that the next voters don't need: old tickets, and leases that have ended. Otherwise those would have
// been renewed here or at most other voters.
func (v *Voting) expired() map[string]bool {
	first, _ := v.countTickets().kept()
	keys := map[string]bool{}
	for key, a := range v.registers { // the order has no effect
		stays := isDurable(key, a) || (isUsedTicket(key, a) && a.Accepted.Epoch >= first)
		if !stays && v.over(a.accepted) {
			keys[key] = true
		}
	}
	return keys
}

// tidy deletes expired registers. Only a voter that enters a new set may do so: within a set, a
// deleted promise would be a broken one.
func (v *Voting) tidy() {
	for _, key := range slices.Sorted(maps.Keys(v.expired())) {
		v.drop(key)
	}
}

// tidyEvery is the number of new registers after which a voter checks for expired ones.
const tidyEvery = wire.MaxRegisters / 8

// worn reports whether the voters need a new set: a machine used up counters, which start over with each set, or most registers have
// expired, or the set has given out many tickets. Those expire together, after as many of later sets.
func (v *Voting) worn() bool {
	tickets := v.countTickets()
	if v.usedUp || tickets[v.set.Epoch] >= keptTickets {
		return true
	}
	_, kept := tickets.kept()
	others := len(v.registers) - kept
	return others >= tidyEvery && len(v.expired()) > others/2
}

// receivePropose answers as a voter. Its promise is durable before the answer leaves. Only voters
// may propose the next voters, as long as one of them is a manager.
func (v *Voting) receivePropose(from crdt.MachineID, m wire.Propose) {
	if m.Request.Ballot.Epoch != v.set.Epoch {
		v.offerLog(from)
		return
	}
	if m.Request.Ballot.Machine != from || m.Key == votersKey && !v.Lists(from) && !stepsIn(v, from) {
		return
	}
	if v.trust.Untrusted(from) {
		if !memberMay(v, from, m) || !v.votes(v.set.Epoch) {
			return
		}
		// A removed member may have left a promise that forces this one beyond the limit of another voter. Without a removal, a
		// member must not cause a new set.
		if m.Request.Ballot.Counter > memberCounters/2 && identity.RemovedMemberAfterVoters(v.trust.Known) {
			v.usedUp = true
			v.Touch()
		}

		a := cmp.Or(v.registers[m.Key], &acceptor{})
		if m.Request.Ballot.Counter > min(a.limit(m.Request.Ballot)-farCounter+memberCounters, lastMemberCounter) {
			v.core.Send(from, a.refusal(m.Key, m.Request))
			return
		}
	}
	if answer, ok := v.answer(m.Key, m.Request); ok {
		v.core.Send(from, answer)
	}
}

// memberMay reports whether a machine with the rank member may make a proposal: for an object that is placed on it, or for a lease
// that it holds. It needs that lease until the object has left. An unreadable lease would block all later holders.
func memberMay(v *Voting, from crdt.MachineID, m wire.Propose) bool {
	if _, err := decodeGrant(m.Request.Value); m.Key == votersKey || (isLease(m.Key) && err != nil) {
		return false
	}
	if a := v.registers[m.Key]; a != nil && isLease(m.Key) {
		if g, err := decodeGrant(a.Value); err == nil && g.Holder == from {
			return true
		}
	}
	return v.Placed != nil && v.Placed(from, m.Key)
}

func (v *Voting) answer(key string, req quorum.Request) (wire.Answered, bool) {
	_, known := v.registers[key]
	if !v.votes(req.Ballot.Epoch) || !known && len(v.registers) >= wire.MaxRegisters || len(req.Value) > wire.MaxValue {
		return wire.Answered{}, false
	}
	var p proposal
	if accept := key == votersKey && req.Phase == quorum.Accept; accept {
		var err error
		if p, err = decodeProposal(req.Value); err != nil || !v.permits(p) {
			return wire.Answered{}, false
		}
	}
	a := v.register(key)
	if req.Ballot.Counter >= farCounter {
		v.usedUp = true
		v.Touch()
	}
	limit := a.limit(req.Ballot)
	if req.Ballot.Counter > limit {
		return a.refusal(key, req), true
	}
	reply, changed := a.Answer(req)
	if changed {
		a.others = limit - farCounter
		v.save(key, a)
	}
	if !known && len(v.registers)%tidyEvery == 0 {
		v.Touch()
	}
	out := wire.Answered{Key: key, Reply: reply}
	if reply.OK && isLease(key) {
		out.Vote = v.timeLease(a, req)
	}
	if reply.OK && p.set.Epoch > 0 {
		out.Vote = identity.SignVote(v.key, v.trust.Cluster(), wire.AppendBallot(nil, req.Ballot), p.set.ID()).Signature
	}
	return out, true
}
