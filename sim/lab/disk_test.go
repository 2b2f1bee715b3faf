//go:build system

package lab

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// withDisk returns a lab of one machine that has nothing but its disk.
func withDisk(t *testing.T, size int64) *Lab {
	t.Helper()
	if os.Geteuid() != 0 {
		t.Skip("mounting a file system needs root")
	}
	l, err := Open(Config{Name: fmt.Sprint("d", os.Getpid()), Nodes: 1, Disk: size})
	must(t, err)
	must(t, l.save())
	t.Cleanup(func() {
		must(t, l.powerOffDisk(1))
		must(t, os.RemoveAll(l.dir()))
	})
	must(t, l.mountDisk(t.Context(), 1))
	return l
}

func TestPowerCutLosesUnsyncedData(t *testing.T) {
	l := withDisk(t, MinDisk)
	f, err := os.Create(l.dataDir(1) + "/file")
	must(t, err)
	_, err = f.WriteString("synced")
	must(t, errors.Join(err, f.Sync()))
	_, err = f.WriteString(", and more")
	must(t, errors.Join(err, f.Close()))

	must(t, l.powerOffDisk(1))
	must(t, l.mountDisk(t.Context(), 1))

	if got, err := os.ReadFile(f.Name()); string(got) != "synced" {
		t.Errorf("the file has %q: %v", got, err)
	}
}

// Each program that `ip netns exec` starts has a mount namespace, with a copy of the mounts of that time.
func TestPowerCutEndsTheMountsOfOtherNamespaces(t *testing.T) {
	l := withDisk(t, MinDisk)
	other := exec.CommandContext(t.Context(), "cat")
	other.SysProcAttr = &syscall.SysProcAttr{Unshareflags: unix.CLONE_NEWNS}
	input, err := other.StdinPipe()
	must(t, errors.Join(err, other.Start()))

	must(t, l.powerOffDisk(1))
	must(t, l.mountDisk(t.Context(), 1))

	must(t, errors.Join(input.Close(), other.Wait()))
}

func TestBrokenDiskFailsUntilAReboot(t *testing.T) {
	l := withDisk(t, MinDisk)
	write := func() error { return os.WriteFile(l.dataDir(1)+"/file", nil, 0o600) }

	must(t, l.Break(1))
	must(t, l.Break(1))
	if err := write(); !errors.Is(err, unix.EIO) {
		t.Errorf("write to a broken disk: %v", err)
	}

	must(t, l.powerOffDisk(1))
	if err := l.Break(1); err == nil || !strings.Contains(err.Error(), "m1 is off") {
		t.Errorf("break the disk of a machine that is off: %v", err)
	}
	must(t, l.mountDisk(t.Context(), 1))
	must(t, write())
}

func TestBreakNeedsOwnDisks(t *testing.T) {
	if err := withDisk(t, 0).Break(1); err == nil || !strings.Contains(err.Error(), "--disk") {
		t.Error(err)
	}
}
