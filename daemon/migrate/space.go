package migrate

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"golang.org/x/sys/unix"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/volumes/extents"
)

// checkSpace refuses a data directory whose disk has no room for the copies of a machine's volumes.
func checkSpace(dir, machine string, volumes []oldVolume) error {
	shares := extents.Shares(dir)
	var need uint64
	for _, v := range volumes {
		from := v.source(dir, machine)
		if from == "" || (shares && !onOtherDisk(from, dir)) {
			continue
		}

		size, err := diskUsage(from)
		if err != nil {
			return fmt.Errorf("measure the data of %s: %w", v.key, err)
		}
		need += size
	}

	var disk unix.Statfs_t
	if err := unix.Statfs(dir, &disk); err != nil {
		return fmt.Errorf("measure the free space: %w", err)
	}

	const mib = 1 << 20
	need += need / 20 // the pods still write
	if free := disk.Bavail * uint64(disk.Bsize); need > free {
		return api.Errorf(api.DiskFull, "the migration of %s needs %d MiB for a copy of the volumes, and its disk has %d MiB free; "+
			"free some space, or move the whole data directory to a larger disk (see %s)", dir, (need+mib-1)/mib, free/mib, guide)
	}
	return nil
}

// diskUsage returns the bytes that a tree occupies, without holes and with each hard link once. Pods may still write to it.
func diskUsage(dir string) (uint64, error) {
	var total uint64
	linked := map[uint64]bool{}
	err := filepath.Walk(dir+"/", func(_ string, info fs.FileInfo, err error) error { // the slash follows a link
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		if err != nil {
			return err
		}

		stat := info.Sys().(*syscall.Stat_t)
		if !info.IsDir() && stat.Nlink > 1 {
			if linked[stat.Ino] {
				return nil
			}
			linked[stat.Ino] = true
		}
		total += uint64(stat.Blocks) * 512
		return nil
	})
	return total, err
}

// onOtherDisk reports whether two paths exist, and lead to different file systems.
func onOtherDisk(a, b string) bool {
	first, errFirst := os.Stat(a)
	second, errSecond := os.Stat(b)
	return errFirst == nil && errSecond == nil && first.Sys().(*syscall.Stat_t).Dev != second.Sys().(*syscall.Stat_t).Dev
}
