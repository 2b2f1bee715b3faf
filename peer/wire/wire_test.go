package wire

import (
	"bytes"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"starling.dev/starling/crdt"
	"starling.dev/starling/peer/quorum"
)

func samples() []Message {
	heads := crdt.Heads{{1}: {Seq: 7, Hash: crdt.ID{2}}, {3}: {Seq: 1 << 40}}
	return []Message{
		Push{Batches: [][]byte{{1, 2, 3}, {}}, Fresh: true}, Push{Last: true}, Digest{Heads: crdt.ID{1}, Auth: crdt.ID{2}},
		Vector{Heads: heads, Last: true, Want: []byte{1, 9}}, Sums{Heads: &crdt.Sums{{3}}}, Ack{Heads: heads}, Have{Heads: heads}, Prune{Actor: crdt.ActorID{6}},
		Graft{Ranges: []crdt.Range{{Actor: crdt.ActorID{1}, From: 1, To: 9}}}, Pull{Ranges: []crdt.Range{{Actor: crdt.ActorID{2}, From: 3, To: 4}}},
		AuthOffer{Known: []crdt.ID{{9}}, Reply: true}, AuthRecords{Records: [][]byte{{4}}},
		CompactedOffer{Sets: map[crdt.Segment]Standing{{N: 1}: {Stated: crdt.ID{2}, Settled: true}}, Want: []byte{3}},
		CompactedLogs{Statements: [][]byte{{4}}}, CompactedPull{Segments: []crdt.Segment{{N: 5}}},
		Candidate{Ask: true, Set: crdt.ID{1}, Token: 5, Signature: []byte{6}}, CopyAsk{Set: crdt.ID{3}},
		Propose{Key: "lease/1", Request: quorum.Request{Phase: quorum.Accept, Ballot: quorum.Ballot{Epoch: 1, Counter: 2}, Value: []byte{3}}},
		Answered{Key: "lease/1", Reply: quorum.Reply{Phase: quorum.Prepare, OK: true, Value: []byte{4}}},
		Copy{Set: crdt.ID{3}, Registers: []Register{{Key: "voters", Acceptor: quorum.Acceptor{Value: []byte{5}}}}},
		Ask{Machine: crdt.MachineID{1}, Nonce: 7}, Vote{Machine: crdt.MachineID{1}, Nonce: 7, Silent: true},
	}
}

// Peers of version 0.1.0 send and expect these frames. Add samples, but never change the file.
func TestReleasedMessagesKeepTheirEncoding(t *testing.T) {
	var frames []string
	for _, m := range samples() {
		frames = append(frames, fmt.Sprintf("%x", Encode(m)))
	}
	released, err := os.ReadFile("testdata/v0.1.0/frames.hex")
	if err != nil {
		t.Fatal(err)
	}
	for i, want := range strings.Fields(string(released)) {
		if _, err := Decode(Encode(samples()[i])); err != nil || frames[i] != want {
			t.Errorf("%T is encoded as %s, want %s (%v)", samples()[i], frames[i], want, err)
		}
	}
}

// A hostile frame never causes a panic, and a decoded message survives another round of encoding.
func FuzzDecode(f *testing.F) {
	for _, m := range samples() {
		f.Add(Encode(m))
	}
	f.Fuzz(func(t *testing.T, frame []byte) {
		m, err := Decode(frame)
		if err != nil {
			return
		}
		once := Encode(m)
		again, err := Decode(once)
		if err != nil {
			t.Fatalf("%T was read from %x, but not from its own encoding %x: %v", m, frame, once, err)
		}
		if twice := Encode(again); !bytes.Equal(once, twice) {
			t.Fatalf("%T is encoded as %x, then as %x", m, once, twice)
		}
	})
}

func TestVotingMessages(t *testing.T) {
	b := quorum.Ballot{Epoch: 3, Counter: 4, Machine: crdt.MachineID{5}, Nonce: 6}
	acceptor := quorum.Acceptor{Promised: b, Accepted: b, Value: []byte("v")}
	for _, m := range []Message{
		CopyAsk{crdt.ID{3}}, Candidate{Ask: true, Set: crdt.ID{3}}, Candidate{Token: 9, Signature: []byte("s")},
		Propose{"k", quorum.Request{Phase: quorum.Accept, Ballot: b, Value: []byte("v")}},
		Answered{"k", quorum.Reply{Phase: quorum.Prepare, Ballot: b, OK: true, Promised: b, Accepted: b, Value: []byte("w")}, []byte("s")},
		Copy{Set: crdt.ID{3}, Registers: []Register{{"k", acceptor}, {"l", quorum.Acceptor{Promised: b}}}},
		Ask{1, crdt.MachineID{2}, 3}, Vote{1, crdt.MachineID{2}, true, 3},
	} {
		frame := Encode(m)
		got, err := Decode(frame)
		if err != nil || !slices.Equal(Encode(got), frame) {
			t.Errorf("%T: %+v became %+v (%v)", m, m, got, err)
		}
		for n := range frame {
			if _, err := Decode(frame[:n]); err == nil && n > 2 {
				t.Errorf("%T: the first %d of %d bytes are taken for the whole", m, n, len(frame))
			}
		}
	}
}

// A voter's disk can store every register that a message names. Otherwise one message would make
// its commits fail.
func TestKeysOfRegistersFitTheDisk(t *testing.T) {
	for _, key := range []string{strings.Repeat("k", 1025), "lease/\x00"} {
		for _, m := range []Message{Propose{Key: key}, Answered{Key: key}, Copy{Registers: []Register{{Key: key}}}} {
			if _, err := Decode(Encode(m)); err == nil {
				t.Errorf("a %T for the register %.10q is accepted", m, key)
			}
		}
	}
}
