package peer

import (
	"testing"
	"time"

	"starling.dev/starling/crdt"
	"starling.dev/starling/peer/identity"
	"starling.dev/starling/peer/replica"
	"starling.dev/starling/peer/wire"
)

// reborn adds logs to a node's disk, each the successor of the last, and restarts the node.
func (c *cluster) reborn(n *node, logs int) (last crdt.ActorID) {
	var before crdt.HighWater
	for i := range logs {
		birth := crdt.Birth{PublicKey: n.core.cfg.PublicKey, Nonce: uint64(i) + 1, Before: before.Actor, BeforeHead: before.Head}
		ch := crdt.Change{
			Object: crdt.Ref{Kind: "Machine", Name: n.core.turn.Self.Name}, Author: "user:alice", HLC: uint64(c.now.UnixMilli()) << 16, Nonce: uint64(i), Level: replica.Level(),
			Auth: n.core.AuthLog().Seen(n.core.turn.Self.ID), Incarnation: crdt.ID{1}, Ops: []crdt.Op{{Kind: crdt.OpDelete}},
		}
		b := crdt.SignBatch(crdt.Batch{Actor: birth.ActorID(), First: 1, Birth: &birth, Changes: [][]byte{ch.Encode()}}, n.core.cfg.Sign)
		n.batch = append(n.batch, b)
		before = crdt.HighWater{Actor: b.Actor, Head: b.Head()}
	}
	c.restart(n.i)
	return before.Actor
}

// If a machine has more logs than a cut can list, the cut names the latest ones.
func TestMachineWithManyBootsIsRemoved(t *testing.T) {
	c := newCluster(t, 2)
	last := c.reborn(c.cores[1], identity.MaxCut+50)
	c.run(10 * time.Second)
	c.cutOff(2)
	by, id := c.cores[0], c.cores[1].core.turn.Self.ID
	cut := by.core.CutOf(id)
	if len(cut) != identity.MaxCut || cut[last].Seq == 0 {
		t.Errorf("the cut lists %d logs, the last one: %v", len(cut), cut[last].Seq > 0)
	}
	by.core.Step(c.now, Manage{Do: func(log *identity.Log, now time.Time) error {
		_, err := log.RemoveMachine(by.key, identity.ClockAt(now), identity.Remove{Machine: id, Cut: cut})
		return err
	}})
	if m, _ := by.core.Trust().ByID(id); !m.Removed {
		t.Error("the machine is still a member")
	}
}

// Heads are compared in pages, so that a newcomer learns of all logs, however many there are.
func TestNewcomerToManyLogs(t *testing.T) {
	c := newCluster(t, 2)
	c.cutOff(2)
	const logs = 2*wire.MaxPage + 1
	c.reborn(c.cores[0], logs)
	n, other := c.cores[0].core, c.cores[1].core
	clear(c.cut)
	listed, last := 0, false
	n.receive(other.turn.Self.ID, wire.Vector{Want: allBuckets()})
	for _, e := range n.Ready().Send {
		if v, ok := e.Message.(wire.Vector); ok {
			if frame := wire.Encode(v); len(frame) > wire.MaxFrame/8 {
				t.Errorf("a message has %d bytes", len(frame))
			}
			listed, last = listed+len(v.Heads), v.Last
			other.Step(c.now, Received{From: n.turn.Self.ID, Message: v})
		}
	}
	if listed < logs || !last || other.Synced() {
		t.Errorf("of %d logs %d are listed; the newcomer believes to be complete: %v", logs, listed, other.Synced())
	}
	c.connect()
	c.run(5 * time.Second)
	if have := len(other.Heads()); have < logs {
		t.Errorf("the newcomer has %d of %d logs", have, logs)
	}
}

func allBuckets() (all []byte) {
	for i := range crdt.Buckets {
		all = append(all, byte(i))
	}
	return all
}
