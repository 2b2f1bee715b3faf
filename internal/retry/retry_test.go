package retry

import (
	"testing"
	"time"
)

func TestPausesDoubleUpToTheLimitAndStartAgain(t *testing.T) {
	b := Backoff{First: time.Second, Max: 5 * time.Second}
	for range 2 {
		for i, want := range []time.Duration{1, 2, 4, 5, 5} {
			if got := b.Next(); got != want*time.Second {
				t.Errorf("pause %d is %s", i, got)
			}
		}
		b.Reset()
	}
}

func TestNoNumberOfFailuresShortensThePause(t *testing.T) {
	for _, limit := range []time.Duration{time.Minute, NoLimit} {
		last := time.Second
		for failures := range 200 {
			got := Delay(time.Second, limit, failures)
			if got < last || got > limit {
				t.Fatalf("after %d failures the pause is %s; it was %s", failures, got, last)
			}
			last = got
		}
	}
}
