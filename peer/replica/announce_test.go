package replica

import (
	"slices"
	"testing"
	"time"

	"starling.dev/starling/crdt"
	"starling.dev/starling/peer/turn"
	"starling.dev/starling/peer/wire"
)

func TestALateBurstIsAnnouncedPromptlyOnlyToNeighboursAndItsAuthor(t *testing.T) {
	const machines, self, author, entries = 20, 2, 10, 20
	at := turn.New(turn.Machine{ID: crdt.MachineID{self}}, nil, 1, time.Unix(1e9, 0))
	for id := byte(1); id <= machines; id++ {
		if id != self {
			at.Members.Connect(crdt.MachineID{id}, true, at.Now)
		}
	}

	var a announcer
	for seq := range uint64(entries) {
		for i := range at.Members.Connected() {
			a.add(at, i, crdt.MachineID{author}, bundle{actor: crdt.ActorID{1}, head: crdt.Head{Seq: seq + 1}}, true)
		}
		a.flush(at)
		at.Now = at.Now.Add(20 * time.Millisecond)
	}
	at.Now = a.nextWake()
	a.flush(at)

	heard := map[byte][]uint64{}
	for _, e := range at.Out.Send {
		heard[e.To[0]] = append(heard[e.To[0]], e.Message.(wire.Have).Heads[crdt.ActorID{1}].Seq)
	}
	prompt := map[byte]bool{19: true, 20: true, 1: true, 3: true, 4: true, 5: true, author: true}
	for _, link := range at.Members.Connected() {
		got, want := heard[link[0]], 2 // the first entry at once, and the others together
		if prompt[link[0]] {
			want = entries
		}
		if len(got) != want || got[0] != 1 || got[want-1] != entries {
			t.Errorf("machine %d heard of the entries %v, want %d messages", link[0], got, want)
		}
	}
}

func TestOnlyASecondPushPrunesALink(t *testing.T) {
	s := newSpread(t, spreadConfig{peers: 2, view: 2, latency: lan, noPeriodicSync: true})
	s.write(0)
	author, receiver := s.peers[0], s.peers[1].core
	author.core.Write(crdt.Change{
		Object: crdt.Ref{Kind: "Pod", Namespace: "default", Name: "next"}, Author: "user:alice", Ops: []crdt.Op{{Kind: crdt.OpCreate}},
	}, func(crdt.Ref) {})
	s.turn(0)

	batch := author.log[1]
	for i, how := range []string{"pulled", "pushed", "pushed again"} {
		from := crdt.MachineID{byte(i + 1)}
		receiver.Receive(from, wire.Push{Batches: [][]byte{batch.Encode()}, Fresh: how != "pulled"}, func(crdt.Ref) {})
		if pruned := receiver.spread.trees.own[batch.Actor].lazy[from]; pruned != (how == "pushed again") {
			t.Errorf("%s: the link is pruned: %v", how, pruned)
		}
	}
}

func TestAPullWithoutAnAnnouncementGraftsItsLink(t *testing.T) {
	s := newSpread(t, spreadConfig{peers: 2, view: 2, latency: lan, noPeriodicSync: true})
	s.write(0)
	author, receiver := s.peers[0], s.peers[1].core
	author.core.Write(crdt.Change{
		Object: crdt.Ref{Kind: "Pod", Namespace: "default", Name: "next"}, Author: "user:alice", Ops: []crdt.Op{{Kind: crdt.OpCreate}},
	}, func(crdt.Ref) {})
	s.turn(0)

	batch, from := author.log[1], crdt.MachineID{1}
	receiver.spread.setLazy(batch.Actor, from)
	receiver.Receive(from, wire.Push{Batches: [][]byte{batch.Encode()}}, func(crdt.Ref) {})
	if !slices.ContainsFunc(receiver.turn.Out.Send, func(e wire.Envelope) bool {
		_, grafts := e.Message.(wire.Graft)
		return grafts && e.To == from
	}) {
		t.Errorf("it sends %v", receiver.turn.Out.Send)
	}
}

func TestPunctualEntriesEndTheWideAnnouncements(t *testing.T) {
	s := newSpread(t, spreadConfig{peers: 2, view: 2, latency: lan, noPeriodicSync: true})
	s.write(0)
	receiver := s.peers[1].core

	for round := range 2 {
		receiver.spread.trees.observe(s.follow, receiver.turn.Now, time.Second)
		for i := range calmAfter {
			if !receiver.spread.trees.isLate() {
				t.Fatalf("round %d: a late entry is forgotten after %d punctual ones", round, i)
			}
			s.write(1 + round*calmAfter + i)
		}
		if receiver.spread.trees.isLate() {
			t.Fatalf("round %d: entries still count as late", round)
		}
	}
}
