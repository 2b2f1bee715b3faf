package sim

import (
	"slices"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/peer/quorum"
	"starling.dev/starling/peer/wire"
	"starling.dev/starling/sim/random"
)

// In this file machines exaggerate the numbers that peers count with: sequence numbers, ballots and
// epochs. They don't lie about contents.

// exaggerate makes a machine exaggerate numbers for a while. It also signs an entry that is far
// beyond the end of its log.
func (w *World) exaggerate() {
	r := w.random.numbers
	m, to := random.Pick(r, w.members()), random.Pick(r, w.members())
	if m.core == nil || m == to {
		return
	}
	w.say("%s exaggerates", m.name)
	m.exaggerates = w.now + r.About(3*time.Second)
	o, ok := w.somePod(m, r)
	own := m.disk.HighWater()
	if !ok || own.Actor.IsZero() {
		return
	}
	w.sometimes("a sequence number is exaggerated")
	ch := w.mallorysChange(m, o, r, crdt.Op{Kind: crdt.OpSet, Path: "spec.labels.far", Value: api.Int(1)})
	b := crdt.SignBatch(crdt.Batch{Actor: own.Actor, First: random.Most(r, 64), Prev: own.Head.Hash, Changes: [][]byte{ch.Encode(), ch.Encode()}}, m.signer())
	w.after(0, func() { to.receive(m.id, wire.Push{Batches: [][]byte{b.Encode()}, Fresh: r.Chance(0.5)}) })
}

// exaggerated replaces an honest message with one that contains excessive numbers.
func (m *machine) exaggerated(msg wire.Message) wire.Message {
	r := m.w.random.numbers
	if m.exaggerates <= m.w.now || !r.Chance(0.3) {
		return msg
	}
	what := ""
	switch honest := msg.(type) {
	case wire.Ack:
		what, msg = "an acknowledged head is exaggerated", wire.Ack{Heads: random.Heads(r, honest.Heads)}
	case wire.Have:
		what, msg = "an acknowledged head is exaggerated", wire.Have{Heads: random.Heads(r, honest.Heads)}
	case wire.Vector:
		honest.Heads = random.Heads(r, honest.Heads)
		what, msg = "an acknowledged head is exaggerated", honest
	case wire.Pull:
		what, msg = "a wanted range is exaggerated", wire.Pull{Ranges: random.Ranges(r, honest.Ranges)}
	case wire.Graft:
		what, msg = "a wanted range is exaggerated", wire.Graft{Ranges: random.Ranges(r, honest.Ranges)}
	case wire.Ask:
		honest.Epoch = random.Most(r, 64)
		what, msg = "the epoch of the voters is exaggerated", honest
	case wire.Vote:
		honest.Epoch = random.Most(r, 64)
		what, msg = "the epoch of the voters is exaggerated", honest
	case wire.Propose:
		if honest.Request.Phase != quorum.Prepare {
			return msg // the value would supersede a later one
		}
		honest.Request.Ballot = random.Ballot(r, honest.Request.Ballot)
		what, msg = "a ballot is exaggerated", honest
	case wire.Answered:
		honest.Reply = quorum.Reply{Phase: honest.Reply.Phase, Ballot: honest.Reply.Ballot, Promised: random.Ballot(r, honest.Reply.Ballot)}
		what, msg = "a promise is exaggerated", honest
	case wire.Copy:
		honest.Registers = slices.Clone(honest.Registers)
		for i := range honest.Registers {
			a := &honest.Registers[i].Acceptor
			a.Promised = random.Ballot(r, a.Promised)
			what = "a copy of registers is exaggerated"
		}
		msg = honest
	}
	if what != "" {
		m.w.sometimes(what)
	}
	return msg
}
