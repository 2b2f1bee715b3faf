package gossip

import (
	"testing"
	"time"

	"starling.dev/starling/crdt"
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
