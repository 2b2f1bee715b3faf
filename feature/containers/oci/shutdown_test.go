//go:build system

package oci

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"starling.dev/starling/kinds/host"
)

// stubbornPod starts another pod that ignores SIGTERM.
func (f *fixture) stubbornPod(stop host.StopSpec) (id string, pid uint32) {
	f.pod.ID, f.pod.Stop = f.pod.ID[1:]+"a", stop
	pid = f.ensure(app("stubborn"))[0].PID
	f.await("app", "ignoring")
	return f.pod.ID, pid
}

func TestShutdownKeepsAPodUntilItsUsersHaveEnded(t *testing.T) {
	f := newFixture(t)
	db, dbPID := f.stubbornPod(host.StopSpec{Signal: "SIGKILL", Grace: time.Hour})
	front, frontPID := f.stubbornPod(host.StopSpec{Grace: shortAttempt})
	_, otherPID := f.stubbornPod(host.StopSpec{})

	var inTurn atomic.Bool
	f.cfg.BeforeStop = func(_ context.Context, id string) error {
		if id == db {
			inTurn.Store(alive(dbPID) && !alive(frontPID))
		}
		return nil
	}
	f.cfg.AwaitRequests = func(ctx context.Context, id string) {
		if id != front {
			return
		}
		if <-ctx.Done(); !alive(otherPID) {
			t.Error("a pod has ended during another one's request")
		}
	}

	err := ShutdownPlan{After: map[string][]string{db: {front}}}.Run(f.ctx, f.Runtime)
	if err != nil || !inTurn.Load() || alive(dbPID) {
		t.Errorf("got %v; the database has waited: %v, and runs: %v", err, inTurn.Load(), alive(dbPID))
	}
}

func TestShutdownBoundsRequestsAndGraces(t *testing.T) {
	f := newFixture(t, func(c *Config) { c.AwaitRequests = func(ctx context.Context, _ string) { <-ctx.Done() } })
	_, pid := f.stubbornPod(host.StopSpec{Grace: time.Hour})
	plan := ShutdownPlan{SignalBy: time.Now(), KillBy: time.Now().Add(shortAttempt)}
	if err := plan.Run(f.ctx, f.Runtime); err != nil || alive(pid) {
		t.Errorf("got %v, and the process runs: %v", err, alive(pid))
	}
}
