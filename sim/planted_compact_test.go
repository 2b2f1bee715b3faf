//go:build planted

package sim

import (
	"slices"
	"time"

	"starling.dev/starling/crdt"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/replica"
	"starling.dev/starling/peer/wire"
	"starling.dev/starling/sim/random"
)

// compacting makes machines compact their logs early and often.
func compacting(w *weather) {
	w.retention = replica.Retention{Budget: 1, Keep: 100 * time.Millisecond, Every: time.Second}
	w.withdraw, w.strip = 0, 0
}

// collecting makes deployments create and delete pods, whose entries are collected early and often.
func collecting(w *weather) {
	w.roll = true
	w.partition, w.oneWay, w.withdraw, w.strip = 4*time.Second, false, 0, 0
	w.retention = replica.Retention{Every: 200 * time.Millisecond, Hold: 500 * time.Millisecond}
}

// endTooEarly makes a machine state that its deletions are superseded, but not the creations.
func endTooEarly(m *machine, c crdt.Commit) crdt.Commit {
	for _, b := range c.Batches {
		if b.Actor != c.HighWater.Actor {
			continue
		}
		for i, raw := range b.Changes {
			if ch, err := crdt.DecodeChange(raw); err == nil && ch.Ops[0].Kind == crdt.OpDelete && ch.Author == "loop:deployment" {
				m.later(time.Second, func() { m.say(b.Actor, b.First+uint64(i)) })
			}
		}
	}
	return c
}

// say tells all machines that one of the machine's entries is superseded.
func (m *machine) say(actor crdt.ActorID, seq uint64) {
	birth, ok := m.core.Birth(actor)
	if !ok {
		return
	}
	st := crdt.SignCompacted(crdt.Compacted{PublicKey: birth.PublicKey, Nonce: birth.Nonce, Seqs: crdt.Seqs{{From: seq, To: seq}}}, m.signer())
	for _, to := range m.w.members() {
		to.receive(m.id, wire.CompactedLogs{Statements: [][]byte{st.Encode()}})
	}
}

// presumeNothing removes the presumed entries from the statements that machines send.
func presumeNothing(from *machine, e wire.Envelope) []wire.Envelope {
	m, ok := e.Message.(wire.CompactedLogs)
	if !ok {
		return []wire.Envelope{e}
	}
	altered := wire.CompactedLogs{}
	for _, raw := range m.Statements {
		if st, err := crdt.DecodeCompacted(raw); err == nil {
			if by := from.w.byID[crdt.MachineIDOf(st.PublicKey)]; by != nil {
				st.Presumes = nil
				raw = crdt.SignCompacted(st, by.signer()).Encode()
			}
		}
		altered.Statements = append(altered.Statements, raw)
	}
	return []wire.Envelope{{To: e.To, Message: altered}}
}

// misjudge makes results look like earlier attempts when the core checks whether they are
// superseded.
func misjudge(_ *machine, c *peer.Config, _ *peer.Recovery) {
	read := c.Stored
	c.Stored = func(r crdt.Range, maxBytes int) (altered [][]byte, err error) {
		raws, err := read(r, maxBytes)
		for _, raw := range raws {
			b, err := crdt.DecodeBatch(raw)
			if err != nil {
				return nil, err
			}
			for i, change := range b.Changes {
				if ch, err := crdt.DecodeChange(change); err == nil && ch.Ops[0].Kind == crdt.OpResult {
					ch.Ops[0].Register.Attempt = 0
					b.Changes[i] = ch.Encode()
				}
			}
			altered = append(altered, b.Encode())
		}
		return altered, err
	}
}

// dropContent replaces some entries on a disk with stubs, although they are not superseded.
func dropContent(m *machine, c crdt.Commit) crdt.Commit {
	r := m.w.random.compact
	actors := m.disk.Actors()
	if len(actors) == 0 || !r.Chance(0.05) {
		return c
	}
	actor := random.Pick(r, actors)
	for _, raw := range m.disk.ReadRange(crdt.Range{Actor: actor, From: 1 + r.Uint64()%max(m.disk.Last(actor), 1), To: m.disk.Last(actor)}, 1) {
		b, err := crdt.DecodeBatch(raw)
		if err != nil {
			return c
		}
		for i := range b.Changes {
			b.Changes[i] = crdt.StubOf(crdt.ChangeID(actor, b.Changes[i]))
		}
		c.Compacted = append(slices.Clone(c.Compacted), b)
	}
	return c
}
