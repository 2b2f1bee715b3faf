package server

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"starling.dev/starling/internal/syncs"
)

func TestSlowAnswerIsComputedRarelyAndOutlivesItsCaller(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var c slowCache[int]
		computed := 0
		compute := func(ctx context.Context) (int, error) {
			syncs.After(ctx, 2*time.Second)
			computed++
			return computed, ctx.Err()
		}
		want := func(after time.Duration, value int) {
			t.Helper()
			syncs.After(t.Context(), after)
			if got, err := c.Get(t.Context(), compute); got != value || err != nil {
				t.Errorf("got %d, %v; want %d", got, err, value)
			}
		}

		impatient, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if _, err := c.Get(impatient, compute); err == nil {
			t.Error("there is an answer before the first computation has ended")
		}
		want(0, 1)
		want(time.Minute, 1)
		want(3*time.Minute, 1) // it has expired, and the next one takes too long
		want(2*time.Second, 2)
		want(time.Hour, 3)
	})
}
