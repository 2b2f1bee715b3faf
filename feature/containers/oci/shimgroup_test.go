//go:build system

package oci

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/prometheus/procfs"

	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/kinds/host"
)

// sharing is a peer with its own containerd, whose pods share shims. The first digit of a pod's ID is its group.
type sharing struct {
	*fixture
	containerd *machine
	pods       []*fixture
}

// newSharing returns a peer that must leave nothing behind at the end of the test.
func newSharing(t *testing.T) *sharing {
	s := &sharing{containerd: startOwnContainerd(t)}
	s.fixture = newLoadedFixture(t, func(c *Config) {
		c.Socket = s.containerd.supervisor.Socket()
		c.ShimGroup = func(_ context.Context, podID string, _ host.Healthcheck) (uint32, bool) {
			return uint32(podID[0] - '0'), true
		}
	})
	t.Cleanup(s.removeAll)
	return s
}

func (s *sharing) newPod(group int) *fixture {
	f := *s.fixture
	f.pod.ID = fmt.Sprintf("%d%02x%s", group, len(s.pods), f.pod.ID[3:])
	s.pods = append(s.pods, &f)
	return &f
}

func (s *sharing) removeAll() {
	for _, f := range s.pods {
		if err := s.Containers().Remove(s.ctx, f.pod.ID); err != nil {
			s.t.Error(err)
		}
	}
	for left := s.remains(); len(left) > 0; left = s.remains() { // loggers end by themselves
		if !syncs.After(s.ctx, 100*time.Millisecond) {
			s.t.Fatalf("the pods have left %q", left)
		}
	}
}

func (s *sharing) remains() (left []string) {
	for _, f := range s.pods {
		left = append(left, f.leftovers()...)
	}

	patterns := []string{
		filepath.Join(runcRoot, s.cfg.Namespace, "*"),
		filepath.Join(filepath.Dir(s.cfg.Socket), "*", filepath.Base(taskRoot), s.cfg.Namespace, "*"),
	}
	for _, group := range s.shims.names {
		patterns = append(patterns, s.shims.socket(group))
	}
	for _, pattern := range patterns {
		found, _ := filepath.Glob(pattern)
		left = append(left, found...)
	}
	return left
}

func shimOf(t *testing.T, container uint32) int {
	t.Helper()
	process, err := procfs.NewProc(int(container))
	if err != nil {
		t.Fatal(err)
	}
	stat, err := process.Stat()
	if err != nil {
		t.Fatal(err)
	}
	return stat.PPID
}

// sendSignal returns when a SIGSTOP has taken effect. Until one thread gets a processor to handle it, the others go on working.
func sendSignal(t *testing.T, pid int, signal syscall.Signal) {
	t.Helper()
	if err := syscall.Kill(pid, signal); err != nil {
		t.Fatal(err)
	}

	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	for signal == syscall.SIGSTOP && statOf(pid).State != "T" && alive(uint32(pid)) {
		if !syncs.After(ctx, time.Millisecond) {
			t.Fatalf("process %d does not stop", pid)
		}
	}
}

// ensureAnother calls Ensure, as a step that retries does, until another process than old runs. That must have ended by then.
func (f *fixture) ensureAnother(old uint32) uint32 {
	for {
		got, err := f.Containers().Ensure(f.ctx, f.pod, []host.ContainerSpec{app()})
		if err == nil && got[0].PID != old {
			if alive(old) {
				f.t.Errorf("pod %s runs twice", f.pod.ID)
			}
			return got[0].PID
		}
		if !syncs.After(f.ctx, 50*time.Millisecond) {
			f.t.Errorf("pod %s has not started: %v", f.pod.ID, err)
			return 0
		}
	}
}

// replaceAll calls ensureAnother for all pods at once. old has the processes of the first pods.
func replaceAll(pods []*fixture, old []uint32) []uint32 {
	pids := make([]uint32, len(pods))
	copy(pids, old)
	var group sync.WaitGroup
	for n, f := range pods {
		group.Go(func() { pids[n] = f.ensureAnother(pids[n]) })
	}
	group.Wait()
	return pids
}

