package oci

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"starling.dev/starling/internal/base/wake"
	"starling.dev/starling/oci/internal/keeper"
)

// killAgain is the interval at which a guard kills after the deadline. A container that was
// being created at the deadline may start after it.
const killAgain = 100 * time.Millisecond

// BootTime reads CLOCK_BOOTTIME, which continues while the machine sleeps and never jumps.
func BootTime() time.Duration {
	var t unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_BOOTTIME, &t); err != nil {
		panic(fmt.Sprintf("Linux has had CLOCK_BOOTTIME since 2.6.39: %v", err))
	}
	return time.Duration(t.Nano())
}

// RunGuard implements `peer guard ARG`. This process kills the containers of a leased pod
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

	return func(shutdown context.Context) {
		defer lock.Close()
		if held {
			return
		}

		cgroup := arg.Query().Get("cgroup")
		ctx, end := context.WithCancel(context.Background())
		defer end()
		defer context.AfterFunc(shutdown, func() {
			awaitEmpty(ctx, cgroup)
			end()
		})()
		guard(ctx, arg.Path, cgroup)
	}, nil
}

// awaitEmpty returns when the pod's processes have ended. When the lease ends, the guard
// kills those that remain.
func awaitEmpty(ctx context.Context, cgroup string) {
	for len(processes(cgroup)) > 0 && ctx.Err() == nil {
		wake.After(ctx, killAgain)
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

// guard kills all processes in the cgroup after the deadline. It returns when the file is
// removed, or ctx ends.
func guard(ctx context.Context, file, cgroup string) {
	for ctx.Err() == nil {
		until, err := readDeadline(file)
		if errors.Is(err, fs.ErrNotExist) {
			return
		}
		// An unreadable file grants no time.
		if err == nil && until > BootTime() {
			if sleepUntil(ctx, until) != nil {
				wake.After(ctx, killAgain) // without a timer, the guard polls
			}
			continue
		}

		if found := processes(cgroup); len(found) > 0 {
			// Without this file the end is shown as an exit with code 137. The peer looks for it as
			// soon as the container has ended.
			_ = os.WriteFile(killedFile(file), nil, 0o600)
			killCgroup(cgroup, found)
		}
		wake.After(ctx, killAgain)
	}
}

// killedFile returns the file that a guard writes when it kills. Its modification time is
// the time of the kill.
func killedFile(file string) string { return file + ".killed" }

func readDeadline(file string) (time.Duration, error) {
	raw, err := os.ReadFile(file)
	if err != nil {
		return 0, err
	}
	n, err := strconv.ParseInt(strings.TrimSpace(string(raw)), 10, 64)
	return time.Duration(n), err
}

// writeDeadline replaces the file atomically, so that a guard reads the old deadline or the
// new one.
func writeDeadline(file string, until time.Duration) error {
	next := file + ".next"
	if err := os.WriteFile(next, strconv.AppendInt(nil, int64(until), 10), 0o600); err != nil {
		return fmt.Errorf("note a lease's end: %w", err)
	}
	if err := os.Rename(next, file); err != nil {
		return fmt.Errorf("note a lease's end: %w", err)
	}
	return nil
}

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

// killCgroup kills every process of a cgroup and its children, which were just found.
// Processes that it can't kill now are left to the next call.
func killCgroup(cgroup string, found []int) {
	if os.WriteFile(filepath.Join(cgroupRoot, cgroup, "cgroup.kill"), []byte("1"), 0o600) != nil {
		for _, pid := range found { // cgroup v1, or a kernel before 5.14
			_ = unix.Kill(pid, unix.SIGKILL)
		}
	}
}

// processes returns the processes in a cgroup and its children, in every hierarchy.
func processes(cgroup string) (pids []int) {
	for _, root := range hierarchies(cgroup) {
		_ = filepath.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
			if err == nil && d.Name() == "cgroup.procs" {
				pids = append(pids, listed(path)...)
			}
			return nil
		})
	}
	return pids
}

func listed(procs string) (pids []int) {
	raw, err := os.ReadFile(procs)
	if err != nil {
		return nil
	}
	for _, field := range strings.Fields(string(raw)) {
		if pid, err := strconv.Atoi(field); err == nil && pid > 1 {
			pids = append(pids, pid)
		}
	}
	return pids
}
