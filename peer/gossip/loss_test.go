package gossip

import (
	"net/netip"
	"testing"
	"time"
)

func TestLossIsToldFromDelayAndOutage(t *testing.T) {
	at := netip.MustParseAddrPort("192.0.2.1:7946")
	answer := append([]byte{ackMessage}, make([]byte, 60)...)
	for name, c := range map[string]struct {
		answers []int // in each period, to 10 probes
		want    int
	}{
		"all are answered":   {[]int{10, 10, 10, 10, 10, 10, 10}, 0},
		"a bad cable":        {[]int{7, 7, 7, 7, 7, 7, 7}, 30},
		"a busy machine":     {[]int{6, 14, 5, 15, 8, 12, 3, 17, 9, 11}, 0},
		"a restart":          {[]int{10, 10, 3, 0, 0, 4, 10}, 0},
		"the cable is fixed": {[]int{7, 7, 7, 7, 7, 10, 10, 10, 10}, 0},
	} {
		var l losses
		now := time.Unix(1e9, 0)
		for _, answers := range c.answers {
			now = now.Add(lossPeriod)
			for range 10 {
				l.sent(at, compound([]byte{pingMessage}), now)
				l.received(at, []byte{ackMessage, 0x80}, now) // relayed
			}
			for range answers {
				l.received(at, answer, now)
			}
		}
		if got, known := l.percent(at, now); got != c.want || !known {
			t.Errorf("%s: %d %% (known: %v), want %d", name, got, known, c.want)
		}
	}
}

func TestOnlyAPathThatLosesSomeProbesGetsMore(t *testing.T) {
	at := netip.MustParseAddrPort("192.0.2.1:7946")
	for answers, want := range map[int]int{5: 0, 4: closeProbes - 1, 0: 0} {
		var l losses
		now := time.Unix(1e9, 0)
		l.add(at, probeCount{began: now, probes: 5, answers: answers})
		now = now.Add(lossPeriod)
		l.add(at, probeCount{began: now, probes: 1})

		if got := l.lacking(at, now); got != want {
			t.Errorf("after %d of 5 answers, %d probes are lacking; want %d", answers, got, want)
		}
	}
}

func TestBusyMachineGetsNoFurtherProbes(t *testing.T) {
	var l losses
	at, now := netip.MustParseAddrPort("192.0.2.1:7946"), time.Unix(1e9, 0)
	l.add(at, probeCount{began: now, probes: 5, answers: 4})
	now = now.Add(lossPeriod)
	l.add(at, probeCount{began: now, probes: 1, answers: 2})

	if got := l.lacking(at, now); got != 0 {
		t.Errorf("after a late answer, %d probes are lacking", got)
	}
}
