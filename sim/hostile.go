package sim

import (
	"maps"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/kinds"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/peer/engine"
	"starling.dev/starling/peer/identity"
	"starling.dev/starling/peer/replica"
	"starling.dev/starling/peer/wire"
	"starling.dev/starling/sim/random"
)

// In this file machines use their own keys to do what no honest program does.

// trespass makes a machine write, in a separate log, a field or a result that its loop does not
// own.
func (w *World) trespass() {
	r := w.random.chaos
	m := random.Pick(r, w.members())
	var seen []engine.Seen
	if m.core == nil {
		return
	}
	if seen = m.core.List("Pod"); len(seen) == 0 {
		return
	}
	o := random.Pick(r, seen)
	if o.Folded == nil {
		return
	}
	ch := crdt.Change{
		Object: crdt.Ref(o.Object.Key), Incarnation: o.Folded.ID(), Parents: o.Folded.Heads(),
		Auth: m.core.AuthLog().Seen(m.id), HLC: uint64(m.clock().UnixMilli()) << 16, Nonce: r.Uint64(), Level: replica.Level(),
	}
	if r.Chance(0.5) {
		ch.Author, ch.Ops = "loop:"+pod.LoopScheduler, []crdt.Op{{Kind: crdt.OpSet, Path: "spec.labels.tier", Value: api.Str("stolen")}}
	} else {
		ch.Author, ch.Parents = "loop:"+pod.LoopImage, nil
		ch.Ops = []crdt.Op{{Kind: crdt.OpResult, Path: "schedule", Register: &crdt.Register{
			Attempt: 1 << 40, Phase: crdt.PhaseDone, Executor: m.id, Outputs: map[string]string{"status.machine": api.Str(m.name)},
		}}}
	}
	w.sometimes("a loop trespasses")
	m.slip(random.Pick(r, w.members()), ch, r)
}

// slip makes a machine send a change that its own program would not write, in a separate log.
func (m *machine) slip(to *machine, ch crdt.Change, r random.Source) {
	birth := crdt.Birth{PublicKey: publicOf(m.key), Nonce: r.Uint64()}
	b := crdt.SignBatch(crdt.Batch{Actor: birth.ActorID(), First: 1, Birth: &birth, Changes: [][]byte{ch.Encode()}}, m.signer())
	m.w.after(0, func() { to.receive(m.id, wire.Push{Batches: [][]byte{b.Encode()}, Fresh: true}) })
}

// impersonate makes a machine write a step's result in the name of another machine.
func (w *World) impersonate() {
	r := w.random.clocks
	m, victim := random.Pick(r, w.members()), random.Pick(r, w.members())
	if m.core == nil || m == victim {
		return
	}
	o, ok := w.somePod(m, r)
	if !ok {
		return
	}
	registers := o.Folded.Registers()
	if len(registers) == 0 {
		return
	}
	step := random.Pick(r, slices.Sorted(maps.Keys(registers)))
	reg := registers[step]
	reg.Attempt, reg.Executor, reg.Phase = reg.Attempt+uint64(r.IntN(2)), victim.id, crdt.Phase(1+r.IntN(4))
	ch := w.mallorysChange(m, o, r, crdt.Op{Kind: crdt.OpResult, Path: step, Register: &reg})
	ch.Author, ch.Parents = "loop:"+kinds.Catalog().StepOwner("Pod", step), nil
	w.sometimes("a machine speaks for another")
	m.slip(victim, ch, r)
}

// overreach makes a machine write numbers that others must continue from, up to the largest
// possible ones: attempts, failures, times, clocks, and the stamp of a record.
func (w *World) overreach() {
	r := w.random.clocks
	m, to := random.Pick(r, w.members()), random.Pick(r, w.members())
	if m.core == nil || m == to {
		return
	}
	w.sometimes("numbers are overreached")
	rec, err := m.core.AuthLog().Sign(m.key, 1<<62, identity.Rename{Machine: m.id, Name: m.name})
	if err != nil {
		w.fail(10, "no record can be made any more: %v", err)
		return
	}
	w.after(0, func() { to.receive(m.id, wire.AuthRecords{Records: [][]byte{rec.Bytes()}}) })
	o, ok := w.somePod(m, r)
	if !ok {
		return
	}
	ch := w.mallorysChange(m, o, r, crdt.Op{Kind: crdt.OpSet, Path: "lifecycle.target", Value: api.Str(api.TargetReady)})
	if reg, ok := o.Folded.Register("schedule"); ok && r.Chance(0.7) {
		reg.Attempt, reg.Executor, reg.Failures = min(random.Most(r, 62), 1<<62-1), m.id, uint32(min(random.Most(r, 32), 1<<32-1))
		reg.Finished, reg.RetryAt = int64(random.Most(r, 47)), int64(random.Most(r, 47))
		ch.Author, ch.Parents, ch.Ops = "loop:"+pod.LoopScheduler, nil, []crdt.Op{{Kind: crdt.OpResult, Path: "schedule", Register: &reg}}
	}
	ch.HLC = min(random.Most(r, 63), 1<<63-1)
	w.say("%s overreaches the numbers of %s", m.name, ch.Object)
	m.slip(to, ch, r)
}

