package daemon

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

// The core answers twice, and then no more.
func TestTheWatchdogTellsAHangFromStarvation(t *testing.T) {
	const usual, long = watchdogLimit, starvedLimit
	for name, c := range map[string]struct {
		starvedFrom time.Duration
		want        []time.Duration
	}{
		"it hangs":                     {2 * time.Hour, []time.Duration{usual, usual, usual, 0}},
		"it starves while it is asked": {45 * time.Second, []time.Duration{usual, usual, usual, long, 0}},
		"it starves before":            {15 * time.Second, []time.Duration{usual, usual, long, long, 0}},
	} {
		synctest.Test(t, func(t *testing.T) {
			ready, began, probes := make(chan struct{}), time.Now(), 0
			close(ready)
			var told []time.Duration
			w := watchdog{Ready: ready, IsStarved: func() bool { return time.Since(began) >= c.starvedFrom }}
			w.Set = func(limit time.Duration) error {
				told = append(told, limit)
				return nil
			}
			w.Probe = func(ctx context.Context) {
				probes++
				if probes > 2 {
					<-ctx.Done()
				}
			}

			ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
			defer cancel()
			if err := w.Run(ctx); err != nil || !slices.Equal(told, c.want) {
				t.Errorf("%s: the limits were %v, want %v; error: %v", name, told, c.want, err)
			}
		})
	}
}
