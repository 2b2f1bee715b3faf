//go:build system

package oci

import (
	"context"
	"os"
	"path/filepath"
	"sync"
	"syscall"
	"testing"
	"time"

	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/kinds/host"
)

// stallStart begins a start whose logger blocks, as on a stalled disk. finish lets it go on, and returns its result.
func (f *fixture) stallStart(ctx context.Context) (finish func() error) {
	spec := app()
	spec.EnvFile = filepath.Join(f.t.TempDir(), "env")
	if err := syscall.Mkfifo(spec.EnvFile, 0o600); err != nil {
		f.t.Fatal(err)
	}

	var result error
	var start sync.WaitGroup
	start.Go(func() { _, result = f.Containers().Ensure(ctx, f.pod, []host.ContainerSpec{spec}) })
	env, err := os.OpenFile(spec.EnvFile, os.O_WRONLY, 0) // waits for the reader
	if err != nil {
		f.t.Fatal(err)
	}

	return func() error {
		if _, err := env.WriteString("{}"); err != nil {
			f.t.Error(err)
		}
		env.Close()
		start.Wait()
		return result
	}
}

// checker returns a function that checks the first group's shim once.
func (s *sharing) checker() func() {
	s.shims.patience = time.Second
	pinger := &shimPinger{socket: s.shims.socket(s.shims.names[0])}
	s.t.Cleanup(pinger.close)
	return func() { s.shims.check(s.ctx, s.shims.names[0], pinger) }
}

func TestShimThatWaitsForALoggerIsNotKilled(t *testing.T) {
	s := newSharing(t)
	neighbour := s.newPod(0)
	before := neighbour.ensure(app())[0]

	finish := s.newPod(0).stallStart(s.ctx)
	s.checker()()
	if err := finish(); err != nil {
		t.Error(err)
	}
	if after := neighbour.ensure(app())[0]; after != before {
		t.Errorf("%+v became %+v", before, after)
	}

	// The loggers of running containers must not excuse a shim that hangs.
	shim, _ := s.shims.find(s.shims.names[0])
	for shim.isBusy() {
		if !syncs.After(s.ctx, 10*time.Millisecond) {
			t.Fatal("an idle shim counts as busy")
		}
	}
}

func TestHealthyShimIsNotKilledForItsSuccessor(t *testing.T) {
	s := newSharing(t)
	check := s.checker()
	healthy := shimOf(t, s.newPod(0).ensure(app())[0].PID)
	check()
	if err := os.Remove(s.shims.socket(s.shims.names[0])); err != nil {
		t.Fatal(err)
	}
	hanging := shimOf(t, s.newPod(0).ensure(app())[0].PID)

	sendSignal(t, hanging, syscall.SIGSTOP)
	check()
	if _, runs := shimAt(s.cfg, hanging); runs {
		t.Error("the shim that hangs was not killed")
		s.checker()() // as the next peer would
		_ = syscall.Kill(hanging, syscall.SIGCONT)
	}
	if _, runs := shimAt(s.cfg, healthy); !runs {
		t.Error("the healthy shim was killed")
	}
}

func TestCancelledStartLetsItsShimFinishTheTask(t *testing.T) {
	s := newSharing(t)
	s.newPod(0).ensure(app())
	f := s.newPod(0)
	before := f.ensure(app())[0]

	ctx, cancel := context.WithCancel(s.ctx)
	finish := f.stallStart(ctx)
	cancel()
	if finish() == nil {
		t.Error("a cancelled start has succeeded")
	}

	have, err := f.podRecords(f.in(f.ctx), f.pod.ID)
	if err != nil || len(have) != 2 || have[0].PID != before.PID || have[1].Phase != phaseCreated {
		t.Errorf("got %+v, %v; want the old generation, and a new one that has not started", have, err)
	}
}
