package peer

import (
	"bytes"
	"fmt"
	"slices"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer/engine"
	"starling.dev/starling/peer/replica"
	"starling.dev/starling/peer/wire"
	"starling.dev/starling/sched"
)

// hashAt, stored and compact simulate the node's disk.
func (n *node) hashAt(actor crdt.ActorID, seq uint64) (crdt.ID, bool) {
	for _, b := range n.batch {
		if b.Actor == actor && b.First <= seq && seq <= b.Last() {
			return b.Hashes()[seq-b.First], true
		}
	}
	return crdt.ID{}, false
}

func (n *node) stored(r crdt.Range, maxBytes int) (raws [][]byte, _ error) {
	n.reads++
	size := 0
	for _, b := range n.batch {
		if b.Actor == r.Actor && b.Last() >= r.From && b.First <= r.To && size < maxBytes {
			raws = append(raws, b.Encode())
			size += len(raws[len(raws)-1])
		}
	}
	return raws, nil
}

func (n *node) compact(batches []crdt.Batch) {
	for _, b := range batches {
		i := slices.IndexFunc(n.batch, func(o crdt.Batch) bool { return o.Actor == b.Actor && o.First == b.First })
		n.batch = slices.DeleteFunc(n.batch, func(o crdt.Batch) bool { return o.Actor == b.Actor && o.First >= b.First && o.Last() <= b.Last() })
		n.batch = slices.Insert(n.batch, i, b)
	}
}

func (n *node) size() (bytes, stubs int) {
	for _, b := range n.batch {
		bytes += len(b.Encode())
		for _, c := range b.Changes {
			if crdt.IsStub(c) {
				stubs++
			}
		}
	}
	return bytes, stubs
}

var web = api.Key{Kind: "Pod", Namespace: "default", Name: "web"}

// edited edits a pod the given number of times, each time with another argument.
func edited(t testing.TB, c *cluster, times int) {
	for i := range times {
		c.write(1, Edit{Kind: EditApply, Key: web, Fields: api.Fields{
			"spec.containers.app.image": api.Str("one"), "spec.containers.app.args": fmt.Sprintf(`["%d"]`, i),
		}})
	}
}

// same fails the test unless the machines have the same log and the same state.
func same(t *testing.T, nodes ...*node) {
	t.Helper()
	for _, n := range nodes[1:] {
		if n.core.Digest() != nodes[0].core.Digest() || n.core.StateHash() != nodes[0].core.StateHash() {
			t.Errorf("%s and %s hold %v and %v, and their states are %v and %v", n.core.turn.Self.Name, nodes[0].core.turn.Self.Name,
				n.core.Digest(), nodes[0].core.Digest(), n.core.StateHash(), nodes[0].core.StateHash())
		}
	}
}

// Superseded results disappear from every disk, and newcomers receive stubs. The objects and their
// history stay the same, also after a restart.
func TestCompaction(t *testing.T) {
	c := newCluster(t, 3)
	c.cutOff(3)
	edited(t, c, 12)
	before, _ := c.cores[0].size()
	c.retention = replica.Retention{Budget: 1, Keep: time.Second, Every: 2 * time.Second}
	c.restart(1)
	c.restart(2)
	c.run(time.Second)
	state := c.cores[0].core.StateHash()
	c.run(6 * time.Second)
	after, stubs := c.cores[0].size()
	if _, there := c.cores[1].size(); stubs == 0 || there != stubs {
		t.Fatalf("%d entries are stubs where they were written, and %d at another machine", stubs, there)
	}
	t.Logf("%d bytes became %d; %d stubs", before, after, stubs)
	if c.cores[0].core.StateHash() != state {
		t.Error("compaction altered an object")
	}
	same(t, c.cores[0], c.cores[1])
	c.mend()
	c.run(10 * time.Second)
	if _, got := c.cores[2].size(); got < stubs {
		t.Errorf("a newcomer got %d stubs of %d", got, stubs)
	}
	same(t, c.cores[0], c.cores[1], c.cores[2])
	if seen, _ := c.cores[2].core.See(web); seen.Folded == nil || seen.Folded.Number() != 12 {
		t.Errorf("a newcomer sees %+v, want revision 12", seen.Object)
	}
	for i := range c.cores {
		c.restart(i + 1)
	}
	c.run(10 * time.Second)
	same(t, c.cores[0], c.cores[1], c.cores[2])
}

