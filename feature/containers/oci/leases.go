package oci

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"syscall"
	"time"

	"starling.dev/starling/kinds/host"
)

// holdPatience is how long a step waits for a lease before it returns the reason for the
// wait.
const holdPatience = 3 * time.Second

// LeaseConfig configures [Leases]. All fields are required.
type LeaseConfig struct {
	Logger *slog.Logger
	// Namespace is the containerd namespace of the containers. GuardPath is the absolute
	// path of the program that calls RunGuard when it is run as `GuardPath guard ARG`.
	Namespace, GuardPath string
}

func (c LeaseConfig) validate() error {
	if c.Logger == nil || c.Namespace == "" || !filepath.IsAbs(c.GuardPath) {
		return errors.New("leases: a logger, a namespace, and the guard's absolute path are required")
	}
	return nil
}

// LeaseDir returns the directory that holds one file per leased pod of a containerd
// namespace. The files contain times of the boot-time clock, so a reboot must remove them.
func LeaseDir(namespace string) string { return filepath.Join("/run/starling/leases", namespace) }

// Leases implements host.Leases on a real machine. It passes the leases on from the core to
// the guards.
type Leases struct {
	cfg LeaseConfig

	mu      sync.Mutex // guards the fields below
	known   map[string]host.Lease
	changed chan struct{} // closed at each call of Tell
}

var _ host.Leases = (*Leases)(nil)

// NewLeases returns a Leases without any lease. It starts nothing.
func NewLeases(cfg LeaseConfig) (*Leases, error) {
	if err := cfg.validate(); err != nil {
		return nil, err
	}
	return &Leases{cfg: cfg, known: map[string]host.Lease{}, changed: make(chan struct{})}, nil
}

// Tell records the state of a lease and extends the deadline of its guard, even if an
// earlier run of this program started that guard. It replaces a guard that was killed.
func (l *Leases) Tell(lease host.Lease) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.known[lease.ID] = lease; lease == (host.Lease{ID: lease.ID}) { // it was released
		delete(l.known, lease.ID)
	}
	if _, err := os.Stat(l.file(lease.ID)); err == nil {
		l.tellGuard(lease)
	}
	close(l.changed)
	l.changed = make(chan struct{})
}

func (l *Leases) tellGuard(lease host.Lease) {
	if lease.Held {
		if err := writeDeadline(l.file(lease.ID), lease); err != nil {
			l.cfg.Logger.Error("a leased pod will be stopped: its guard can't be told of the renewal", "pod", lease.ID, "error", err)
		}
	}
	if guardIsGone(l.file(lease.ID)) { // without the lease, the pod needs it most
		go l.replaceGuard(lease.ID)
	}
}

// replaceGuard starts a guard for a pod that has lost its own. If that fails, the next Tell tries again.
func (l *Leases) replaceGuard(podID string) {
	ctx, cancel := context.WithTimeout(context.Background(), holdPatience)
	defer cancel()
	if err := l.start(ctx, podID); err != nil {
		l.cfg.Logger.Error("a leased pod has no guard, so it would outlive its lease if this peer died", "pod", podID, "error", err)
		return
	}
	l.cfg.Logger.Warn("the guard of a leased pod had ended, and was replaced", "pod", podID)
}

// Hold waits until the lease is held and its guard runs, and returns the lease.
func (l *Leases) Hold(ctx context.Context, podID string) (host.Lease, error) {
	lease, err := l.Await(ctx, podID)
	if err != nil {
		return lease, err
	}
	return lease, l.guard(ctx, podID)
}

// Await waits until the lease is held, and returns it.
func (l *Leases) Await(ctx context.Context, id string) (host.Lease, error) {
	patience := time.NewTimer(holdPatience)
	defer patience.Stop()
	for {
		lease, changed := l.read(id)
		if lease.Held && BootTime() < lease.Until {
			return lease, nil
		}
		select {
		case <-changed:
		case <-patience.C:
			return lease, host.NotHeld(lease)
		case <-ctx.Done():
			return lease, ctx.Err()
		}
	}
}

func (l *Leases) read(podID string) (host.Lease, <-chan struct{}) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.known[podID], l.changed
}

// Drop removes the deadline file, which ends the guard.
func (l *Leases) Drop(podID string) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.known, podID)
	return endGuard(l.cfg.Namespace, podID)
}

// endGuard removes the deadline file of a pod. Its guard, if there is one, then ends. A frozen pod is killed.
func endGuard(namespace, podID string) error {
	file := deadlineFile(namespace, podID)
	killIfFrozen(namespace, podID) // its guard may have been killed
	for _, file := range []string{file, tenureFile(file), freezesFile(file), killedFile(file)} {
		if err := os.Remove(file); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("end the guard of a lease: %w", err)
		}
	}
	return nil
}

// wasKilledUnleased reports whether a guard killed the pod at about that time because its lease had
// ended.
func wasKilledUnleased(namespace, podID string, at time.Time) bool {
	killed, err := os.Stat(killedFile(deadlineFile(namespace, podID)))
	return err == nil && at.Sub(killed.ModTime()).Abs() < 5*time.Second
}

// Freezes returns how a pod's guard has frozen it. The result is zero for a pod without a guard.
func (l *Leases) Freezes(podID string) Freezes { return readFreezes(l.file(podID)) }

// Unfreezing returns the IDs of the pods whose guards are of an earlier release, and kill at the deadline.
func (l *Leases) Unfreezing() (podIDs []string) {
	entries, _ := os.ReadDir(LeaseDir(l.cfg.Namespace)) // there is none before the first lease
	for _, e := range entries {
		_, err := os.Stat(freezesFile(l.file(e.Name())))
		if podIDPattern.MatchString(e.Name()) && err != nil {
			podIDs = append(podIDs, e.Name())
		}
	}
	return podIDs
}

func (l *Leases) file(podID string) string { return deadlineFile(l.cfg.Namespace, podID) }

// guard writes the deadline and ensures that a guard watches it.
func (l *Leases) guard(ctx context.Context, podID string) error {
	if err := os.MkdirAll(LeaseDir(l.cfg.Namespace), 0o700); err != nil {
		return fmt.Errorf("guard a lease: %w", err)
	}
	l.mu.Lock()
	err := writeDeadline(l.file(podID), l.known[podID])
	l.mu.Unlock()
	if err != nil {
		return err
	}
	return l.start(ctx, podID)
}

// start runs a guard and waits until the pod is guarded, by this guard or by one that runs
// already. The guard has its own session and outlives this program.
func (l *Leases) start(ctx context.Context, podID string) error {
	ready, told, err := os.Pipe()
	if err != nil {
		return fmt.Errorf("guard a lease: %w", err)
	}
	defer ready.Close()
	cmd := exec.Command(l.cfg.GuardPath, "guard", guardArg(l.file(podID), podCgroup(l.cfg.Namespace, podID)))
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	cmd.ExtraFiles = []*os.File{told}
	err = errors.Join(cmd.Start(), told.Close())
	if err != nil {
		return fmt.Errorf("start the guard of a lease: %w", err)
	}
	// The guard is independent of this program. This goroutine only reaps it if it ends
	// first.
	go func() { _ = cmd.Wait() }()
	defer context.AfterFunc(ctx, func() { ready.Close() })()
	if _, err := ready.Read(make([]byte, 1)); err != nil {
		return fmt.Errorf("start the guard of a lease: it ended before the pod was guarded: %w", err)
	}
	return nil
}
