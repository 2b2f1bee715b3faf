//go:build system

package oci

import (
	"context"
	"slices"
	"syscall"
	"testing"
	"time"
)

const shortAttempt = 500 * time.Millisecond

// tryToRemove makes an attempt that ends before the grace does.
func (f *fixture) tryToRemove() error {
	ctx, cancel := context.WithTimeout(f.ctx, shortAttempt)
	defer cancel()
	return f.Containers().Remove(ctx, f.pod.ID)
}

func TestGraceEndsAfterSeveralAttempts(t *testing.T) {
	f := newFixture(t)
	f.pod.Stop.Grace = 4 * shortAttempt
	status := f.ensure(app("stubborn"))[0]
	f.await("app", "ignoring")

	for attempts := 0; alive(status.PID); attempts++ {
		if err := f.tryToRemove(); attempts == 60 {
			t.Fatalf("it still runs: %v", err)
		}
	}
}

func TestTheSignalWaitsForOpenRequestsUpToTheGrace(t *testing.T) {
	f := newFixture(t, func(c *Config) { c.AwaitRequests = func(ctx context.Context, _ string) { <-ctx.Done() } })
	f.pod.Stop.Grace = 3 * shortAttempt
	pid := f.ensure(app("stubborn"))[0].PID
	f.await("app", "ignoring")

	if f.tryToRemove() == nil || slices.Contains(f.lines("app", LogOptions{}), "signalled") {
		t.Fatal("it got its signal although a request was open")
	}
	for attempts := 0; alive(pid); attempts++ {
		if err := f.tryToRemove(); attempts == 60 {
			t.Fatalf("it still runs: %v", err)
		}
	}
}

func TestLaterAttemptsNeitherKillNorSignalDuringTheGrace(t *testing.T) {
	f := newFixture(t)
	f.pod.Stop.Grace = time.Hour
	pid := f.ensure(app("stubborn"))[0].PID
	defer syscall.Kill(int(pid), syscall.SIGKILL)
	f.await("app", "ignoring")

	ctx, cancel := context.WithCancel(f.ctx)
	ended := make(chan error, 1) // the only result
	go func() { ended <- f.Containers().Remove(ctx, f.pod.ID) }()
	f.await("app", "signalled")
	cancel()
	if <-ended == nil || f.tryToRemove() == nil || f.tryToRemove() == nil || !alive(pid) {
		t.Fatal("it has ended")
	}
	if got := f.lines("app", LogOptions{}); !slices.Equal(got, []string{"ignoring SIGTERM", "signalled"}) {
		t.Errorf("its log is %q", got)
	}
}

func TestRuntimeRemembersWhetherTheLastStopOutlastedItsGrace(t *testing.T) {
	f := newFixture(t)
	overran := func() bool {
		at, _ := Running{PodID: f.pod.ID, Container: "app"}.Overran(f.Runtime)
		return !at.IsZero()
	}

	f.pod.Stop.Grace = time.Millisecond
	f.ensure(app("stubborn"))
	f.await("app", "ignoring")
	f.ensure(app())
	if !overran() {
		t.Error("the kill was not recorded")
	}

	f.overruns.note(record{PodID: f.pod.ID, Container: "app", Stop: f.pod.Stop, Signalled: BootTime() - time.Second})
	if overran() {
		t.Error("the kill is still reported after a clean exit that containerd was slow to report")
	}
}
