package voters

import (
	"maps"
	"slices"
	"time"

	"starling.dev/starling/crdt"
	"starling.dev/starling/peer/quorum"
	"starling.dev/starling/peer/wire"
)

// This file lets a machine vote in a new set, once it holds every value that was chosen before.

// enter lets this machine vote in the current set once it holds the registers of a majority of the
// previous voters. Its own registers are included if they were complete.
//
// A reset leaves no registers. All voters that it replaces must have adopted it, so that none of them
// decides anything any more, and every lease that they granted must have ended.
func (v *Voting) enter() {
	if !v.seated() || v.ready == v.id {
		return
	}
	previous, _ := v.trust.Known.VoterSet(v.set.Previous)
	missing, spare := previous.Machines(), len(previous.Seats)-v.trust.Known.Majority(previous)
	_, reset := v.trust.Known.VoterSet(v.id)
	if reset {
		missing, spare = v.trust.Known.Replaced(v.id), 0
	}
	missing = slices.DeleteFunc(missing, func(m crdt.MachineID) bool {
		return v.copied[m] || m == v.self && (reset || v.complete())
	})
	if len(missing) <= spare && (!reset || v.over(v.left)) {
		v.becomeReady()
		return
	}
	if v.clock.Now.Before(v.nextCopy) {
		return
	}
	v.nextCopy = v.clock.Now.Add(copyEvery)
	for _, m := range missing {
		v.core.Send(m, wire.CopyAsk{Set: v.id})
	}
}

// copyEvery is the interval at which a voter requests missing registers from the previous voters.
// offerEvery is the interval at which a voter reports that it can't vote.
const (
	copyEvery  = time.Second
	offerEvery = 5 * time.Second
)

// complete reports whether this machine holds every value that the previous voters chose.
func (v *Voting) complete() bool {
	return !v.ready.IsZero() && (v.ready == v.set.Previous || v.ready == v.id)
}

// receiveCopyAsk answers with all registers once this machine has left the previous set. After a reset
// there are none, and the answer only tells that the machine has left all previous sets.
func (v *Voting) receiveCopyAsk(from crdt.MachineID, m wire.CopyAsk) {
	if m.Set != v.id {
		v.offerLog(from)
		return
	}
	if _, reset := v.trust.Known.VoterSet(v.id); reset {
		v.core.Send(from, wire.Copy{Set: v.id})
		return
	}
	previous, _ := v.trust.Known.VoterSet(v.set.Previous)
	if !slices.Contains(previous.Seats, v.Seat()) || !v.complete() {
		return
	}
	out, expired := wire.Copy{Set: v.id}, v.expired()
	for _, key := range slices.Sorted(maps.Keys(v.registers)) {
		if !expired[key] {
			out.Registers = append(out.Registers, wire.Register{Key: key, Acceptor: v.registers[key].Acceptor})
		}
	}
	v.core.Send(from, out)
}

// receiveCopy adopts the values of a previous voter's registers. That voter's promises don't bind this
// one. If it accepted a value as a voter of the current set, that counts as accepted before all ballots
// of the set: enough of the others know what was chosen since. Each set chooses the next voters itself.
func (v *Voting) receiveCopy(from crdt.MachineID, m wire.Copy) {
	if m.Set != v.id || v.ready == v.id || !v.seated() {
		return
	}
	if _, reset := v.trust.Known.VoterSet(v.id); reset {
		v.leave(from)
		return
	}
	previous, _ := v.trust.Known.VoterSet(v.set.Previous)
	if _, ok := previous.Seat(from); !ok {
		return
	}
	for _, r := range m.Registers {
		if r.Key == votersKey {
			continue
		}
		accepted := r.Acceptor.Accepted
		if accepted.Epoch >= v.set.Epoch {
			accepted = quorum.Ballot{Epoch: v.set.Epoch}
		}
		a := v.register(r.Key)
		a.Merge(quorum.Acceptor{Promised: accepted, Accepted: accepted, Value: r.Acceptor.Value})
		v.save(r.Key, a)
	}
	v.copied[from] = true
	v.enter()
}

// leave records that a machine has adopted the reset that makes this one the only voter.
func (v *Voting) leave(m crdt.MachineID) {
	if !v.copied[m] {
		v.copied[m], v.left = true, v.clock.Boot
		v.enter()
	}
}
