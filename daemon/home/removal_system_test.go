//go:build system

package home

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"
)

func TestASeparateDiskIsEmptied(t *testing.T) {
	parent := t.TempDir()
	disk := filepath.Join(parent, "volumes")
	if err := errors.Join(os.Mkdir(disk, 0o700), unix.Mount("tmpfs", disk, "tmpfs", 0, "")); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = unix.Unmount(disk, 0) })
	if err := os.WriteFile(filepath.Join(disk, "rows"), nil, 0o600); err != nil {
		t.Fatal(err)
	}

	err := removeOrEmpty(disk)
	if left, _ := os.ReadDir(disk); err != nil || len(left) > 0 {
		t.Errorf("%v remains: %v", left, err)
	}
	if removeOrEmpty(parent) == nil {
		t.Error("a mount inside the data goes unreported")
	}
}
