package sites

import (
	"net/http"
	"net/netip"
	"testing"
	"time"
)

func TestOneVisitorWakesOneReplica(t *testing.T) {
	b := newBench(t, 3, Traits{Sleeps: true, SleepsAfter: time.Minute})
	if failed := b.load(http.MethodGet, 1); failed > 0 || b.asked[1].Load()+b.asked[2].Load() > 0 {
		t.Errorf("%d failed, and the other replicas got %d and %d", failed, b.asked[1].Load(), b.asked[2].Load())
	}
}

func TestFurtherReplicasGetRequestsOnlyOnceTheyAreAwake(t *testing.T) {
	var ss sleepers
	var none netip.AddrPort
	first, second := netip.MustParseAddrPort("[fd00::1]:80"), netip.MustParseAddrPort("[fd00::2]:80")
	now := time.Unix(1, 0)
	expect := func(openAtFirst int, wantChosen, wantSpare netip.AddrPort) {
		t.Helper()
		ss.prune(now)
		chosen, spare := ss.choose([]netip.AddrPort{first, second}, map[netip.AddrPort]int{first: openAtFirst}, time.Hour, now)
		if chosen != wantChosen || spare != wantSpare {
			t.Errorf("it chooses %s and wakes %s, want %s and %s", chosen, spare, wantChosen, wantSpare)
		}
	}

	expect(0, first, none)
	ss.answered(first, now)
	expect(1, first, second)
	expect(2, first, none)

	ss.answered(second, now)
	expect(1, second, none)
	expect(0, first, none)

	now = now.Add(2 * time.Hour)
	expect(1, first, second)
}
