//go:build system

package oci

import (
	"context"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"starling.dev/starling/kinds/host"
)

func (f *fixture) suspend() {
	f.t.Helper()
	if err := NewSuspender(f.Runtime).Suspend(f.ctx, f.pod.ID, f.pod.NetNS); err != nil {
		f.t.Fatal(err)
	}
}

// resume resumes the pod, and returns the current process of a container.
func (f *fixture) resume(of host.ContainerStatus) uint32 {
	f.t.Helper()
	if err := NewSuspender(f.Runtime).Resume(f.ctx, f.pod.ID, false); err != nil {
		f.t.Fatal(err)
	}
	return f.processOf(of)
}

func (f *fixture) processOf(s host.ContainerStatus) uint32 {
	current, _, _ := Running{ID: s.ID, PID: int(s.PID)}.Current(f.Runtime)
	return uint32(current.PID)
}

func TestASuspendedContainerKeepsItsStatusAndReportsNoExit(t *testing.T) {
	f := newFixture(t)
	f.pod.NetNS = netns(t, "suspend")
	first := f.ensure(server())[0]
	f.await("server", "listening")
	f.suspend()

	next := f.again()
	exits := next.watch()
	if status := next.ensure(server())[0]; status != first || alive(first.PID) || next.processOf(first) != 0 {
		t.Errorf("the next peer finds %+v instead of %+v, with the process %d", status, first, next.processOf(first))
	}
	if !slices.ContainsFunc(f.lines("server", LogOptions{}), func(line string) bool { return strings.Contains(line, "asked to stop") }) {
		t.Error("the program did not get its stop signal")
	}

	pid := next.resume(first)
	last := f.again()
	if status := last.ensure(server())[0]; status != first || pid == 0 || !alive(pid) || last.processOf(first) != pid {
		t.Errorf("after it was resumed as process %d, it is %+v instead of %+v", pid, status, first)
	}

	// Its next exit is its own again, and the first that is reported.
	if err := Kill(f.ctx, f.cfg.Namespace, f.pod.ID); err != nil {
		t.Fatal(err)
	}
	if exit := next.next(exits); exit.Code != 137 {
		t.Errorf("the first exit is %+v", exit)
	}
}

func TestResumeFinishesAnInterruptedSuspension(t *testing.T) {
	f := newFixture(t)
	f.pod.NetNS = netns(t, "interrupt")
	first := f.ensure(server())[0]
	f.await("server", "listening")

	// A peer has labelled the container, and ends before the program does.
	ctx, interrupt := context.WithCancel(f.ctx)
	if err := Pause(f.ctx, f.cfg.Namespace, f.pod.ID, true); err != nil {
		t.Fatal(err)
	}
	ended := make(chan error, 1)
	go func() { ended <- NewSuspender(f.Runtime).Suspend(ctx, f.pod.ID, f.pod.NetNS) }()
	for f.processOf(first) != 0 && f.ctx.Err() == nil {
		_, _ = f.Version(f.ctx)
	}
	interrupt()
	<-ended
	if err := Pause(f.ctx, f.cfg.Namespace, f.pod.ID, false); err != nil {
		t.Fatal(err)
	}

	next := f.again()
	if pid := next.resume(first); pid == first.PID || pid == 0 || !alive(pid) || alive(first.PID) {
		t.Errorf("the process was %d, and is %d", first.PID, pid)
	}
	if status := next.ensure(server())[0]; status != first {
		t.Errorf("the status is %+v instead of %+v", status, first)
	}
}

func TestAChangedContainerResumesTheOthers(t *testing.T) {
	f := newFixture(t)
	f.pod.NetNS = netns(t, "sibling")
	before := f.ensure(server(), app())
	f.await("server", "listening")
	f.await("app", "waiting")
	f.suspend()

	changed := app()
	changed.Env = map[string]string{"MODE": "new"}
	after := f.ensure(server(), changed)
	if pid := f.processOf(after[0]); after[0] != before[0] || pid == 0 || !alive(pid) {
		t.Errorf("the unchanged container went from %+v to %+v, with the process %d", before[0], after[0], pid)
	}
	if !alive(after[1].PID) || after[1].Restarts != 0 {
		t.Errorf("the changed container is %+v", after[1])
	}
}

func TestASuspendedContainerIsReplacedAfterAReboot(t *testing.T) {
	f := newFixture(t)
	f.pod.NetNS = netns(t, "reboot")
	before := f.ensure(server())[0]
	f.await("server", "listening")
	f.suspend()

	run(t, "ip", "netns", "del", filepath.Base(f.pod.NetNS))
	run(t, "ip", "netns", "add", filepath.Base(f.pod.NetNS))
	if pid := f.resume(before); pid != 0 {
		t.Errorf("it was resumed as process %d, before its step has prepared the pod", pid)
	}
	if after := f.ensure(server())[0]; after.ID == before.ID || !alive(after.PID) || after.Restarts != 0 {
		t.Errorf("the container went from %+v to %+v", before, after)
	}
}

func TestAReplacedGenerationIsNotResumed(t *testing.T) {
	f := newFixture(t)
	f.pod.NetNS = netns(t, "replaced")
	old := f.ensure(server())[0]
	f.await("server", "listening")
	f.suspend()

	// A peer has stopped the generation for its successor, and ends before it has removed it.
	have, err := f.podRecords(f.in(f.ctx), f.pod.ID)
	if err == nil {
		err = f.stop(f.in(f.ctx), have[0])
	}
	if err != nil {
		t.Fatal(err)
	}
	if pid := f.again().resume(old); pid != 0 {
		t.Errorf("it was resumed as process %d", pid)
	}
}

func TestSuspendedContainersWaitForAChangedSidecar(t *testing.T) {
	f := newFixture(t)
	f.pod.NetNS = netns(t, "awaited")
	sidecar := app()
	sidecar.Role = host.RoleSidecar
	main := f.ensure(sidecar, server())[1]
	f.await("server", "listening")
	f.await("app", "waiting")
	f.suspend()

	sidecar.Env = map[string]string{"MODE": "new"}
	f.pod.Awaits = func(host.ContainerStatus) bool { return true }
	after := f.ensure(sidecar, server())
	if pid := f.processOf(main); pid != 0 || after[1] != main || !alive(after[0].PID) {
		t.Errorf("the containers are %+v, and the main one has the process %d", after, pid)
	}
}
