package netutil

import (
	"fmt"
	"net/netip"
	"testing"
)

// One host can take all places while no other host needs them, whichever of its addresses it uses. Then its
// guests are evicted, beginning with the one that has been silent longest.
func TestPlacesAreShared(t *testing.T) {
	l := NewLobby(10)
	gone := map[string]int{}
	enter := func(format string, n int) *Guest {
		a := fmt.Sprintf(format, n)
		return l.Enter(netip.MustParseAddr(a), func() { gone[a]++ })
	}
	first := enter("2001:db8::%x", 1)
	for i := 2; i <= 10; i++ {
		enter("2001:db8::%x", i)
	}
	if len(gone) != 0 || l.Len() != 10 {
		t.Fatalf("%d guests; these had to go although there was room: %v", l.Len(), gone)
	}
	first.Touch()
	for i := 1; i <= 5; i++ {
		enter("192.0.2.%d", i)
	}
	for i := 2; i <= 6; i++ {
		if a := fmt.Sprintf("2001:db8::%x", i); gone[a] != 1 {
			t.Errorf("%s had to go %d times, want once", a, gone[a])
		}
	}
	if len(gone) != 5 || l.Len() != 10 {
		t.Errorf("%d guests; these had to go: %v", l.Len(), gone)
	}
	first.Leave()
	first.Leave()
	if l.Len() != 9 {
		t.Errorf("%d guests after one left, want 9", l.Len())
	}
}

func TestSinglesDoNotShareTheirPlaces(t *testing.T) {
	l := NewLobby(3).WithSingles(netip.MustParsePrefix("fd00::/48"))
	l.Enter(netip.MustParseAddr("fd00::1"), func() { t.Error("a flood from its neighbour has evicted the first guest") })
	for range 10 {
		l.Enter(netip.MustParseAddr("fd00::2"), func() {})
	}
}

func TestInventedVisitorsGainNothingAgainstOtherSources(t *testing.T) {
	l := NewLobby(10)
	for range 4 {
		l.Enter(netip.MustParseAddr("192.0.2.1"), func() { t.Error("a guest of the smaller source was evicted") })
	}
	for i := range 100 {
		l.Enter(netip.MustParseAddr("192.0.2.2"), func() {}).SetVisitor(netip.AddrFrom4([4]byte{10, 0, 0, byte(i)}))
	}
	if l.Len() != 10 {
		t.Errorf("%d guests, want 10", l.Len())
	}
}

func TestAnEvictedGuestGetsNoPlaceByNamingItsVisitor(t *testing.T) {
	l, from := NewLobby(1), netip.MustParseAddr("192.0.2.1")
	evicted := l.Enter(from, func() {})
	l.Enter(from, func() {})
	evicted.SetVisitor(netip.MustParseAddr("10.0.0.1"))
	if l.Len() != 1 {
		t.Errorf("%d guests, want 1", l.Len())
	}
}
