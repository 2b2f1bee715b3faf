package quorum

import (
	"slices"

	"starling.dev/starling/crdt"
)

// Change returns a register's next value, given its current one, which is nil for a register that
// was never written. It must be a pure function. Returning the current value reads the register. An
// error abandons the round without effect.
type Change func(present []byte) (next []byte, err error)

// State is the state of a round.
type State uint8

// The states of a round.
const (
	// Asking means that the round awaits replies.
	Asking State = iota
	// Chosen means that a majority accepted Value.
	Chosen
	// Beaten means that too many voters promised a higher ballot. The value may still take effect
	// later if a voter accepted it.
	Beaten
	// Abandoned means that the change returned an error.
	Abandoned
)

// Round is one attempt to change a register. It has a ballot of its own.
type Round struct {
	ballot Ballot
	voters []crdt.MachineID
	need   int
	change Change
	phase  Phase
	state  State
	err    error

	replied  map[crdt.MachineID]bool   // voters that replied OK in this phase
	refused  map[crdt.MachineID]Ballot // what the voters that refused in this phase have promised
	accepted Ballot                    // ballot of present
	present  []byte
	value    []byte
}

// NewRound begins an attempt; send its Request to every voter. The ballot must be new. need is the
// number of voters that decide, usually [Majority].
func NewRound(ballot Ballot, voters []crdt.MachineID, need int, change Change) *Round {
	return &Round{
		ballot: ballot, voters: slices.Clone(voters), need: need, change: change, phase: Prepare,
		replied: map[crdt.MachineID]bool{}, refused: map[crdt.MachineID]Ballot{},
	}
}

// Request returns the request for all voters in the current phase. Repeat it if a reply may be lost.
func (r *Round) Request() Request {
	if r.phase == Accept {
		return Request{Phase: Accept, Ballot: r.ballot, Value: r.value}
	}
	return Request{Phase: Prepare, Ballot: r.ballot}
}

// Ballot returns the round's ballot.
func (r *Round) Ballot() Ballot { return r.ballot }

// State returns the round's state.
func (r *Round) State() State { return r.state }

// Value returns the result of the change. It is known once the phase is Accept, and final only when
// the state is Chosen.
func (r *Round) Value() []byte { return r.value }

// Promised returns the last promises of the voters that refused in this phase.
func (r *Round) Promised() (all []Ballot) {
	for _, v := range r.voters {
		if b, ok := r.refused[v]; ok {
			all = append(all, b)
		}
	}
	return all
}

// Answers returns the number of voters that replied in this phase, OK or not.
func (r *Round) Answers() int { return len(r.replied) + len(r.refused) }

// Take handles one voter's reply. It reports whether the round entered its next phase, so that the
// caller must send the new Request.
func (r *Round) Take(from crdt.MachineID, reply Reply) (again bool) {
	if r.state != Asking || reply.Phase != r.phase || reply.Ballot != r.ballot || !slices.Contains(r.voters, from) {
		return false
	}
	if !reply.OK {
		r.refuse(from, reply)
		return false
	}
	r.replied[from] = true
	if r.phase == Prepare && r.accepted.Less(reply.Accepted) {
		r.accepted, r.present = reply.Accepted, reply.Value
	}
	if len(r.replied) < r.need {
		return false
	}
	if r.phase == Accept {
		r.state = Chosen
		return false
	}
	return r.propose()
}

func (r *Round) refuse(from crdt.MachineID, reply Reply) {
	r.refused[from] = reply.Promised
	if len(r.voters)-len(r.refused) < r.need {
		r.state = Beaten
	}
}

// propose computes the value and enters the Accept phase.
func (r *Round) propose() bool {
	if r.value, r.err = r.change(r.present); r.err != nil {
		r.state = Abandoned
		return false
	}
	r.phase = Accept
	r.replied, r.refused = map[crdt.MachineID]bool{}, map[crdt.MachineID]Ballot{}
	return true
}
