package store

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

// dirLock is an advisory lock on the directory itself, so taking it changes nothing on
// disk. The kernel releases it when the process ends, even after a crash.
type dirLock struct {
	dir  *os.File
	path string // of the LOCK file, which only shows users the holder of the lock
	mine bool   // the LOCK file names this process
}

func lockDir(dir string) (*dirLock, error) {
	f, err := os.Open(dir)
	if err != nil {
		return nil, fmt.Errorf("open data directory: %w", err)
	}
	l := &dirLock{dir: f, path: filepath.Join(dir, "LOCK")}
	err = unix.Flock(int(f.Fd()), unix.LOCK_EX|unix.LOCK_NB)
	if err == nil {
		return l, nil
	}
	_ = f.Close()
	if errors.Is(err, unix.EWOULDBLOCK) {
		return nil, fmt.Errorf("%w: %s is held by %s; stop that process, or name another directory",
			ErrInUse, dir, l.holder())
	}
	return nil, fmt.Errorf("lock data directory %s: %w", dir, err)
}

// sign writes the process ID to the LOCK file. lockDir doesn't, because a directory that is
// refused later must not change.
func (l *dirLock) sign() error {
	if err := os.WriteFile(l.path, fmt.Appendf(nil, "%d\n", os.Getpid()), 0o600); err != nil {
		return fmt.Errorf("write process ID: %w", err)
	}
	l.mine = true
	return nil
}

// Holder returns the ID of the process that opened a store's directory last, and has not closed it. That process may have crashed,
// or be in another PID namespace.
func Holder(dir string) (pid int, ok bool) {
	data, err := os.ReadFile(filepath.Join(dir, "LOCK"))
	if err == nil {
		pid, err = strconv.Atoi(strings.TrimSpace(string(data)))
	}
	return pid, err == nil
}

func (l *dirLock) holder() string {
	pid, ok := Holder(filepath.Dir(l.path))
	if !ok {
		return "another process"
	}
	name, err := os.ReadFile(fmt.Sprintf("/proc/%d/comm", pid))
	if err != nil {
		return fmt.Sprintf("process %d", pid)
	}
	return fmt.Sprintf("process %d (%s)", pid, strings.TrimSpace(string(name)))
}

func (l *dirLock) release() error {
	if l.mine {
		_ = os.Remove(l.path) // only the lock itself matters, and closing dir releases it
	}
	return l.dir.Close()
}