// The shim fails while further pods start in it. STARLING_CROWD sets the number of its pods.
func TestSharedShimFailsUnderLoad(t *testing.T) {
	crowd, _ := strconv.Atoi(os.Getenv("STARLING_CROWD"))
	for name, signal := range map[string]syscall.Signal{"killed": syscall.SIGKILL, "hangs": syscall.SIGSTOP} {
		t.Run(name, func(t *testing.T) {
			s := newSharing(t)
			s.shims.checkEvery, s.shims.patience = 100*time.Millisecond, 3*time.Second
			s.watch()
			apart := s.newPod(1).ensure(app())[0]
			for range max(crowd, 4) {
				s.newPod(0)
			}
			before := replaceAll(s.pods[1:], nil)
			if shims := findShims(s.cfg); len(shims) != 2 {
				t.Fatalf("two groups have the shims %v", shims)
			}

			s.newPod(0)
			s.newPod(0)
			sendSignal(t, shimOf(t, before[0]), signal)
			after := replaceAll(s.pods[1:], before)

			for n, pid := range after {
				in := slices.Compact(processes(podCgroup(s.cfg.Namespace, s.pods[n+1].pod.ID)))
				if !slices.Equal(in, []int{int(pid)}) || shimOf(t, pid) != shimOf(t, after[0]) {
					t.Errorf("pod %d has the processes %v, want only %d, below the group's shim", n, in, pid)
				}
			}
			if now := s.pods[0].ensure(app())[0]; now != apart {
				t.Errorf("the pod of another shim changed from %+v to %+v", apart, now)
			}
		})
	}
}

// containerd can't clean up a bundle whose options are damaged.
func TestSharedShimIsKilledAndContainerdFailsToCleanUp(t *testing.T) {
	s := newSharing(t)
	exits := s.watch()
	before := s.newPod(0).ensure(app())[0]
	shim := shimOf(t, before.PID)
	if err := os.WriteFile(bundleOf(shim, before.ID)+"/options.json", []byte("damaged"), 0o600); err != nil {
		t.Fatal(err)
	}

	kill9(t, shim)
	s.next(exits)
	if len(processes(podCgroup(s.cfg.Namespace, s.pods[0].pod.ID))) > 0 {
		t.Error("the exit was reported while the container ran")
	}
	s.pods[0].ensureAnother(before.PID)
}

func TestSlowShimLosesNoContainer(t *testing.T) {
	s := newSharing(t)
	f := s.newPod(0)
	before := f.ensure(app())[0]
	shim := shimOf(t, before.PID)

	sendSignal(t, shim, syscall.SIGSTOP)
	short, cancel := context.WithTimeout(s.ctx, 5*time.Second) // containerd gives up on the shim twice
	defer cancel()
	if _, err := f.Containers().Ensure(short, f.pod, []host.ContainerSpec{app()}); err == nil {
		t.Error("Ensure has succeeded without the shim")
	}
	sendSignal(t, shim, syscall.SIGCONT)

	have, err := f.podRecords(f.in(f.ctx), f.pod.ID)
	if err != nil || len(have) != 1 || have[0].Exit != nil || have[0].PID != before.PID {
		t.Errorf("%+v became %+v, %v", before, have, err)
	}
}

func TestSharedShimOutlivesItsFirstPodAndBothDaemons(t *testing.T) {
	s := newSharing(t)
	first, second, third := s.newPod(0), s.newPod(0), s.newPod(0)
	shim := shimOf(t, first.ensure(app())[0].PID)
	before := second.ensure(app())[0]
	if err := s.Containers().Remove(s.ctx, first.pod.ID); err != nil {
		t.Fatal(err)
	}
	kill9(t, ownPID(t, s.containerd.supervisor))
	if err := s.containerd.supervise(); err != nil {
		t.Fatal(err)
	}

	second, third = second.again(), third.again()
	if err := second.Sweep(s.ctx, func(string) bool { return true }); err != nil {
		t.Fatal(err)
	}
	second.cfg.ShimGroup = nil
	if after := second.ensure(app())[0]; after != before {
		t.Errorf("%+v became %+v", before, after)
	}

	// The logger must add the secrets to the right bundle.
	spec := app()
	spec.EnvFile = filepath.Join(t.TempDir(), "env")
	if err := os.WriteFile(spec.EnvFile, []byte(`{"WORD":"secret"}`), 0o600); err != nil {
		t.Fatal(err)
	}
	status := third.ensure(spec)[0]
	third.await("app", "waiting")
	env, _ := readKernelFile(fmt.Sprintf("/proc/%d/environ", status.PID))
	if shimOf(t, status.PID) != shim || !strings.Contains(env, "WORD=secret") {
		t.Errorf("the new container has shim %d instead of %d, and the variables %q", shimOf(t, status.PID), shim, env)
	}
	if root, _ := (Running{ID: status.ID, PID: int(status.PID)}).rootWithoutMounts(); len(namesBelow(root, "/")) == 0 {
		t.Errorf("the image's files are not at %s", root)
	}
}