// A pass over the log that found nothing to compact is not repeated until something is written.
func TestCompactionThatFindsNothing(t *testing.T) {
	c := newCluster(t, 2)
	c.retention = replica.Retention{Budget: 1, Keep: time.Second, Every: 2 * time.Second}
	c.restart(1)
	n := c.cores[0]
	edited(t, c, 3)
	c.run(20 * time.Second)
	before := n.reads
	c.run(20 * time.Second)
	if before == 0 || n.reads != before {
		t.Errorf("the log was read %d times before all was at rest, and %d times after", before, n.reads-before)
	}
	edited(t, c, 1)
	c.run(20 * time.Second)
	if n.reads == before {
		t.Error("the log was not read again though more was written")
	}
}

// A batch without some of its content is refused until the machine that wrote it has stated that
// the content is compacted.
func TestStrippedBatchIsRefused(t *testing.T) {
	c := newCluster(t, 2)
	c.cutOff(2)
	edited(t, c, 1)
	from, to := c.cores[0], c.cores[1]
	own := ownLog(from.core)
	had := to.core.Heads()[own]
	for _, b := range from.batch {
		if b.Actor == own && b.First > had.Seq {
			b.Changes = slices.Clone(b.Changes)
			b.Changes[0] = crdt.StubOf(crdt.ChangeID(own, b.Changes[0]))
			to.core.Step(c.now, Received{From: from.core.turn.Self.ID, Message: wire.Push{Batches: [][]byte{b.Encode()}}})
		}
	}
	r := to.core.Ready()
	to.core.Advance()
	asked := slices.ContainsFunc(r.Send, func(e wire.Envelope) bool { _, ok := e.Message.(wire.CompactedPull); return ok })
	if to.core.Heads()[own] != had || !asked {
		t.Errorf("the log went from %v to %v, and the peer asked why content is missing: %v", had, to.core.Heads()[own], asked)
	}
	c.mend()
	c.run(5 * time.Second)
	if _, stubs := to.size(); stubs > 0 {
		t.Errorf("%d stubs were taken", stubs)
	}
	same(t, from, to)
}

// stated returns the node's statement that entries of its own log are compacted, true or not.
func (n *node) stated(seqs crdt.Seqs) wire.CompactedLogs {
	birth, _ := n.core.Birth(ownLog(n.core))
	st := crdt.SignCompacted(crdt.Compacted{PublicKey: birth.PublicKey, Nonce: birth.Nonce, Seqs: seqs}, crdt.Ed25519Signer(n.key))
	return wire.CompactedLogs{Statements: [][]byte{st.Encode()}}
}

// A machine covers a result that is in effect. As long as all peers that hold it keep it in effect,
// they agree. Once one peer ignores it, all of them do.
func TestStatementAgainstAWinner(t *testing.T) {
	c := newCluster(t, 3)
	c.cutOff(3)
	for i := range 3 { // on the liar, so that some of its results are superseded, and the statement travels with their stubs
		c.write(1, Edit{Kind: EditApply, Key: web, Fields: api.Fields{
			"spec.containers.app.image": api.Str("one"), "spec.containers.app.args": api.List(fmt.Sprint(i)),
			api.Child("spec.require", sched.LabelHostname): api.Str("m1"),
		}})
	}
	liar := c.cores[0]
	head := liar.core.Heads()[ownLog(liar.core)].Seq
	state := c.cores[1].core.StateHash()
	c.cores[1].core.Step(c.now, Received{From: liar.core.turn.Self.ID, Message: liar.stated(crdt.Seqs{{From: 2, To: head}})})
	c.run(5 * time.Second)
	if c.cores[1].core.StateHash() != state {
		t.Error("a winner was dropped by the word of its machine, while all that hold it agree")
	}
	same(t, c.cores[0], c.cores[1])
	core := c.cores[1].core
	c.mend()
	c.run(45 * time.Second)
	if c.cores[1].core == core {
		t.Error("the log was not folded again")
	}
	same(t, c.cores[0], c.cores[1], c.cores[2])
}

