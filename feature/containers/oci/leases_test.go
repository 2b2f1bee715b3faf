//go:build system

package oci

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"syscall"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/lifecycle"
)

func newTestLeases(t *testing.T) *Leases {
	t.Helper()
	needRoot(t)
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	l, err := NewLeases(LeaseConfig{Logger: slog.New(slog.DiscardHandler), Namespace: "starling-guard-test", GuardPath: self})
	if err != nil {
		t.Fatal(err)
	}
	if err := os.MkdirAll(LeaseDir(l.cfg.Namespace), 0o700); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		// A guard that is starting or killing may add one more file before it notices that its deadline is gone.
		err := os.RemoveAll(LeaseDir(l.cfg.Namespace))
		for range 3 {
			if errors.Is(err, syscall.ENOTEMPTY) {
				err = os.RemoveAll(LeaseDir(l.cfg.Namespace))
			}
		}
		if err != nil {
			t.Error(err)
		}
	})
	return l
}

// victim runs a process in the pod's cgroup. The channel is closed when it ends.
func victim(t *testing.T, cgroup string) (ended <-chan struct{}) {
	t.Helper()
	dir := filepath.Join(cgroupRoot, cgroup)
	if _, err := os.Stat(filepath.Join(cgroupRoot, "cgroup.procs")); err != nil {
		dir = filepath.Join(cgroupRoot, "freezer", cgroup)
	}
	inner := filepath.Join(dir, "app", "1")
	if err := os.MkdirAll(inner, 0o755); err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command("sleep", "1000")
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(inner, "cgroup.procs"), []byte(strconv.Itoa(cmd.Process.Pid)), 0o600); err != nil {
		t.Fatal(errors.Join(err, cmd.Process.Kill()))
	}
	done := make(chan struct{})
	go func() {
		_ = cmd.Wait()
		close(done)
	}()
	t.Cleanup(func() {
		killCgroup(cgroup, processes(cgroup))
		<-done
		if err := removeCgroups(cgroup); err != nil {
			t.Log(err)
		}
	})
	return done
}

// TestGuardKillsAtTheDeadline renews a lease once, so that the pod outlives its first
// deadline. The guard then kills it by itself, without asking the peer.
func TestGuardKillsAtTheDeadline(t *testing.T) {
	l := newTestLeases(t)
	cgroup := podCgroup(l.cfg.Namespace, "deadline")
	ended := victim(t, cgroup)
	l.Tell(host.Lease{ID: "deadline", Held: true, Fence: 4, Until: BootTime() + time.Second})
	lease, err := l.Hold(context.Background(), "deadline")
	if err != nil || lease.Fence != 4 {
		t.Fatalf("got %+v, %v", lease, err)
	}
	until := BootTime() + 3*time.Second
	l.Tell(host.Lease{ID: "deadline", Held: true, Fence: 4, Until: until})
	select {
	case <-ended:
	case <-time.After(20 * time.Second):
		t.Fatal("it still runs long after its lease")
	}
	if early := until - BootTime(); early > 0 {
		t.Errorf("killed %v before the deadline", early)
	}
	killedAt := func(at time.Time) bool { return wasKilledUnleased(l.cfg.Namespace, "deadline", at) }
	if at := time.Now(); !killedAt(at) || killedAt(at.Add(-time.Hour)) {
		t.Error("nothing tells that it was killed for its lease, and when")
	}
	if err := l.Drop("deadline"); err != nil {
		t.Error(err)
	}
}

// TestGuardOutlivesHolder calls Hold twice. The second call finds the running guard.
// Dropping the lease ends the guard without killing the pod.
func TestGuardOutlivesHolder(t *testing.T) {
	l := newTestLeases(t)
	ended := victim(t, podCgroup(l.cfg.Namespace, "outlives"))
	l.Tell(host.Lease{ID: "outlives", Held: true, Fence: 1, Until: BootTime() + 2*time.Second})
	for range 2 {
		if _, err := l.Hold(context.Background(), "outlives"); err != nil {
			t.Fatal(err)
		}
	}
	if err := l.Drop("outlives"); err != nil {
		t.Fatal(err)
	}
	awaitUnguarded(t, l, "outlives")
	select {
	case <-ended:
		t.Error("it was killed though its lease was dropped")
	default:
	}
}

