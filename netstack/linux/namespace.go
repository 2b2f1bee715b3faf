package linux

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"

	"golang.org/x/sys/unix"
)

const threadNamespace = "/proc/thread-self/ns/net"

// Within runs f on a thread in the network namespace that is open at fd, and waits for it.
// Processes and sockets that f starts belong to that namespace; goroutines don't.
func Within(fd int, f func() error) error {
	return onThread(func() error {
		if err := unix.Setns(fd, unix.CLONE_NEWNET); err != nil {
			return fmt.Errorf("enter network namespace: %w", err)
		}
		return f()
	})
}

// onThread runs f on a locked thread, so that f may change the thread's network namespace.
// Afterwards the thread returns to its namespace. If it can't, it exits with its goroutine.
func onThread(f func() error) error {
	done := make(chan error, 1) // has room for the result, so that the goroutine always ends
	go func() {
		runtime.LockOSThread()
		home, err := unix.Open(threadNamespace, unix.O_RDONLY|unix.O_CLOEXEC, 0)
		if err != nil {
			done <- fmt.Errorf("open the thread's network namespace: %w", err)
			return
		}
		defer unix.Close(home)
		err = f()
		if unix.Setns(home, unix.CLONE_NEWNET) == nil {
			runtime.UnlockOSThread()
		}
		done <- err
	}()
	return <-done
}

// OpenNamespace opens the named network namespace bound at path, or the process's own if path is
// empty. The caller closes it. The error is fs.ErrNotExist if there is no namespace, or only the
// plain file that a reboot leaves.
func OpenNamespace(path string) (fd int, err error) {
	if path == "" {
		path = threadNamespace // of a thread that is in the process's namespace
	}
	fd, err = unix.Open(path, unix.O_RDONLY|unix.O_CLOEXEC, 0)
	if err != nil {
		return -1, &fs.PathError{Op: "open network namespace", Path: path, Err: err}
	}
	var st unix.Statfs_t
	if err := unix.Fstatfs(fd, &st); err != nil {
		unix.Close(fd)
		return -1, &fs.PathError{Op: "open network namespace", Path: path, Err: err}
	}
	if st.Type != unix.NSFS_MAGIC {
		unix.Close(fd)
		return -1, &fs.PathError{Op: "open network namespace", Path: path, Err: fs.ErrNotExist}
	}
	return fd, nil
}

// MakeNamespace opens the network namespace bound at path, and creates it if it does not exist. The
// caller closes it.
func MakeNamespace(path string) (fd int, made bool, err error) {
	fd, err = OpenNamespace(path)
	if !errors.Is(err, fs.ErrNotExist) {
		return fd, false, err
	}
	if err := InMachineMounts(func() error { return makeNamespaceDir(filepath.Dir(path)) }); err != nil {
		return -1, false, fmt.Errorf("make the directory of network namespaces: %w", err)
	}
	f, err := os.OpenFile(path, os.O_RDONLY|os.O_CREATE, 0o444)
	if err != nil {
		return -1, false, fmt.Errorf("make network namespace: %w", err)
	}
	f.Close()
	err = InMachineMounts(func() error {
		if err := unix.Unshare(unix.CLONE_NEWNET); err != nil {
			return err
		}
		return unix.Mount(threadNamespace, path, "none", unix.MS_BIND, "")
	})
	if err != nil {
		return -1, false, fmt.Errorf("make network namespace %s: %w", path, err)
	}
	fd, err = OpenNamespace(path)
	return fd, true, err
}

// makeNamespaceDir creates a directory for namespaces. The system's directory must be a shared mount point. Otherwise
// the first `ip netns add` mounts over it, and the namespaces below that mount can't be removed any more.
func makeNamespaceDir(dir string) error {
	if err := os.MkdirAll(dir, 0o755); err != nil || dir != DefaultNamespaces {
		return err
	}
	lock, err := os.Open(dir)
	if err != nil {
		return err
	}
	defer lock.Close()
	_ = unix.Flock(int(lock.Fd()), unix.LOCK_EX) // as ip does, so that only one process mounts
	share := func() error { return unix.Mount("", dir, "none", unix.MS_SHARED|unix.MS_REC, "") }
	if err := share(); !errors.Is(err, unix.EINVAL) {
		return err
	}
	return errors.Join(unix.Mount(dir, dir, "none", unix.MS_BIND|unix.MS_REC, ""), share())
}

// InMachineMounts is onThread in the mount namespace that a sandboxed service names in its environment.
// Mounts in the service's own would be hidden from containerd, and end with the peer.
func InMachineMounts(f func() error) error {
	path := os.Getenv("STARLING_MOUNT_NAMESPACE")
	if path == "" {
		return onThread(f)
	}
	machine, err := os.Open(path)
	if err != nil {
		return err
	}
	defer machine.Close()
	home, err := os.Open("/proc/thread-self/ns/mnt")
	if err != nil {
		return err
	}
	defer home.Close()
	return onThread(func() error {
		runtime.LockOSThread() // permanently: the thread no longer shares the working directory
		if err := errors.Join(unix.Unshare(unix.CLONE_FS), unix.Setns(int(machine.Fd()), unix.CLONE_NEWNS)); err != nil {
			return fmt.Errorf("enter the machine's mount namespace: %w", err)
		}
		return errors.Join(f(), unix.Setns(int(home.Fd()), unix.CLONE_NEWNS))
	})
}

// RemoveNamespace unbinds and removes a named network namespace. Running processes keep it alive,
// without a name. It is no error if the namespace does not exist.
func RemoveNamespace(path string) error {
	for {
		err := InMachineMounts(func() error { return unix.Unmount(path, unix.MNT_DETACH|unix.UMOUNT_NOFOLLOW) })
		if errors.Is(err, unix.EINVAL) || errors.Is(err, unix.ENOENT) {
			break // nothing is mounted there any more
		}
		if err != nil {
			return fmt.Errorf("unbind network namespace %s: %w", path, err)
		}
	}
	if err := os.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("remove network namespace: %w", err)
	}
	return nil
}