// superseded reports whether a change of the core's own log has no effect any more.
func superseded(c *Core, ch wire.Change) bool {
	ch.At.Machine = c.turn.Self.ID
	return c.replica.State().Superseded(ch.Change, ch.ID)
}

// pending returns the number of covered entries that are still in effect.
func pending(c *Core, actor crdt.ActorID) (n int) {
	for seq := uint64(1); seq <= c.Heads()[actor].Seq; seq++ {
		if c.Stated(actor, seq) && !c.Covers(actor, seq) {
			n++
		}
	}
	return n
}

// A covered result stays in effect until the result that supersedes it arrives. The log is not
// folded again.
func TestStatementBeforeWhatSupersedes(t *testing.T) {
	c := newCluster(t, 2)
	edited(t, c, 1)
	for i := 0; c.status(1, "web").String("status.machine") != "m1"; i++ {
		if i > 20 {
			t.Fatal("the pod never came to the first machine")
		}
		c.write(1, Edit{Kind: EditDelete, Key: web})
		edited(t, c, 1)
	}
	late := c.cores[1]
	core, had := late.core, late.core.Heads()[ownLog(c.cores[0].core)].Seq
	c.cutOff(2)
	edited(t, c, 3)
	first := c.cores[0]
	all := map[uint64]bool{}
	var seqs crdt.Seqs
	for _, b := range first.batch {
		for _, ch := range wire.DecodeChanges(b) {
			if b.Actor == ownLog(first.core) && ch.Readable && superseded(first.core, ch) && !all[ch.At.Seq] {
				all[ch.At.Seq] = true
				seqs = seqs.With(ch.At.Seq, ch.At.Seq)
			}
		}
	}
	if len(seqs.Within(1, had)) == 0 {
		t.Fatal("nothing that the other machine holds was superseded")
	}
	c.run(10 * time.Second)
	state := core.StateHash()
	core.Step(c.now, Received{From: first.core.turn.Self.ID, Message: first.stated(seqs)})
	c.run(7 * time.Second)
	if left := pending(core, ownLog(first.core)); core.StateHash() != state || left == 0 {
		t.Errorf("a result that won here does not count any more; the state is the same: %v, and %v are pending", core.StateHash() == state, left)
	}
	c.mend()
	c.run(15 * time.Second)
	if late.core != core {
		t.Error("the log was folded again")
	}
	if left := pending(core, ownLog(first.core)); left > 0 {
		t.Errorf("%v still count", left)
	}
	same(t, first, late)
}

// A start ignores a checkpoint that is older than the last compaction.
func TestCheckpointBeforeCompaction(t *testing.T) {
	c := newCluster(t, 1)
	edited(t, c, 4)
	c.retention = replica.Retention{Budget: 1, Keep: time.Second, Every: 2 * time.Second}
	c.restart(1)
	var before, after bytes.Buffer
	if err := c.cores[0].core.Checkpoint().Write(&before); err != nil {
		t.Fatal(err)
	}
	c.run(5 * time.Second)
	if _, stubs := c.cores[0].size(); stubs == 0 {
		t.Fatal("nothing was compacted")
	}
	live := c.cores[0].core
	if live.CheckpointDue() || !live.CheckpointUseful() {
		t.Errorf("a checkpoint is due %v at once, or of no use %v", live.CheckpointDue(), live.CheckpointUseful())
	}
	c.now = c.now.Add(2 * time.Hour)
	live.Step(c.now, Tick{})
	if !live.CheckpointDue() {
		t.Error("no checkpoint is due long after compaction")
	}
	if err := live.Checkpoint().Write(&after); err != nil {
		t.Fatal(err)
	}
	for i, file := range [][]byte{before.Bytes(), after.Bytes()} {
		core := startFrom(t, c, file, nil)
		if core.Resumed() != (i == 1) || core.StateHash() != live.StateHash() {
			t.Errorf("checkpoint %d: resumed %v", i, core.Resumed())
		}
	}
}

