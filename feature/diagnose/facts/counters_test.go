package facts

import (
	"testing"
	"time"

	"starling.dev/starling/feature/containers/oci"
)

func TestKillsBeforeTheFirstLookAreRecentOnlyIfFrequent(t *testing.T) {
	now := time.Unix(1e9, 0)
	for kills, want := range map[uint64]time.Duration{1: time.Hour, 360: 10 * time.Second} {
		n := oci.Counters{OOMKills: kills}
		h := newCounterHistory(n, time.Hour, now)
		if got := h.update(n, now).Kills.Age; got != want {
			t.Errorf("the last of %d kills is %s old, want %s", kills, got, want)
		}

		n.OOMKills++
		h.update(n, now)
		if got := h.update(n, now.Add(time.Minute)).Kills.Age; got != time.Minute {
			t.Errorf("a minute after another kill, that is %s old", got)
		}
	}
}

func TestRatesCoverOnlyTheLastMinute(t *testing.T) {
	now, n := time.Unix(1e9, 0), oci.Counters{Throttled: time.Hour, Refaults: 1e9}
	h := newCounterHistory(n, time.Hour, now)
	for i, step := range []struct {
		busySeconds uint64
		want        float64
	}{{0, 0}, {30, 0.5}, {30, 1}, {0, 0.5}, {0, 0}} {
		now = now.Add(30 * time.Second)
		n.Throttled += time.Duration(step.busySeconds) * time.Second
		n.Refaults += step.busySeconds
		if got := h.update(n, now); got.Throttled != step.want || got.Refaults != step.want {
			t.Errorf("look %d: got %+v, want rates of %v", i, got, step.want)
		}
	}
}
