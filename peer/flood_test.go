package peer

import (
	"crypto/ed25519"
	"slices"
	"testing"
	"time"

	"starling.dev/starling/crdt"
	"starling.dev/starling/peer/identity"
	"starling.dev/starling/peer/quorum"
	"starling.dev/starling/peer/wire"
)

// The authorisation log never shrinks, and each login downloads it.
func TestAMemberCannotFloodTheAuthorisationLog(t *testing.T) {
	c := newCluster(t, 4)
	c.run(30 * time.Second)
	for _, i := range []int{3, 4} {
		if err := c.demote(i); err != nil {
			t.Fatal(err)
		}
		c.run(10 * time.Second)
	}
	thief, log := c.cores[3].core, c.cores[0].core.AuthLog()
	before, heads := log.Len(), log.Heads()

	for i := range 500 {
		rec, err := identity.SignRecord(log.Cluster(), thief.cfg.Key, heads, uint64(i), identity.Rename{Machine: thief.Self().ID, Name: "x"})
		if err != nil {
			t.Fatal(err)
		}
		c.cores[i%3].core.receive(thief.Self().ID, wire.AuthRecords{Records: [][]byte{rec.Bytes()}})
	}
	c.run(time.Minute)

	if grown := c.cores[0].core.AuthLog().Len() - before; grown != 2*16 {
		t.Errorf("the log has grown by %d records, want 16 for each of the two managers", grown)
	}
	c.same("after the flood")

	c.remove(4, 4)
	c.run(10 * time.Second)
	if m, _ := c.cores[0].core.Trust().ByID(thief.Self().ID); !m.Removed {
		t.Error("the member can no longer leave")
	}
}

// withMember returns a cluster of the managers m1 and m2, and the member m3.
func withMember(t *testing.T) *cluster {
	c := newCluster(t, 3)
	c.run(30 * time.Second)
	if err := c.demote(3); err != nil {
		t.Fatal(err)
	}
	c.run(10 * time.Second)
	return c
}

func TestAMemberCannotKeepAManagerFromCatchingUp(t *testing.T) {
	c := withMember(t)
	behind, thief := c.cores[0].core, c.cores[2].core.Self().ID
	c.cutOff(1)
	c.write(2, pod(t, "missed", "  containers: {app: {image: localhost/hello:1}}"))
	c.run(time.Minute)

	claimed := crdt.Heads{}
	for actor := range c.cores[1].core.Heads() {
		claimed[actor] = crdt.Head{Seq: 1 << 40}
	}
	c.tamper = func(from *node, m wire.Message) wire.Message {
		if from.i == 3 {
			return wire.Push{} // as if a long answer were still arriving
		}
		return m
	}
	c.mend()
	behind.receive(thief, wire.Vector{Heads: claimed})
	for range 5 {
		behind.receive(thief, wire.Push{})
		c.run(2 * time.Second)
	}

	if len(behind.Objects("Pod")) == 0 {
		t.Error("m1 has not caught up with m2")
	}
}

func TestAMembersWordDoesNotEndTheWaitOfAStart(t *testing.T) {
	c := withMember(t)
	c.cutOff(1)
	c.restart(1)
	restarted := c.cores[0].core

	restarted.receive(c.cores[2].core.Self().ID, wire.Vector{Last: true})
	if !restarted.Synced() || restarted.SyncedWithMost() {
		t.Errorf("synced: %t; with most: %t", restarted.Synced(), restarted.SyncedWithMost())
	}
}

func TestOneMessageOfAMemberAddsFewStatements(t *testing.T) {
	c := withMember(t)
	manager, thief := c.cores[0], c.cores[2].core
	var m wire.CompactedLogs
	for nonce := range uint64(2000) {
		st := crdt.Compacted{PublicKey: thief.cfg.Key.Public().(ed25519.PublicKey), Nonce: nonce, Seqs: crdt.Seqs{{From: 1, To: 1}}}
		m.Statements = append(m.Statements, crdt.SignCompacted(st, crdt.Ed25519Signer(thief.cfg.Key)).Encode())
	}

	for message := 1; message <= 2; message++ { // a later message gets further, as an honest member's would
		before := len(manager.local)
		manager.core.receive(thief.Self().ID, m)
		c.turn(manager)
		if saved := len(manager.local) - before; saved != 256 {
			t.Errorf("message %d: %d statements are saved", message, saved)
		}
	}
}

