package serve

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

func TestTheWatchdogStarvesWhileTheCoreHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ready := make(chan struct{})
		close(ready)
		var told []time.Duration
		w := Watchdog{Ready: ready, Set: func(limit time.Duration) error {
			told = append(told, limit)
			return nil
		}}
		w.Probe = func(ctx context.Context) {
			if len(told) == 3 {
				<-ctx.Done()
			}
		}

		ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
		defer cancel()
		err := w.Run(ctx)
		if want := []time.Duration{watchdogLimit, watchdogLimit, watchdogLimit, 0}; err != nil || !slices.Equal(told, want) {
			t.Errorf("the limits were %v, want %v; error: %v", told, want, err)
		}
	})
}