func TestSharedShimLosesItsLastPodAsAnotherStarts(t *testing.T) {
	s := newSharing(t)
	last := s.newPod(0)
	last.ensure(app())
	for range 6 {
		var removal sync.WaitGroup
		leaving := last.pod.ID
		removal.Go(func() {
			if err := s.Containers().Remove(s.ctx, leaving); err != nil {
				t.Error(err)
			}
		})
		last = s.newPod(0)
		pid := last.ensure(app())[0].PID
		removal.Wait()

		if found, _ := s.shims.find(s.shims.names[0]); found.pid != shimOf(t, pid) {
			t.Fatalf("the container's shim is %d, and the group's %d", shimOf(t, pid), found.pid)
		}
	}
}

func TestSharedShimServesBesideTroubledNeighbours(t *testing.T) {
	s := newSharing(t)
	exits := s.watch()
	blocked, broken, greedy := s.newPod(0), s.newPod(0), s.newPod(0)
	before := blocked.ensure(app())[0]

	unread, output := io.Pipe()
	session, hangUp := context.WithCancel(s.ctx)
	var command sync.WaitGroup
	command.Go(func() {
		_, err := s.Exec(session, blocked.pod.ID, "app", ExecSpec{Args: []string{"/bin/probe", "count", "100000", "100"}, Stdout: output})
		output.CloseWithError(err)
	})
	defer command.Wait()
	defer unread.Close()
	defer hangUp()
	if _, err := unread.Read(make([]byte, 1)); err != nil {
		t.Fatal(err)
	}

	missing := app()
	missing.Command = []string{"/missing"}
	if _, err := s.Containers().Ensure(s.ctx, broken.pod, []host.ContainerSpec{missing}); err == nil {
		t.Error("a missing program has started")
	}
	for _, child := range children(shimOf(t, before.PID)) {
		if containerOfLogger(child) == containerID(broken.pod.ID, "app", 1) {
			awaitEnd(t, child)
		}
	}

	tooLarge := server()
	tooLarge.Args, tooLarge.Memory = []string{"--listen", "", "--allocate", "134217728"}, 32<<20
	greedy.ensure(tooLarge)
	if exit := s.next(exits); exit.PodID != greedy.pod.ID || !exit.OOM {
		t.Errorf("the exit is %+v, want one for lack of memory", exit)
	}
	if after := blocked.ensure(app())[0]; after != before {
		t.Errorf("%+v became %+v", before, after)
	}
}

func TestPodWakesInItsOwnShim(t *testing.T) {
	s := newSharing(t)
	shim := shimOf(t, s.newPod(0).ensure(app())[0].PID)
	f := s.newPod(0)
	f.ensure(app())

	suspender := NewSuspender(s.Runtime)
	if err := suspender.Suspend(s.ctx, f.pod.ID, ""); err != nil {
		t.Fatal(err)
	}
	if err := suspender.Resume(s.ctx, f.pod.ID, false); err != nil {
		t.Fatal(err)
	}
	have, err := f.podRecords(f.in(f.ctx), f.pod.ID)
	if err != nil || have[0].Shim != "" || shimOf(t, have[0].PID) == shim {
		t.Errorf("it woke as %+v, %v", have, err)
	}
}

func TestShutdownStopsTheOthersWhileASharedShimHangs(t *testing.T) {
	s := newSharing(t)
	for range 8 { // asking for each of them would take longer than a shutdown waits for its list
		s.newPod(0)
	}
	shim := shimOf(t, replaceAll(s.pods, nil)[0])
	apart := s.newPod(1)
	pid := apart.ensure(app())[0].PID
	apart.await("app", "waiting")

	sendSignal(t, shim, syscall.SIGSTOP)
	var shutdown sync.WaitGroup
	shutdown.Go(func() { _ = s.Shutdown(s.ctx) }) // it may give up on the hanging ones
	defer shutdown.Wait()
	defer sendSignal(t, shim, syscall.SIGCONT)

	awaitEnd(t, pid)
	apart.await("app", "asked to stop")
}
