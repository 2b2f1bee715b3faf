package sim

import (
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/peer/replica"
	"starling.dev/starling/peer/wire"
	"starling.dev/starling/sim/random"
)

// The simulation has two versions of the program. One folds changes up to replica.Level, and the other
// also those of the next level. The older one keeps and forwards changes that it does not
// understand.

func nextLevel() uint32 { return replica.Level() + 1 }

// upgrade restarts a machine's peer with the newer program.
func (w *World) upgrade() {
	m := random.Pick(w.random.damage, w.members())
	if m.level == nextLevel() || m.core == nil {
		return
	}
	w.say("%s: the newer program takes over", m.name)
	w.sometimes("a machine is upgraded")
	m.kill()
	m.level = nextLevel()
	w.after(w.random.damage.About(time.Second), m.restartIfDown)
}

// writeOfTheFuture makes a machine with the newer program write a change of the next level.
func (w *World) writeOfTheFuture() {
	r := w.random.damage
	m := random.Pick(r, w.members())
	if m.core == nil || m.level != nextLevel() {
		return
	}
	o, ok := w.somePod(m, r)
	if !ok {
		return
	}
	ch := w.mallorysChange(m, o, r, crdt.Op{Kind: crdt.OpSet, Path: "spec.labels.future", Value: api.Int(r.Int64N(9))})
	ch.Level = nextLevel()
	birth := crdt.Birth{PublicKey: publicOf(m.key), Nonce: r.Uint64()}
	b := crdt.SignBatch(crdt.Batch{Actor: birth.ActorID(), First: 1, Birth: &birth, Changes: [][]byte{ch.Encode()}}, m.signer())
	w.sometimes("a change of the next level")
	w.future = true
	to := random.Pick(r, w.members())
	w.after(0, func() { to.receive(m.id, wire.Push{Batches: [][]byte{b.Encode()}, Fresh: true}) })
}

// upgradeAll upgrades every machine if any change needs the newer program. Machines that are
// admitted later also run it.
func (w *World) upgradeAll() {
	if !w.future {
		return
	}
	w.level = nextLevel()
	for _, m := range w.members() {
		if m.level != nextLevel() {
			m.kill()
			m.level = nextLevel()
		}
	}
}
