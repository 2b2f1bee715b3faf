package oci

import (
	"context"
	"errors"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"starling.dev/starling/host"
	"starling.dev/starling/internal/base/wake"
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
				if err != nil || !wake.After(ctx, work) {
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

func TestOnlyNewContainersNeedATurn(t *testing.T) {
	f := newFixture(t)
	old := f.ensure(app("wait"))[0]
	f.turns = make(startTurns) // there is never a turn
	f.ensure(app("wait"))

	ctx, cancel := context.WithCancel(f.ctx)
	defer cancel()
	f.cfg.LogOpened = func() { time.AfterFunc(time.Second, cancel) }
	changed := app("wait")
	changed.CPU = 500
	_, err := f.Containers().Ensure(ctx, f.pod, []host.ContainerSpec{changed})
	if !errors.Is(err, context.Canceled) || !alive(old.PID) {
		t.Errorf("without a turn, the replacement ends with %v; the old container runs: %t", err, alive(old.PID))
	}
}
