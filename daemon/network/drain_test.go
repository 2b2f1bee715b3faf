package network

import (
	"net/netip"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/netstack/service"
)

func TestARetainedPodServesUntilItsDrain(t *testing.T) {
	f := &Follower{leftovers: &leftovers{self: "m9"}, directory: service.NewDirectory()}
	f.directory.Update(service.Change{Pods: []service.Pod{
		{Key: api.Key{Name: "db"}, ID: "db", Address: netip.MustParseAddr("fd00::1"), Serving: true},
		{Key: api.Key{Name: "unready"}, ID: "unready", Address: netip.MustParseAddr("fd00::2")},
	}})
	serves := func(id string) bool { return f.entry(&lifecycle.Object{ID: id}).Outdated }

	f.Retain(slices.Values([]string{"db", "unready"}))
	if !serves("db") || serves("unready") {
		t.Errorf("db serves: %v; the pod that was not ready: %v", serves("db"), serves("unready"))
	}
	if err := f.Drain(t.Context(), "db"); err != nil || serves("db") {
		t.Errorf("after its drain, db serves: %v, %v", serves("db"), err)
	}
}

func TestALastPodServesUntilNoLongRequestIsOpen(t *testing.T) {
	const short, long = drainFor / 10, 25 * time.Second
	for name, tt := range map[string]struct {
		waits       []time.Duration
		lastFor     int // waits
		wantAwaited int
	}{
		"other pods serve":                 {[]time.Duration{long}, 0, 0},
		"short requests":                   {[]time.Duration{short, short}, 9, 1},
		"a download begins during another": {[]time.Duration{long, long, short, long}, 9, 3},
		"another pod takes over":           {[]time.Duration{long, long}, 1, 1},
	} {
		synctest.Test(t, func(t *testing.T) {
			awaited := 0
			awaitLull(func() bool { return awaited < tt.lastFor }, func() {
				<-time.After(tt.waits[awaited])
				awaited++
			})
			if awaited != tt.wantAwaited {
				t.Errorf("%s: it served during %d waits, want %d", name, awaited, tt.wantAwaited)
			}
		})
	}
}