// awaitUnguarded waits until the pod's guard has released its lock, which it does when the
// deadline file is gone.
func awaitUnguarded(t *testing.T, l *Leases, podID string) {
	t.Helper()
	lock, err := os.OpenFile(l.file(podID)+".lock", os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	free := make(chan error, 1)
	go func() { free <- errors.Join(syscall.Flock(int(lock.Fd()), syscall.LOCK_EX), lock.Close()) }()
	select {
	case err := <-free:
		if err != nil {
			t.Fatal(err)
		}
	case <-time.After(10 * time.Second):
		t.Fatal("the guard still runs")
	}
}

// Whoever removes a pod from the machine ends its guard, also without the peer that started it.
func TestRemovedPodHasNoGuard(t *testing.T) {
	l := newTestLeases(t)
	r := newBareFixture(t, func(c *Config) { c.Namespace = l.cfg.Namespace })
	l.Tell(host.Lease{ID: "removed", Held: true, Fence: 1, Until: BootTime() + time.Second})
	if _, err := l.Hold(r.ctx, "removed"); err != nil {
		t.Fatal(err)
	}
	if err := r.Containers().Remove(r.ctx, "removed"); err != nil {
		t.Fatal(err)
	}
	awaitUnguarded(t, l, "removed")
}

// A restarted peer can renew a lease whose guard it started earlier.
func TestGuardRenewedAfterRestart(t *testing.T) {
	l := newTestLeases(t)
	if err := writeDeadline(l.file("p"), host.Lease{Until: time.Second}); err != nil {
		t.Fatal(err)
	}
	l.Tell(host.Lease{ID: "p", Held: true, Until: 9 * time.Second})
	l.Tell(host.Lease{ID: "unguarded", Held: true, Until: 9 * time.Second})
	if until, _, err := readDeadline(l.file("p")); err != nil || until != 9*time.Second {
		t.Errorf("the guard's deadline is %v, %v; want 9s", until, err)
	}
	if _, _, err := readDeadline(l.file("unguarded")); err == nil {
		t.Error("a pod that nobody guards has a deadline")
	}
}

// After SIGTERM a guard ends as soon as its pod has ended.
func TestGuardEndsAtShutdown(t *testing.T) {
	l := newTestLeases(t)
	cgroup := podCgroup(l.cfg.Namespace, "shutdown")
	ended := victim(t, cgroup)
	if err := writeDeadline(l.file("shutdown"), host.Lease{Until: BootTime() + time.Hour}); err != nil {
		t.Fatal(err)
	}
	ready, told, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer ready.Close()
	cmd := exec.Command(l.cfg.GuardPath, "guard", guardArg(l.file("shutdown"), cgroup))
	cmd.ExtraFiles = []*os.File{told}
	if err := errors.Join(cmd.Start(), told.Close()); err != nil {
		t.Fatal(err)
	}
	if _, err := ready.Read(make([]byte, 1)); err != nil {
		t.Fatal(err)
	}
	if err := cmd.Process.Signal(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	select {
	case <-ended:
		t.Error("it killed a pod whose lease continues")
	default:
	}
	for _, pid := range processes(cgroup) {
		_ = syscall.Kill(pid, syscall.SIGTERM) // the machine shuts down
	}
	if err := cmd.Wait(); err != nil {
		t.Error(err)
	}
}

func TestHoldSaysWhatItWaitsFor(t *testing.T) {
	l := newTestLeases(t)
	l.Tell(host.Lease{ID: "p", Why: "1 of 3 voters answer"})
	_, err := l.Hold(context.Background(), "p")
	var known *lifecycle.Error
	if !errors.As(err, &known) || known.Code != api.NoMajority || known.Message != "waits for its lease: 1 of 3 voters answer" || !known.Wait {
		t.Errorf("got %v", err)
	}
}
