package gossip

import (
	"sync"
	"testing"
	"time"

	"starling.dev/starling/crdt"
	"starling.dev/starling/internal/syncs"
)

func TestUnwantedConnectionIsClosedAlthoughItCarriesData(t *testing.T) {
	b, trust := &book{}, admit(1, 2)
	short := fastStreams()
	short.Idle, short.Linger = time.Hour, 50*time.Millisecond
	s1 := startStream(t, 1, b, trust, func(c *TransportConfig) { c.Timing = short })
	s2 := startStream(t, 2, b, trust, nil)
	s1.SetPeers([]crdt.MachineID{keyID(2)})
	s2.waitUp(t, keyID(1), true)
	if err := s2.Send(keyID(1), []byte("once")); err != nil {
		t.Fatal(err)
	}
	s1.wait(t, "the frame", func() bool { return len(s1.got[keyID(2)]) == 1 })
	if s1.Heard(keyID(2)) == 0 || !s1.Wanted(keyID(2)) || s2.Wanted(keyID(1)) {
		t.Errorf("heard %d frames; wanted: %v and %v", s1.Heard(keyID(2)), s1.Wanted(keyID(2)), s2.Wanted(keyID(1)))
	}

	s1.SetPeers(nil)
	s1.waitUp(t, keyID(2), false)
}

// A machine that sends to another one all the time, as to a voter, soon keeps its connection.
func TestConnectionThatIsNeededAgainLingersLonger(t *testing.T) {
	b, trust := &book{}, admit(1, 2)
	short := fastStreams()
	short.Idle, short.Linger = time.Hour, 10*time.Millisecond
	s1 := startStream(t, 1, b, trust, func(c *TransportConfig) { c.Timing = short })
	s2 := startStream(t, 2, b, trust, nil)
	var doublings []int
	for round := range 3 {
		if err := s1.Send(keyID(2), []byte("vote")); err != nil {
			t.Fatal(err)
		}
		s2.wait(t, "the frame", func() bool { return len(s2.got[keyID(1)]) > round })
		for len(s1.Connected()) > 0 && syncs.After(t.Context(), time.Millisecond) {
		}
		syncs.After(t.Context(), short.Linger) // a frame right after the end would count as a leftover

		s1.Transport.mu.Lock()
		doublings = append(doublings, s1.Transport.peers[keyID(2)].returns)
		s1.Transport.mu.Unlock()
	}

	// On a busy computer, a connection may end before its frame has left. That round then takes two.
	if doublings[1] <= doublings[0] || doublings[2] <= doublings[1] {
		t.Errorf("after each round, the linger had doubled %v times", doublings)
	}
}

func TestDoubtsReachNeighboursAndFollowFailedDials(t *testing.T) {
	b, trust := &book{}, admit(1, 2, 3)
	doubted, lost := make(chan crdt.MachineID, 16), make(chan crdt.MachineID, 1)
	s1 := startStream(t, 1, b, trust, nil)
	s2 := startStream(t, 2, b, trust, func(c *TransportConfig) {
		c.OnDoubt = func(id crdt.MachineID) {
			select {
			case doubted <- id:
			default:
			}
		}
		c.OnLoss = func(id crdt.MachineID) { lost <- id }
	})
	expect := func(id crdt.MachineID) {
		t.Helper()
		select {
		case got := <-doubted:
			if got != id {
				t.Fatalf("%s is doubted, want %s", got, id)
			}
		case <-time.After(20 * time.Second):
			t.Fatalf("%s is not doubted", id)
		}
	}

	s1.SetPeers([]crdt.MachineID{keyID(2)})
	s1.waitUp(t, keyID(2), true)
	SpreadLoss(s1.Transport, keyID(5))
	SpreadDoubt(s1.Transport, keyID(4))
	expect(keyID(4))
	if len(lost) != 1 || <-lost != keyID(5) {
		t.Error("the loss did not arrive before the doubt")
	}

	startStream(t, 3, b, trust, nil).stop()
	if err := s2.Send(keyID(3), []byte("lost")); err != nil {
		t.Fatal(err)
	}
	expect(keyID(3))
}

func TestSilentConnectionIsFoundDead(t *testing.T) {
	var mu sync.Mutex
	cut := false
	filter := func(crdt.MachineID) bool { mu.Lock(); defer mu.Unlock(); return !cut }
	set := func(v bool) { mu.Lock(); defer mu.Unlock(); cut = v }
	b, trust := &book{}, admit(1, 2, 3, 4)

	// These two tolerate silence, and show that the cut itself ends no connection.
	tolerant := func(c *TransportConfig) { c.Filter, c.Timing.DeadAfter = filter, time.Hour }
	s3, s4 := startStream(t, 3, b, trust, tolerant), startStream(t, 4, b, trust, tolerant)
	s3.SetPeers([]crdt.MachineID{keyID(4)})
	s3.waitUp(t, keyID(4), true)
	s4.waitUp(t, keyID(3), true)

	s1 := startStream(t, 1, b, trust, func(c *TransportConfig) { c.Filter = filter })
	s2 := startStream(t, 2, b, trust, func(c *TransportConfig) { c.Filter = filter })
	s1.SetPeers([]crdt.MachineID{keyID(2)})
	s1.waitUp(t, keyID(2), true)
	s2.waitUp(t, keyID(1), true)
	set(true)
	s1.waitUp(t, keyID(2), false)
	s2.waitUp(t, keyID(1), false)
	if len(s3.Connected()) == 0 {
		t.Error("the cut ends a connection, and not by silence")
	}
	set(false)
	s1.waitUp(t, keyID(2), true)
}
