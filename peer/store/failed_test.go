//go:build system

package store

import (
	"errors"
	"path/filepath"
	"testing"
)

// On a disk that has died, the store returns errors. It neither ends the process nor hangs.
func TestFailedDiskGivesErrors(t *testing.T) {
	for _, fs := range []string{"xfs", "ext4"} {
		t.Run(fs, func(t *testing.T) {
			base := smallDisk(t, 400)
			image, disk := filepath.Join(base, "image"), filepath.Join(base, "mnt")
			run(t, "truncate", "--size=320M", image)
			run(t, "mkfs."+fs, "-q", image)
			mountImage(t, image, disk)
			cfg := testConfig(filepath.Join(disk, "store"))
			s, err := Open(cfg)
			if err != nil {
				t.Fatal(err)
			}
			mustCommit(t, s, one(1))
			if err := s.highWater.settle(); err != nil {
				t.Fatal(err)
			}

			run(t, "xfs_io", "-x", "-c", "shutdown", disk)

			if err := s.Commit(one(2)); !errors.Is(err, ErrBroken) || !errors.Is(err, ErrDiskFailed) {
				t.Errorf("commit: %v", err)
			}
			if err := s.Close(); !errors.Is(err, ErrDiskFailed) {
				t.Errorf("close: %v", err)
			}
		})
	}
}
