//go:build system

package home

import (
	"errors"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"

	"starling.dev/starling/crdt"
	"starling.dev/starling/peer/store"
)

// A peer whose disk was full can reopen its store. The lock that it holds itself doesn't refuse it.
func TestFullDiskDoesNotLockThePeerOut(t *testing.T) {
	if os.Getuid() != 0 {
		t.Skip("mounting a small file system needs root")
	}
	dir := t.TempDir()
	if err := unix.Mount("tmpfs", dir, "tmpfs", 0, "size=96m"); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = unix.Unmount(dir, unix.MNT_DETACH) })
	h, _, err := Open(Config{Data: dir, Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	// The pod has also taken the space that the store's reserve released earlier.
	filler := filepath.Join(dir, "a pod's volume")
	if err := errors.Join(os.Remove(filepath.Join(dir, "store", "reserve")), fill(filler)); err != nil {
		t.Fatal(err)
	}
	commit := func() error {
		return h.Store.Commit(crdt.Commit{Local: []crdt.LocalWrite{{Key: "test", Value: make([]byte, 100_000)}}})
	}
	for err == nil {
		err = commit()
	}
	for range 3 {
		if err := h.reopen(); err != nil && !errors.Is(err, store.ErrDiskFull) {
			t.Fatalf("open the store again on a full disk: %v", err)
		}
	}
	if err := os.Remove(filler); err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(h.reopen(), commit(), h.Store.Close()); err != nil {
		t.Fatalf("once there is room: %v", err)
	}
}

// fill creates a file that takes all the free space of its disk.
func fill(path string) error {
	var s unix.Statfs_t
	if err := unix.Statfs(filepath.Dir(path), &s); err != nil {
		return err
	}
	f, err := os.Create(path)
	if err != nil {
		return err
	}
	return errors.Join(unix.Fallocate(int(f.Fd()), 0, 0, int64(s.Bavail)*s.Bsize), f.Close())
}

func TestAStartOnAFailedDiskNamesTheDisk(t *testing.T) {
	if os.Getuid() != 0 {
		t.Skip("mounting a file system needs root")
	}
	dir, image := t.TempDir(), filepath.Join(t.TempDir(), "disk")
	t.Cleanup(func() { _ = unix.Unmount(dir, unix.MNT_DETACH) })

	const script = `truncate -s 300M "$0" && mkfs.xfs -q "$0" && mount -o loop "$0" "$1" && xfs_io -x -c shutdown "$1"`
	if out, err := exec.Command("sh", "-c", script, image, dir).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}

	if _, _, err := Open(Config{Data: dir, Logger: slog.New(slog.DiscardHandler)}); !errors.Is(err, store.ErrDiskFailed) {
		t.Errorf("the start ends with: %v", err)
	}
}
