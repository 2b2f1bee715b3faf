package oci

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// watched is a process held by a pidfd, so that a reused pid can't be mistaken for it. It
// need not be our child.
type watched struct {
	file  *os.File
	pid   int
	child *exec.Cmd // nil for an adopted process
}

// watch opens a running process. The error wraps os.ErrProcessDone if it doesn't exist.
func watch(pid int) (*watched, error) {
	fd, err := unix.PidfdOpen(pid, unix.PIDFD_NONBLOCK)
	if errors.Is(err, unix.ESRCH) {
		err = os.ErrProcessDone
	}
	if err != nil {
		return nil, fmt.Errorf("watch process %d: %w", pid, err)
	}
	return &watched{file: os.NewFile(uintptr(fd), "pidfd"), pid: pid}, nil
}

// Wait waits until the process has ended. If ctx ends first, it returns ctx's error.
func (w *watched) Wait(ctx context.Context) error {
	stop := context.AfterFunc(ctx, func() { w.file.SetReadDeadline(time.Unix(1, 0)) })
	defer stop()
	conn, err := w.file.SyscallConn()
	if err != nil {
		return fmt.Errorf("wait for process %d: %w", w.pid, err)
	}
	if err := conn.Read(pidfdEnded); err != nil {
		w.file.SetReadDeadline(time.Time{})
		if ctx.Err() != nil {
			return ctx.Err()
		}
		return fmt.Errorf("wait for process %d: %w", w.pid, err)
	}
	if w.child != nil {
		return w.child.Wait()
	}
	return nil
}

// pidfdEnded reports whether a pidfd is readable, which means that its process has ended.
func pidfdEnded(fd uintptr) bool {
	fds := []unix.PollFd{{Fd: int32(fd), Events: unix.POLLIN}}
	n, err := unix.Poll(fds, 0)
	return err == nil && n > 0
}

// signal sends s. It ignores a process that has ended.
func (w *watched) signal(s syscall.Signal) error {
	conn, err := w.file.SyscallConn()
	if err != nil {
		return fmt.Errorf("signal process %d: %w", w.pid, err)
	}
	var sent error
	if err := conn.Control(func(fd uintptr) { sent = unix.PidfdSendSignal(int(fd), s, nil, 0) }); err != nil {
		return fmt.Errorf("signal process %d: %w", w.pid, err)
	}
	if sent != nil && !errors.Is(sent, unix.ESRCH) {
		return fmt.Errorf("signal process %d: %w", w.pid, sent)
	}
	return nil
}

// Close releases the pidfd. The process keeps running.
func (w *watched) Close() { w.file.Close() }