// forge makes a machine write into another machine's log, without being able to sign for it.
func (w *World) forge() {
	r := w.random.chaos
	m, victim := random.Pick(r, w.members()), random.Pick(r, w.members())
	if m == victim || m.core == nil || victim.disk.HighWater().Actor.IsZero() {
		return
	}
	high := victim.disk.HighWater()
	ch := crdt.Change{
		Object: crdt.Ref(podKey(r.IntN(podNames))), Author: "user:mallory", HLC: uint64(m.clock().UnixMilli()) << 16,
		Auth: m.core.AuthLog().Seen(m.id), Nonce: r.Uint64(), Level: replica.Level(), Ops: []crdt.Op{{Kind: crdt.OpCreate}},
	}
	b := crdt.Batch{Actor: high.Actor, First: high.Head.Seq + 1, Prev: high.Head.Hash, Changes: [][]byte{ch.Encode()}}
	b = crdt.SignBatch(b, m.signer())
	w.sometimes("an entry is forged")
	to := random.Pick(r, w.members())
	w.after(0, func() { to.receive(m.id, wire.Push{Batches: [][]byte{b.Encode()}, Fresh: true}) })
}

// usurp makes a member claim to be the only voter. That has no effect while there is a quorum, not even
// if the member is cut off from it. But the claim includes that all removed machines are off, and
// nobody could tell if that were a lie.
func (w *World) usurp() {
	on := slices.ContainsFunc(w.machines, func(m *machine) bool { return m.lingers })
	if m := random.Pick(w.random.voters, w.members()); m.core != nil && !on {
		w.sometimes("a member wants to be the only voter")
		w.resetQuorum(m)
	}
}

// equivocate makes a machine sign two histories of one log, and send them to different machines. A
// machine that sees both refuses the log from there on.
func (w *World) equivocate() {
	r := w.random.damage
	m := random.Pick(r, w.members())
	if m.core == nil || w.ranks.mayBeDemoted(m) {
		return
	}
	o, ok := w.somePod(m, r)
	if !ok {
		return
	}
	birth := crdt.Birth{PublicKey: publicOf(m.key), Nonce: r.Uint64()}
	w.check.hostile[birth.ActorID()] = true
	var sides [2][]byte
	for i := range sides {
		ch := w.mallorysChange(m, o, r, crdt.Op{Kind: crdt.OpSet, Path: "spec.labels.side", Value: api.Int(int64(i))})
		b := crdt.SignBatch(crdt.Batch{Actor: birth.ActorID(), First: 1, Birth: &birth, Changes: [][]byte{ch.Encode()}}, m.signer())
		sides[i] = b.Encode()
	}
	w.sometimes("a log has two histories")
	w.say("%s signs two histories of one log", m.name)
	for i, to := range w.members() {
		if to != m {
			w.after(r.About(w.weather.delay), func() { to.receive(m.id, wire.Push{Batches: [][]byte{sides[i%2]}, Fresh: true}) })
		}
	}
}

// malform makes a machine send invalid bytes.
func (w *World) malform() {
	r := w.random.damage
	m, to := random.Pick(r, w.members()), random.Pick(r, w.members())
	if m.core == nil || m == to {
		return
	}
	frame := wire.Encode(wire.Push{Batches: [][]byte{{1, 2, 3}}, Fresh: true})
	for range 1 + r.IntN(8) {
		frame[r.IntN(len(frame))] ^= byte(1 << r.IntN(8))
	}
	w.sometimes("a message is malformed")
	if msg, err := wire.Decode(frame); err == nil {
		w.after(0, func() { to.receive(m.id, msg) })
	}
}

// somePod returns a random pod that the machine knows.
func (w *World) somePod(m *machine, r random.Source) (engine.Seen, bool) {
	list := m.core.List("Pod")
	if len(list) == 0 {
		return engine.Seen{}, false
	}
	o := random.Pick(r, list)
	return o, o.Folded != nil
}

// mallorysChange returns a change to an object that a person at the machine may make.
func (w *World) mallorysChange(m *machine, o engine.Seen, r random.Source, op crdt.Op) crdt.Change {
	return crdt.Change{
		Object: crdt.Ref(o.Object.Key), Incarnation: o.Folded.ID(), Parents: o.Folded.Heads(), Author: "user:mallory",
		Auth: m.core.AuthLog().Seen(m.id), HLC: uint64(m.clock().UnixMilli()) << 16, Nonce: r.Uint64(), Level: replica.Level(),
		Ops: []crdt.Op{op},
	}
}
