//go:build system

package migrate

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
)

// smallDisk mounts a file system of 128 MiB.
func smallDisk(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	if err := unix.Mount("tmpfs", dir, "tmpfs", 0, "size=128m"); err != nil {
		t.Skipf("mounting a tmpfs needs root: %v", err)
	}
	t.Cleanup(func() { check(t, unix.Unmount(dir, unix.MNT_DETACH)) })
	return dir
}

func TestVolumesStayOnTheirDisk(t *testing.T) {
	cfg, disk := thaw(t, "m1"), smallDisk(t)
	before := tree(t, cfg.Dir)
	link, target := filepath.Join(cfg.Dir, volumesDir), filepath.Join(disk, volumesDir)
	check(t, copyTree(t.Context(), link, target), os.RemoveAll(link), os.Symlink(target, link))

	if err := refusal(t, cfg); !strings.Contains(err.Error(), "whole data directory") {
		t.Fatal(err)
	}

	// The advice works.
	whole := filepath.Join(disk, "starling")
	check(t, os.Remove(link), copyTree(t.Context(), cfg.Dir, whole), os.Rename(target, filepath.Join(whole, volumesDir)))
	check(t, os.RemoveAll(cfg.Dir), os.Symlink(whole, cfg.Dir), Migrate(t.Context(), cfg))
	checkWhole(t, cfg, before)
}

func TestLackOfSpaceStopsNoPod(t *testing.T) {
	cfg, disk := thaw(t, "m1"), smallDisk(t)
	check(t, copyTree(t.Context(), cfg.Dir, disk))
	cfg.Dir = disk
	large := filepath.Join(oldData(cfg), "large")
	check(t, os.WriteFile(large, []byte(strings.Repeat("x", 64<<20)), 0o600), os.Link(large, large+"-too"))

	err := refusal(t, cfg)
	if !regexp.MustCompile(`needs 68 MiB.* has \d+ MiB free`).MatchString(err.Error()) { // the file once, and a reserve
		t.Fatal(err)
	}

	// A hole needs no space.
	check(t, os.Truncate(large, 0), os.Truncate(large, 1<<30), Migrate(t.Context(), cfg))
}
