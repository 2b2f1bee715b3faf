package drbd

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"

	"starling.dev/starling/netstack/linux"
)

// sectorSize is that of the volumes' file systems. With a smaller one, some disks would refuse direct I/O.
const sectorSize = 4096

// openLoop gives a file a loop device, which lasts until its last user closes it. With direct I/O, writing needs no free page cache.
func openLoop(path string) (loop *os.File, err error) {
	var file *os.File
	err = linux.InMachineMounts(func() (err error) { // the device outlives the peer's own mounts
		file, err = os.OpenFile(path, os.O_RDWR, 0)
		return err
	})
	if err != nil {
		return nil, err
	}
	defer file.Close()
	control, err := os.Open("/dev/loop-control")
	if err != nil {
		return nil, err
	}
	defer control.Close()

	err = whileBusy(func() (err error) { // another program may take the free device first
		loop, err = configureLoop(control, file)
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("give %s a loop device: %w", path, err)
	}
	return loop, nil
}

func configureLoop(control, file *os.File) (*os.File, error) {
	number, err := unix.IoctlRetInt(int(control.Fd()), unix.LOOP_CTL_GET_FREE)
	if err != nil {
		return nil, err
	}
	loop, err := os.OpenFile(fmt.Sprint("/dev/loop", number), os.O_RDWR, 0)
	if err != nil {
		return nil, err
	}

	config := unix.LoopConfig{Fd: uint32(file.Fd()), Size: sectorSize}
	config.Info.Flags = unix.LO_FLAGS_AUTOCLEAR | unix.LO_FLAGS_DIRECT_IO
	if err := unix.IoctlLoopConfigure(int(loop.Fd()), &config); err != nil {
		return nil, errors.Join(err, loop.Close())
	}
	return loop, nil
}

// eachLoop visits the loop devices of a file.
func eachLoop(path string, visit func(loop *os.File) error) error {
	var stat unix.Stat_t
	if err := unix.Stat(path, &stat); err != nil {
		return &os.PathError{Op: "stat", Path: path, Err: err}
	}

	var failed error
	bound, _ := filepath.Glob("/sys/block/loop*/loop") // the pattern is valid
	for _, dir := range bound {
		loop, err := os.Open("/dev/" + filepath.Base(filepath.Dir(dir)))
		if err != nil {
			continue // it has just ended
		}
		info, err := unix.IoctlLoopGetStatus64(int(loop.Fd()))
		if err == nil && info.Device == stat.Dev && info.Inode == stat.Ino {
			failed = errors.Join(failed, visit(loop))
		}
		_ = loop.Close() // it was only read
	}
	return failed
}

// awaitUnused fails if a file keeps a loop device. An unmounted file system lives on while a program has one of its files open.
func awaitUnused(path string) error {
	return whileBusy(func() error {
		return eachLoop(path, func(loop *os.File) error {
			return fmt.Errorf("a program still uses the files of %s, through %s: %w", path, loop.Name(), unix.EBUSY)
		})
	})
}

func updateCapacity(path string) error {
	return eachLoop(path, func(loop *os.File) error {
		return os.NewSyscallError("grow "+loop.Name(), unix.IoctlSetInt(int(loop.Fd()), unix.LOOP_SET_CAPACITY, 0))
	})
}
