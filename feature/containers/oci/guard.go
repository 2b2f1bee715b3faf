package oci

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"starling.dev/starling/feature/containers/keeper"
	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/kinds/host"
)

const (
	// lookAgain is the interval at which a guard looks at a pod after the deadline. The lease may return, and a container that was
	// being created at the deadline may start after it.
	lookAgain = 100 * time.Millisecond
	// readAgain is the longest sleep of a guard. The deadline comes closer when a pod gets another lease.
	readAgain = 500 * time.Millisecond
)

// BootTime reads CLOCK_BOOTTIME, which continues while the machine sleeps and never jumps.
func BootTime() time.Duration {
	var t unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_BOOTTIME, &t); err != nil {
		panic(fmt.Sprintf("Linux has had CLOCK_BOOTTIME since 2.6.39: %v", err))
	}
	return time.Duration(t.Nano())
}

// RunGuard implements `peer guard ARG`. This process stops the containers of a leased pod
// when the lease ends, even if the peer has died. ARG comes from guardArg: the file with
// the deadline, and the pod's cgroup. The process ends when that file is removed, or at
// once if the pod has another guard. After SIGTERM, which all processes get when the
// machine shuts down, it ends when the pod's processes have ended.
//
// All leased pods of a peer share the process that does the work, so RunGuard usually
// replaces the calling process with a shell that waits for that end.
func RunGuard(args []string) error {
	if len(args) != 1 {
		return errors.New("peer guard is started by the peer, with one argument")
	}
	arg, err := url.Parse(args[0])
	if err != nil {
		return fmt.Errorf("read the guard's argument: %w", err)
	}
	return keeper.Run(keeper.Config{Command: "guard", Scope: filepath.Dir(arg.Path), Ready: fdGuarding, Start: startGuarding}, args[0])
}

// startGuarding takes the lock of a pod's guard.
func startGuarding(job keeper.Job) (run func(context.Context), err error) {
	arg, err := url.Parse(job.Arg)
	if err != nil {
		return nil, fmt.Errorf("read the guard's argument: %w", err)
	}
	lock, held, err := lockGuard(arg.Path)
	if err != nil {
		return nil, err
	}

	g := &guard{file: arg.Path, cgroup: arg.Query().Get("cgroup")}
	if !held {
		g.freezes = readFreezes(g.file) // of a guard that was killed
		g.save()
	}
	return func(shutdown context.Context) {
		defer lock.Close()
		if held {
			return
		}

		ctx, end := context.WithCancel(context.Background())
		defer end()
		defer context.AfterFunc(shutdown, func() {
			awaitEmpty(ctx, g.cgroup)
			end()
		})()
		g.run(ctx)
	}, nil
}

// awaitEmpty returns when the pod's processes have ended. When the lease ends, the guard
// kills those that remain.
func awaitEmpty(ctx context.Context, cgroup string) {
	for len(processes(cgroup)) > 0 && ctx.Err() == nil {
		syncs.After(ctx, lookAgain)
	}
}

func guardArg(file, cgroup string) string {
	target := url.URL{Path: file, RawQuery: url.Values{"cgroup": {cgroup}}.Encode()}
	return target.String()
}

// lockGuard ensures that a pod has only one guard. held means that the pod has another one.
func lockGuard(file string) (lock *os.File, held bool, err error) {
	lock, err = os.OpenFile(file+".lock", os.O_CREATE|os.O_RDWR|syscall.O_CLOEXEC, 0o600)
	if err != nil {
		return nil, false, fmt.Errorf("guard a lease: %w", err)
	}
	err = unix.Flock(int(lock.Fd()), unix.LOCK_EX|unix.LOCK_NB)
	if err != nil && !errors.Is(err, unix.EWOULDBLOCK) {
		return nil, false, errors.Join(fmt.Errorf("guard a lease: lock %s: %w", lock.Name(), err), lock.Close())
	}
	return lock, err != nil, nil
}

// guardIsGone reports whether a pod has had a guard, and has none now. If so, the caller must start one, because the check
// may have turned away a guard that was just starting.
func guardIsGone(file string) bool {
	lock, err := os.Open(file + ".lock")
	if err != nil {
		return false
	}
	defer lock.Close()
	defer unix.Flock(int(lock.Fd()), unix.LOCK_UN) // a child that is being started shares the descriptor
	return unix.Flock(int(lock.Fd()), unix.LOCK_EX|unix.LOCK_NB) == nil
}

