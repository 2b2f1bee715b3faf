//go:build system

package drbd

import (
	"bytes"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
)

func TestTheSyncAttributeMakesFlushesNeedless(t *testing.T) {
	// Another test's container may have got a copy of the first mount, and XFS refuses a second one with the same UUID.
	for fs, options := range map[string]string{"ext4": "loop", "xfs": "loop,nouuid", "btrfs": "loop"} {
		for name, block := range map[string]int{"old data": 0, "reserved block": 100, "hole": 300} {
			t.Run(fs+"/"+name, func(t *testing.T) {
				platter, dir := cachedDisk(t, fs)
				image := filepath.Join(dir, "image")
				must(t, os.WriteFile(image, make([]byte, sectorSize), 0o600))
				run(t, "fallocate", "--length=1M", image)
				run(t, "truncate", "--size=2M", image)
				loop, err := openLoop(image)
				must(t, err)
				defer loop.Close()
				must(t, setSyncAttribute(image, true))
				run(t, "sync", "--file-system", dir)

				write := exec.Command("dd", "of="+loop.Name(), "bs=4096", "seek="+strconv.Itoa(block), "conv=sync", "oflag=direct")
				write.Stdin = strings.NewReader("kept")
				must(t, write.Run())
				run(t, "cp", "--sparse=always", platter, platter+".cut")

				must(t, loop.Close())
				must(t, whileBusy(func() error { return unix.Unmount(dir, 0) }))
				run(t, "mount", "-o", options, platter+".cut", dir)
				data, err := os.ReadFile(image)
				must(t, err)
				if !bytes.HasPrefix(data[block*sectorSize:], []byte("kept")) {
					t.Error("the power cut has lost the write")
				}
			})
		}
	}
}

func TestTheSyncAttributeLastsAsLongAsTheDevice(t *testing.T) {
	_, dir := cachedDisk(t, "ext4")
	d := Device{Dir: dir}
	run(t, "fallocate", "--length=1M", d.image())
	run(t, "chattr", "+S", d.image())
	isSet := func() bool { return strings.Contains(run(t, "lsattr", "-l", d.image()), "Synchronous_Updates") }
	loop, err := openLoop(d.image())
	must(t, err)

	if d.EndWriteThrough(); !isSet() {
		t.Error("a device has lost the attribute")
	}
	must(t, loop.Close())
	if d.EndWriteThrough(); isSet() {
		t.Error("an unused image keeps the attribute")
	}
}

func TestOtherFileSystemsKeepTheirFlushes(t *testing.T) {
	d := Device{Dir: mount(t, "-t", "tmpfs", "none")}
	must(t, os.WriteFile(d.image(), nil, 0o600))
	if err := setSyncAttribute(d.image(), true); !errors.Is(err, errors.ErrUnsupported) {
		t.Errorf("set the attribute on tmpfs: %v", err)
	}
}

// cachedDisk mounts a disk whose write cache is the page cache of a loop device. A copy of platter is its state after a power cut.
func cachedDisk(t *testing.T, fs string) (platter, dir string) {
	t.Helper()
	platter = filepath.Join(mount(t, "-t", "tmpfs", "none"), "platter")
	run(t, "truncate", "--size=512M", platter)
	run(t, "mkfs."+fs, "-q", platter)
	loop, err := openLoop(platter)
	must(t, err)
	defer loop.Close()
	return platter, mount(t, "-o", "loop", loop.Name())
}

func mount(t *testing.T, args ...string) string {
	t.Helper()
	if os.Getuid() != 0 {
		t.Skip("mounting a file system needs root")
	}
	dir := t.TempDir()
	run(t, "mount", append(args, dir)...)
	t.Cleanup(func() { run(t, "umount", "--lazy", dir) })
	return dir
}

func run(t *testing.T, program string, args ...string) string {
	t.Helper()
	out, err := output(program, args...)
	must(t, err)
	return out
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
