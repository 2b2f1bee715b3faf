package shares

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"starling.dev/starling/kinds/host"
	"starling.dev/starling/netstack/linux"
)

// root holds all mount points. It is outside of each directory that is ever removed with its content, which would delete files of a server.
const root = "/run/starling-shares"

const (
	// mountTime limits a mount, and answerTime a question to a mounted server.
	mountTime  = 30 * time.Second
	answerTime = 10 * time.Second
	// unmountTime is how long an unmount may write out files, before it goes on alone.
	unmountTime = 10 * time.Second
)

// Mounter implements [host.Shares].
type Mounter struct {
	dir string

	mu    sync.Mutex       // guards the maps
	calls map[string]*call // that may block, by mount point
	// doubts holds the mount points whose last question has had no good answer.
	doubts map[string]doubt
}

// Of returns the mounter of the peer with a containerd namespace.
func Of(namespace string) *Mounter { return in(filepath.Join(root, namespace)) }

func in(dir string) *Mounter {
	return &Mounter{dir: dir, calls: map[string]*call{}, doubts: map[string]doubt{}}
}

// call is a system call on a mount. err is valid once done is closed.
type call struct {
	done chan struct{}
	err  error
}

var errNoAnswer = errors.New("the server does not answer")

// await runs f for a mount point, or joins the call that already runs for it. After a time, it leaves that running.
func (m *Mounter) await(ctx context.Context, dir string, limit time.Duration, f func() error) error {
	m.mu.Lock()
	c := m.calls[dir]
	if c == nil {
		c = &call{done: make(chan struct{})}
		m.calls[dir] = c
		go func() {
			c.err = f()
			m.mu.Lock()
			if m.calls[dir] == c {
				delete(m.calls, dir)
			}
			m.mu.Unlock()
			close(c.done)
		}()
	}
	m.mu.Unlock()

	select {
	case <-c.done:
		return c.err
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(limit):
		return fmt.Errorf("%w within %s", errNoAnswer, limit)
	}
}

// Mount implements [host.Shares].
func (m *Mounter) Mount(ctx context.Context, podID string, s host.Share) error {
	dir := filepath.Join(m.dir, podID, s.ID)
	if isMounted(dir) {
		return nil
	}

	address, err := reach(ctx, s)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	return m.await(ctx, dir, mountTime, func() error { return mount(s, address, dir) })
}

// isMounted reports whether a directory is a mount point. It does not ask the server.
func isMounted(dir string) bool {
	var stat unix.Statx_t
	err := unix.Statx(unix.AT_FDCWD, dir, unix.AT_STATX_DONT_SYNC|unix.AT_NO_AUTOMOUNT|unix.AT_SYMLINK_NOFOLLOW, 0, &stat)
	return errors.Is(err, unix.ESTALE) || (err == nil && stat.Attributes&unix.STATX_ATTR_MOUNT_ROOT != 0)
}

// Dir implements [host.Shares].
func (m *Mounter) Dir(podID, id string) (string, error) {
	dir := filepath.Join(m.dir, podID, id)
	if id == "" || !isMounted(dir) {
		return "", errNotMounted
	}
	return dir, nil
}

// points returns the mount points of a pod, except some.
func (m *Mounter) points(podID string, except []string) (dirs []string) {
	for _, id := range names(filepath.Join(m.dir, podID)) {
		if !slices.Contains(except, id) {
			dirs = append(dirs, filepath.Join(m.dir, podID, id))
		}
	}
	return dirs
}

// names lists a directory without looking at its entries. One that can't be read has none.
func names(dir string) []string {
	f, err := os.Open(dir)
	if err != nil {
		return nil
	}
	defer f.Close()
	list, _ := f.Readdirnames(0)
	return list
}

// Prune implements [host.Shares].
func (m *Mounter) Prune(podID string, keep []string) (err error) {
	for _, dir := range m.points(podID, keep) {
		err = errors.Join(err, m.unmount(dir))
	}
	if err != nil || len(keep) > 0 {
		return err
	}
	return removeEmpty(filepath.Join(m.dir, podID))
}

// Sweep unmounts the shares of all pods that are not kept.
func (m *Mounter) Sweep(kept func(podID string) bool) (err error) {
	for _, podID := range names(m.dir) {
		if !kept(podID) {
			err = errors.Join(err, m.Prune(podID, nil))
		}
	}
	return err
}

// None keeps no pod.
func None(string) bool { return false }

// Purge unmounts all shares, and removes their directory.
func (m *Mounter) Purge() error {
	if err := m.Sweep(None); err != nil {
		return err
	}
	err := removeEmpty(m.dir)
	_ = removeEmpty(root) // other peers of a lab may still use it
	return err
}

func removeEmpty(dir string) error {
	if err := unix.Rmdir(dir); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("remove %s: %w", dir, err)
	}
	return nil
}

// unmount detaches a share and removes its mount point. That keeps a mount which is still in progress from being attached.
func (m *Mounter) unmount(dir string) error {
	m.mu.Lock()
	waits := m.calls[dir] != nil
	delete(m.calls, dir) // a later mount must not join it
	delete(m.doubts, dir)
	m.mu.Unlock()

	if isMounted(dir) {
		if waits {
			abortCalls(dir)
		}
		// It takes effect at once. The rest of the call may wait for the server.
		cmd := exec.Command("umount", "--lazy", "--no-canonicalize", "--internal-only", "--no-mtab", dir)
		if err := linux.InMachineMounts(cmd.Start); err != nil {
			return fmt.Errorf("unmount a share: %w", err)
		}
		ended := make(chan error, 1) // the only result
		go func() { ended <- cmd.Wait() }()
		select {
		case <-ended: // the removal shows whether it has worked
		case <-time.After(unmountTime):
		}
	}
	return removeEmpty(dir)
}