// fdGuarding is the file to which a guard writes one byte once the pod is guarded.
const fdGuarding = 3

// guard keeps the processes of one pod from running without their lease. It freezes them at the deadline, and thaws them only if the
// lease returns with the same tenure. Otherwise it kills them.
type guard struct {
	file, cgroup string
	freezes      Freezes
	// killing means that the guard has killed the pod since the deadline.
	killing bool
}

// run returns when the deadline file is removed, or ctx ends.
func (g *guard) run(ctx context.Context) {
	for ctx.Err() == nil {
		until, tenure, err := readDeadline(g.file) // an unreadable file grants no time
		if errors.Is(err, fs.ErrNotExist) {
			g.end()
			return
		}

		now := BootTime()
		if g.freezes.IsFrozen() && (tenure != g.freezes.Tenure || now-g.freezes.Began > host.LongestFreeze) {
			g.kill()
		}
		if now-until > host.LongestFreeze { // also after a suspend, in which the voters may have forgotten another holder
			tenure = 0
		}
		if until <= now {
			g.stop(tenure)
			syncs.After(ctx, lookAgain)
			continue
		}

		g.killing = false
		g.thaw()
		if _, err := os.Stat(freezesFile(g.file)); err != nil { // the peer has removed all files, and guards the pod again
			g.save()
		}
		if sleepUntil(ctx, min(until, now+readAgain)) != nil {
			syncs.After(ctx, lookAgain) // without a timer, the guard polls
		}
	}
}

// stop makes sure that no process of the pod runs.
func (g *guard) stop(tenure uint64) {
	switch {
	case len(processes(g.cgroup)) == 0:
		g.thaw()
	case g.freezes.IsFrozen():
		if !staysFrozen(g.cgroup) {
			g.kill()
		}
	case g.killing || tenure == 0 || !g.freeze(tenure):
		g.kill()
	}
}

// freeze freezes the pod, and reports whether that has worked.
func (g *guard) freeze(tenure uint64) bool {
	g.freezes = Freezes{Count: g.freezes.Count + 1, Began: BootTime(), Tenure: tenure}
	if !g.save() { // the next guard would not know that the pod is frozen
		return false
	}

	freezeContainers(g.cgroup, true)
	return staysFrozen(g.cgroup)
}

// thaw ends a freeze, if there is one.
func (g *guard) thaw() {
	if g.freezes.IsFrozen() {
		freezeContainers(g.cgroup, false)
		g.freezes.Ended = BootTime()
		g.save()
	}
}

func (g *guard) kill() {
	killUnleased(g.file, g.cgroup)
	g.killing = true
	g.thaw()
}

// end lets go of a pod. If that is frozen, nothing says that it may run again.
func (g *guard) end() {
	if g.freezes.IsFrozen() {
		killCgroup(g.cgroup, processes(g.cgroup))
	}
	_ = os.Remove(freezesFile(g.file)) // it may have been written after the peer removed it
}

func (g *guard) save() bool { return writeFreezes(g.file, g.freezes) == nil }

// sleepUntil waits on the boot-time clock. The clock of time.Sleep stops while the machine
// sleeps.
func sleepUntil(ctx context.Context, at time.Duration) error {
	fd, err := unix.TimerfdCreate(unix.CLOCK_BOOTTIME, unix.TFD_CLOEXEC|unix.TFD_NONBLOCK)
	if err != nil {
		return fmt.Errorf("wait for a lease's end: %w", err)
	}
	timer := os.NewFile(uintptr(fd), "timer")
	defer timer.Close()
	when := unix.ItimerSpec{Value: unix.NsecToTimespec(int64(at))}
	if err := unix.TimerfdSettime(fd, unix.TFD_TIMER_ABSTIME, &when, nil); err != nil {
		return fmt.Errorf("wait for a lease's end: %w", err)
	}

	defer context.AfterFunc(ctx, func() { timer.Close() })()
	_, err = timer.Read(make([]byte, 8))
	return err
}
