package gossip

import (
	"slices"
	"testing"
	"time"

	"starling.dev/starling/crdt"
)

func (s *stream) hasYielded() bool {
	select {
	case <-s.Yielded():
		return true
	default:
		return false
	}
}

func TestACloneIsRefusedAndYields(t *testing.T) {
	b, trust := &book{}, admit(1, 2)
	member, original := startStream(t, 1, b, trust, nil), startStream(t, 2, b, trust, nil)
	member.SetPeers([]crdt.MachineID{keyID(2)})
	member.waitUp(t, keyID(2), true)

	clone := startStream(t, 2, b, trust, nil)
	if err := clone.Send(keyID(1), []byte("of the clone")); err != nil {
		t.Fatal(err)
	}
	select {
	case <-clone.Yielded():
	case <-time.After(testDeadline):
		t.Fatal("the clone does not yield")
	}

	if err := original.Send(keyID(1), []byte("of the original")); err != nil {
		t.Fatal(err)
	}
	member.wait(t, "only the original's frame", func() bool { return slices.Equal(member.got[keyID(2)], []string{"of the original"}) })

	for _, s := range []*stream{member, original} {
		if seen := s.Clones(); len(seen) != 1 || seen[0].Machine != keyID(2) || s.hasYielded() {
			t.Errorf("%s has met %+v; it has yielded: %v", s.self, seen, s.hasYielded())
		}
	}
}

func TestOneOfTwoRefusedTwinsStays(t *testing.T) {
	b, trust := &book{}, admit(2)
	for _, atOnce := range []bool{false, true, false, true} {
		first, second := startStream(t, 2, b, trust, nil), startStream(t, 2, b, trust, nil)
		first.clones.refused, second.clones.refused = atOnce, atOnce

		first.askTwin(t.Context(), second.addr())
		second.askTwin(t.Context(), first.addr())
		if first.hasYielded() == second.hasYielded() {
			t.Errorf("refused at once: %v; both have yielded: %v", atOnce, first.hasYielded())
		}
	}
}

func TestAMembersWordAloneStopsNoMachine(t *testing.T) {
	b, trust := &book{}, admit(1, 2)
	member, accused := startStream(t, 1, b, trust, nil), startStream(t, 2, b, trust, nil)
	for _, address := range []string{member.addr(), accused.addr(), "no address"} {
		accused.askTwin(t.Context(), address)
	}

	if accused.hasYielded() {
		t.Error("it has yielded without a clone")
	}
}

func TestARestartIsNoClone(t *testing.T) {
	b, trust := &book{}, admit(1, 2)
	member := startStream(t, 1, b, trust, nil)

	// The machine loses its power: its connection stays open, and sends nothing more.
	power := &cut{}
	before := startStream(t, 2, b, trust, func(c *TransportConfig) { c.Filter = power.filter(keyID(2)) })
	before.SetPeers([]crdt.MachineID{keyID(1)})
	member.waitUp(t, keyID(2), true)
	power.set(map[crdt.MachineID]int{keyID(2): 1})

	after := startStream(t, 2, b, trust, nil)
	after.SetPeers([]crdt.MachineID{keyID(1)})
	after.waitUp(t, keyID(1), true)
	if after.hasYielded() || len(member.Clones()) > 0 {
		t.Errorf("the restarted machine counts as a clone: %+v", member.Clones())
	}
}