// A peer that doubts one statement goes over all others of its segment again.
func TestAMemberAddsFewStatementsAboutOneSegment(t *testing.T) {
	c := withMember(t)
	manager, thief := c.cores[0], c.cores[2].core
	key := thief.cfg.Key.Public().(ed25519.PublicKey)
	send := func(first, last uint64, presumes ...crdt.Presumed) {
		var m wire.CompactedLogs
		for seq := first; seq <= last; seq++ {
			st := crdt.Compacted{PublicKey: key, Nonce: 1, Seqs: crdt.Seqs{{From: seq, To: seq}}, Presumes: presumes}
			m.Statements = append(m.Statements, crdt.SignCompacted(st, crdt.Ed25519Signer(thief.cfg.Key)).Encode())
		}
		manager.core.receive(thief.Self().ID, m)
		c.turn(manager)
	}
	awaited := crdt.Compacted{PublicKey: key, Nonce: 2, Seqs: crdt.Seqs{{From: 1, To: 1}}}

	send(1, 50)
	for seq := uint64(100); seq < 150; seq++ {
		send(seq, seq, crdt.Presumed{Segment: awaited.Segment(), Count: 1})
	}
	signed := crdt.SignCompacted(awaited, crdt.Ed25519Signer(thief.cfg.Key))
	manager.core.receive(thief.Self().ID, wire.CompactedLogs{Statements: [][]byte{signed.Encode()}})

	segment := crdt.Compacted{PublicKey: key, Nonce: 1, Seqs: awaited.Seqs}.Segment()
	known, _ := c.reply(manager, thief.Self().ID, wire.CompactedPull{Segments: []crdt.Segment{segment}}).(wire.CompactedLogs)
	if got := len(known.Statements); got != 4 {
		t.Errorf("%d statements are learned, want 2 of the first message and 2 that have waited", got)
	}
}

func isPullTo(e wire.Envelope, to crdt.MachineID) bool {
	_, isPull := e.Message.(wire.Pull)
	return isPull && e.To == to
}

func TestAMemberCannotHoldBackTheLogOfAnother(t *testing.T) {
	c := newCluster(t, 4)
	c.run(30 * time.Second)
	for _, i := range []int{3, 4} {
		if err := c.demote(i); err != nil {
			t.Fatal(err)
		}
		c.run(10 * time.Second)
	}
	manager, thief, honest := c.cores[0], c.cores[2].core.Self().ID, c.cores[3].core

	logs := 0
	for actor, head := range manager.core.Heads() {
		if birth, _ := manager.core.Birth(actor); crdt.MachineIDOf(birth.PublicKey) != honest.Self().ID {
			continue
		}
		logs++
		c.reply(manager, thief, wire.Vector{Heads: crdt.Heads{actor: {Seq: 1 << 40}}})

		before := len(manager.core.turn.Out.Send)
		manager.core.receive(honest.Self().ID, wire.Vector{Heads: crdt.Heads{actor: {Seq: head.Seq + 1}}})
		isPull := func(e wire.Envelope) bool { return isPullTo(e, honest.Self().ID) }
		if !slices.ContainsFunc(manager.core.turn.Out.Send[before:], isPull) {
			t.Error("the manager waits for the thief, and does not ask the log's author")
		}

		c.reply(manager, thief, wire.Push{Last: true})
		before = len(manager.core.turn.Out.Send)
		manager.core.receive(thief, wire.Vector{Heads: crdt.Heads{actor: {Seq: 1 << 40}}})
		if slices.ContainsFunc(manager.core.turn.Out.Send[before:], func(e wire.Envelope) bool { return isPullTo(e, thief) }) {
			t.Error("the thief has replaced the pull from the log's author")
		}
		break
	}
	if logs == 0 {
		t.Fatal("the honest member has no log")
	}
}

// The demoted voter claims to have accepted a set in which it keeps its seat. Its answers arrive before those of the managers.
func TestADemotedVoterCannotKeepItsSeat(t *testing.T) {
	c := newCluster(t, 3)
	c.run(30 * time.Second)
	thief := c.cores[2].core.Self().ID
	c.tamper = func(from *node, m wire.Message) wire.Message {
		p, ok := m.(wire.Propose)
		if ok && from.i != 3 && p.Key == "voters" && p.Request.Phase == quorum.Prepare {
			accepted := p.Request.Ballot
			accepted.Counter--
			value := wire.AppendBytes(wire.AppendBytes(nil, from.core.Voters().Next().Encode()), nil)
			reply := quorum.Reply{Phase: quorum.Prepare, Ballot: p.Request.Ballot, OK: true, Accepted: accepted, Value: value}
			from.core.Step(c.now, Received{From: thief, Message: wire.Answered{Key: p.Key, Reply: reply}})
		}
		return m
	}

	before, _ := c.voters(1)
	if err := c.demote(3); err != nil {
		t.Fatal(err)
	}
	c.run(time.Minute)
	if epoch, names := c.voters(1); len(names) != 2 || epoch != before+1 {
		t.Errorf("after %d new sets the voters are %v", epoch-before, names)
	}
}
