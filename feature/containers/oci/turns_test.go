package oci

import (
	"context"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/lifecycle"
)

func TestSlowStartsTakeTurnsAndNoneTimesOut(t *testing.T) {
	const work, timeout = 50 * time.Second, 55 * time.Second
	synctest.Test(t, func(t *testing.T) {
		turns, began := newStartTurns(1), time.Now()
		rounds := make([]int, 8)
		var group sync.WaitGroup
		for i := range rounds {
			group.Go(func() {
				ctx, cancel := context.WithCancel(t.Context())
				watchdog := time.AfterFunc(timeout, cancel)
				release, err := turns.take(lifecycle.OnProgress(ctx, func() { watchdog.Reset(timeout) }))
				rounds[i] = int(time.Since(began) / work)
				if err != nil || !syncs.After(ctx, work) {
					t.Errorf("start %d timed out", i)
					return
				}
				release()
			})
			synctest.Wait()
		}

		group.Wait()
		if want := []int{0, 0, 1, 1, 2, 2, 3, 3}; !slices.Equal(rounds, want) {
			t.Errorf("the starts ran in the rounds %v, want %v", rounds, want)
		}
	})
}

func TestStartsThatHangLoseTheirTurn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		turns := newStartTurns(2)
		late, _ := turns.take(t.Context())
		for range 3 {
			if _, err := turns.take(t.Context()); err != nil {
				t.Fatal(err)
			}
		}

		late()
		if len(turns) != 2 {
			t.Error("a start that had lost its turn has ended that of another")
		}
	})
}
