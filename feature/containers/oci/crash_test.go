//go:build system

package oci

import (
	"fmt"
	"sync"
	"syscall"
	"testing"

	"starling.dev/starling/kinds/host"
)

func kill9(t *testing.T, pid int) {
	t.Helper()
	if err := syscall.Kill(pid, syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	awaitEnd(t, uint32(pid))
}

func TestAShimThatIsKilled(t *testing.T) {
	own := startOwnContainerd(t)
	f := newLoadedFixture(t, func(c *Config) { c.Socket = own.supervisor.Socket() })
	exits := f.watch()
	before := f.ensure(app())[0]
	for _, s := range findShims(f.cfg) {
		kill9(t, s.pid)
	}
	f.next(exits)
	after := f.ensure(app())[0]
	if alive(before.PID) || !alive(after.PID) || after.Restarts != 1 {
		t.Errorf("after its shim was killed, %+v became %+v; the old process runs: %v", before, after, alive(before.PID))
	}
}

// All processes are killed at once, as when the machine loses power, so none can record its
// end.
func TestAMachineThatWentDown(t *testing.T) {
	own := startOwnContainerd(t)
	f := newLoadedFixture(t, func(c *Config) { c.Socket = own.supervisor.Socket() })
	setup := app("env")
	setup.Name, setup.Role, setup.Restart = "setup", host.RoleInit, host.RestartOnFailure
	start := func(f *fixture) (first, second host.ContainerStatus) {
		for {
			if all, err := f.Containers().Ensure(f.ctx, f.pod, []host.ContainerSpec{setup, app()}); err != nil {
				t.Fatal(err)
			} else if len(all) == 2 {
				return all[0], all[1]
			}
		}
	}
	prepared, before := start(f)
	f.await("app", "waiting")
	kill9(t, ownPID(t, own.supervisor))
	for _, s := range findShims(f.cfg) {
		kill9(t, s.pid)
	}
	kill9(t, int(before.PID))
	if err := own.supervise(); err != nil {
		t.Fatalf("start containerd again: %v", err)
	}
	again, after := start(f.again())
	if again.ID == prepared.ID {
		t.Error("the init container did not run again")
	}
	if !alive(after.PID) || after.ID == before.ID || after.Digest != before.Digest {
		t.Errorf("it came back as %+v, from %+v", after, before)
	}
	if err := f.Containers().Remove(f.ctx, f.pod.ID); err != nil {
		t.Fatalf("Remove: %v", err)
	}
	if left := f.leftovers(); len(left) > 0 {
		t.Errorf("it left %q", left)
	}
}

func TestManyPodsAtOnce(t *testing.T) {
	f := newFixture(t)
	const pods = 12
	var group sync.WaitGroup
	errs := make([]error, pods)
	for n := range pods {
		group.Go(func() {
			pod := f.pod
			pod.ID = fmt.Sprintf("%02d%s", n, pod.ID)
			_, errs[n] = f.Containers().Ensure(f.ctx, pod, []host.ContainerSpec{app()})
		})
	}
	group.Wait()
	for n, err := range errs {
		if err != nil {
			t.Errorf("pod %d: %v", n, err)
		}
	}
	running, err := f.allRecords(f.in(f.ctx))
	if err != nil || len(running) != pods {
		t.Fatalf("%d pods run, %v", len(running), err)
	}
	for _, pod := range running {
		if pod.Phase != phaseRunning || !alive(pod.PID) {
			t.Errorf("pod %s has %+v", pod.PodID, pod)
		}
	}
}