// The sweep checks an entry that the disk has lost again later, not in a busy loop.
func TestSweepPassesOverWhatIsMissing(t *testing.T) {
	c := newCluster(t, 1)
	edited(t, c, 3)
	n := c.cores[0]
	actor := ownLog(n.core)
	gap := slices.IndexFunc(n.batch, func(b crdt.Batch) bool { return b.Actor == actor && b.First > 2 })
	lost := n.batch[gap]
	n.batch = slices.Delete(n.batch, gap, gap+1)
	n.core.Step(c.now, Received{From: n.core.turn.Self.ID, Message: n.stated(crdt.Seqs{{From: lost.First, To: lost.Last() + 2}})})
	for range 10 {
		c.turn(n)
		n.core.Step(c.now.Add(50*time.Millisecond), Tick{})
		c.now = c.now.Add(50 * time.Millisecond)
	}
	before := n.reads
	for range 10 {
		c.now = c.now.Add(50 * time.Millisecond)
		n.core.Step(c.now, Tick{})
		c.turn(n)
	}
	if n.reads != before {
		t.Errorf("the sweep reads the log %d times in half a second", n.reads-before)
	}
}

// crash ends the container of a pod the given number of times, each time once it runs.
func crash(t testing.TB, c *cluster, key api.Key, times int) {
	t.Helper()
	n := c.cores[0]
	for i := 0; i < times; {
		seen, _ := n.core.See(key)
		if r := seen.Object.Results["container"]; r.Phase == lifecycle.PhaseDone {
			i++
			c.now = c.now.Add(time.Second)
			n.core.Step(c.now, engine.Lost{Key: key, ID: seen.Object.ID, Step: "container", At: c.now, Code: api.StepFailed, Message: "it exited with 1"})
		}
		if c.turn(n) {
			continue
		}
		if n.wake.After(c.now) {
			c.now = n.wake
		}
		n.core.Step(c.now, Tick{})
	}
}

// BenchmarkCompaction measures the log of a pod that was restarted 1,000 times.
func BenchmarkCompaction(b *testing.B) {
	for b.Loop() {
		c := newCluster(b, 1)
		edited(b, c, 1)
		empty, _ := c.cores[0].size()
		crash(b, c, web, 1000)
		before, _ := c.cores[0].size()
		batches := len(c.cores[0].batch)
		c.retention = replica.Retention{Budget: 1, Keep: time.Second, Every: time.Second}
		c.restart(1)
		c.run(20 * time.Second)
		after, stubs := c.cores[0].size()
		b.ReportMetric(float64(empty), "B-at-first")
		b.ReportMetric(float64(before), "B-before")
		b.ReportMetric(float64(after), "B-after")
		b.ReportMetric(float64(stubs), "stubs")
		b.ReportMetric(float64(batches), "batches-before")
		b.ReportMetric(float64(len(c.cores[0].batch)), "batches-after")
	}
}

// An older program ignores a covered change that it can't fold, without folding its log again.
func TestCoveredChangeOfANewerProgram(t *testing.T) {
	later := crdt.Change{Object: crdt.Ref{Kind: "Machine", Name: "m1"}, Author: "loop:new", Level: replica.Level() + 1, Ops: []crdt.Op{{Kind: crdt.OpCreate}}}
	for what, raw := range map[string][]byte{"of the next level": later.Encode(), "in another format": {99, 1, 2}} {
		c := newCluster(t, 2)
		c.run(5 * time.Second)
		newer, older := c.cores[0], c.cores[1].core
		birth, sign := crdt.Birth{PublicKey: newer.core.cfg.PublicKey, Nonce: 1}, newer.core.cfg.Sign
		b := crdt.SignBatch(crdt.Batch{Actor: birth.ActorID(), First: 1, Birth: &birth, Changes: [][]byte{raw}}, sign)
		st := crdt.SignCompacted(crdt.Compacted{PublicKey: birth.PublicKey, Nonce: 1, Seqs: crdt.Seqs{{From: 1, To: 1}}}, sign)
		for _, m := range []wire.Message{wire.Push{Batches: [][]byte{b.Encode()}}, wire.CompactedLogs{Statements: [][]byte{st.Encode()}}} {
			older.Step(c.now, Received{From: newer.core.Self().ID, Message: m})
			newer.core.Step(c.now, Received{From: older.Self().ID, Message: m})
			c.run(5 * time.Second)
		}
		c.restart(1) // it ignores the change from now on
		c.run(time.Minute)
		if c.cores[1].core != older {
			t.Errorf("the log was folded again for a change %s", what)
		}
		same(t, c.cores...)
	}
}
