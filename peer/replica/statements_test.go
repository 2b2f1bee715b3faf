package replica

import (
	"crypto/ed25519"
	"testing"

	"starling.dev/starling/crdt"
)

// A statement waits for those that it presumes, across messages. Two that presume each other are
// accepted together.
func TestStatementsAreTakenTogether(t *testing.T) {
	k := newSpread(t, spreadConfig{peers: 1}).peers[0].core.compaction
	birth := func(i int) crdt.Birth {
		return crdt.Birth{PublicKey: testKey("m0").Public().(ed25519.PublicKey), Nonce: uint64(i)}
	}
	of := func(i int, to uint64, presumes ...crdt.Presumed) crdt.Compacted {
		b := birth(i)
		return crdt.SignCompacted(crdt.Compacted{PublicKey: b.PublicKey, Nonce: b.Nonce, Seqs: crdt.Seqs{{From: 1, To: to}}, Presumes: presumes}, crdt.Ed25519Signer(testKey("m0")))
	}
	log := func(i int) crdt.Segment { b := birth(i); return crdt.SegmentOf(b.ActorID(), 1) }
	covered := func(i int) (n uint64) {
		if l := k.segments[log(i)]; l != nil {
			n = l.covered.Len()
		}
		return n
	}
	for _, step := range []struct {
		said []crdt.Compacted
		took int
		held int
	}{
		{[]crdt.Compacted{of(1, 2, crdt.Presumed{Segment: log(2), Count: 1})}, 0, 1},
		{[]crdt.Compacted{of(1, 2, crdt.Presumed{Segment: log(2), Count: 1})}, 0, 1},
		{[]crdt.Compacted{of(2, 1)}, 2, 0},
		{[]crdt.Compacted{of(1, 4, crdt.Presumed{Segment: log(2), Count: 3})}, 0, 1},
		{[]crdt.Compacted{of(2, 3, crdt.Presumed{Segment: log(1), Count: 4})}, 2, 0},
		{[]crdt.Compacted{of(2, 3, crdt.Presumed{Segment: log(1), Count: 4})}, 0, 0},
	} {
		one, two := covered(1), covered(2)
		k.take(step.said)
		if took := boolInt(covered(1) > one) + boolInt(covered(2) > two); took != step.took || len(k.held) != step.held {
			t.Errorf("of %+v %d are taken and %d wait, want %d and %d", step.said, took, len(k.held), step.took, step.held)
		}
	}
}

// People's edits lie between the results that they cause, so compacted entries have gaps. No
// statement outgrows its segment, however many entries there are, and the peer can load all of
// them.
func TestStatementsStaySmall(t *testing.T) {
	r := newSpread(t, spreadConfig{peers: 1}).peers[0].core
	r.Write(crdt.Change{Object: crdt.Ref{Kind: "Machine", Name: "m0"}, Author: "user:alice", Ops: []crdt.Op{{Kind: crdt.OpCreate}}}, func(crdt.Ref) {})
	r.Finish()
	found := map[crdt.Segment]crdt.Seqs{}
	const entries = 1 << 18
	for seq := uint64(1); seq <= entries; seq += 2 {
		pushTo(found, crdt.SegmentOf(r.journal.actor, seq), seq)
	}
	r.compaction.state(&pass{found: found})
	local := map[string][]byte{}
	for _, w := range r.turn.Out.Commit.Local {
		if local[w.Key] = w.Value; len(w.Value) > 3*crdt.SegmentLen {
			t.Errorf("%s has %d bytes", w.Key, len(w.Value))
		}
	}
	again := newCompaction(r)
	if err := again.load(local); err != nil {
		t.Fatal(err)
	}
	covered := uint64(0)
	for _, l := range again.segments {
		covered += l.covered.Len()
	}
	if covered != entries/2 {
		t.Errorf("after a start %d entries are covered, want %d", covered, entries/2)
	}
}

// Each statement presumes the next one, and the last presumes an unknown one. A pass over all statements for each link of the
// chain would outlast any test.
func TestALongChainOfStatementsWaitsForItsEnd(t *testing.T) {
	k := newSpread(t, spreadConfig{peers: 1}).peers[0].core.compaction
	key, chain := testKey("m0").Public().(ed25519.PublicKey), make([]crdt.Compacted, 30_000)
	for i := range chain {
		chain[i] = crdt.Compacted{PublicKey: key, Nonce: uint64(i), Seqs: crdt.Seqs{{From: 1, To: 1}}}
		if i > 0 {
			chain[i-1].Presumes = []crdt.Presumed{{Segment: chain[i].Segment(), Count: 1}}
		}
	}

	if k.take(chain[:len(chain)-1]); len(k.segments) != 0 || len(k.held) != maxHeld {
		t.Errorf("without the last one, %d statements are learned and %d wait", len(k.segments), len(k.held))
	}
	if k.take(chain); len(k.segments) != len(chain) || len(k.held) != 0 {
		t.Errorf("with it, %d are learned and %d wait", len(k.segments), len(k.held))
	}
}
