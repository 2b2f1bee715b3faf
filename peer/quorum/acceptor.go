package quorum

import (
	"bytes"
	"cmp"
	"slices"

	"starling.dev/starling/crdt"
)

// Phase is one of the two phases of a round.
type Phase uint8

// The phases.
const (
	Prepare Phase = 1
	Accept  Phase = 2
)

// Request asks a voter for a promise, or to accept a value.
type Request struct {
	Phase  Phase
	Ballot Ballot
	// Value is the value to accept; nil when Phase is Prepare.
	Value []byte
}

// Reply is a voter's answer to a Request of the same phase and ballot.
type Reply struct {
	Phase  Phase
	Ballot Ballot
	// OK says that the voter promised or accepted. Otherwise Promised is the higher ballot that
	// it promised before.
	OK       bool
	Promised Ballot
	// Accepted and Value are the voter's last accepted ballot and value, in reply to Prepare.
	Accepted Ballot
	Value    []byte
}

// Acceptor is one voter's state of one register. The zero value has promised and accepted nothing.
//
// Invariant: Accepted <= Promised, and neither ever decreases.
type Acceptor struct {
	Promised Ballot
	Accepted Ballot
	Value    []byte
}

// Answer handles a request and reports whether the acceptor changed. The caller checks first that the
// ballot belongs to the current epoch, and makes a changed acceptor durable before it sends the reply.
func (a *Acceptor) Answer(r Request) (reply Reply, changed bool) {
	reply = Reply{Phase: r.Phase, Ballot: r.Ballot}
	if r.Ballot.IsZero() || r.Ballot.Less(a.Promised) {
		reply.Promised = a.Promised
		return reply, false
	}
	before := *a
	a.Promised = r.Ballot
	reply.OK = true
	if r.Phase == Accept {
		a.Accepted, a.Value = r.Ballot, bytes.Clone(r.Value)
	} else {
		reply.Accepted, reply.Value = a.Accepted, a.Value
	}
	return reply, a.Promised != before.Promised || a.Accepted != before.Accepted
}

// Merge adopts another voter's state, as if a had received that voter's requests as well.
func (a *Acceptor) Merge(o Acceptor) {
	if a.Promised.Less(o.Promised) {
		a.Promised = o.Promised
	}
	if a.Accepted.Less(o.Accepted) {
		a.Accepted, a.Value = o.Accepted, bytes.Clone(o.Value)
	}
}

// Ballot orders attempts. The zero ballot comes before all others and is never proposed.
type Ballot struct {
	// Epoch is the epoch of the voters.
	Epoch   uint64
	Counter uint64
	Machine crdt.MachineID
	// Nonce is random. A machine may use a counter several times.
	Nonce uint64
}

// Compare orders ballots by epoch first.
func (b Ballot) Compare(o Ballot) int {
	return cmp.Or(cmp.Compare(b.Epoch, o.Epoch), cmp.Compare(b.Counter, o.Counter),
		slices.Compare(b.Machine[:], o.Machine[:]), cmp.Compare(b.Nonce, o.Nonce))
}

// Less reports whether b comes before o.
func (b Ballot) Less(o Ballot) bool { return b.Compare(o) < 0 }

// IsZero reports whether b is the zero ballot.
func (b Ballot) IsZero() bool { return b == Ballot{} }

// Majority returns the size of the smallest majority of n voters. Any two majorities share a voter.
func Majority(n int) int { return n/2 + 1 }
