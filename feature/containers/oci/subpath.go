package oci

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"strings"

	"golang.org/x/sys/unix"

	"starling.dev/starling/netstack/linux"
)

// pinSubpath makes a part of a volume appear at another path. Its JSON is stored with containers.
type pinSubpath struct {
	Volume string `json:"volume"` // its directory
	Name   string `json:"name"`   // relative to Volume
	At     string `json:"at"`
	Create bool   `json:"create,omitempty"` // whether missing directories are created
}

// Mount mounts the pin where containerd sees it, instead of any that an interrupted attempt has left.
func (p pinSubpath) Mount() error {
	if err := cmp.Or(removeSubpaths(p.At), os.MkdirAll(path.Dir(p.At), 0o700)); err != nil {
		return err
	}

	return linux.InMachineMounts(func() error {
		part, err := p.open()
		switch {
		case errors.Is(err, unix.EXDEV):
			return fmt.Errorf("a link leads the subpath %s out of its volume; remove the link, or make it relative", p.Name)
		case errors.Is(err, fs.ErrNotExist):
			return fmt.Errorf("its volume has no subpath %s; create that from a container that mounts the whole volume", p.Name)
		case err != nil:
			return fmt.Errorf("open the subpath %s: %w", p.Name, err)
		}
		defer unix.Close(part)

		if err := bindSubpath(part, p.At); err != nil {
			return fmt.Errorf("mount the subpath %s: %w", p.Name, err)
		}
		return nil
	})
}

// open returns a descriptor of the subpath.
func (p pinSubpath) open() (int, error) {
	top, err := unix.Open(p.Volume, unix.O_PATH|unix.O_DIRECTORY|unix.O_CLOEXEC, 0)
	if err != nil {
		return -1, err
	}
	defer unix.Close(top)

	part, err := openBeneath(top, p.Name, unix.O_PATH)
	if !p.Create || !errors.Is(err, fs.ErrNotExist) {
		return part, err
	}

	parent := "."
	for name := range strings.SplitSeq(p.Name, "/") {
		if err := makeDir(top, parent, name); err != nil && !errors.Is(err, fs.ErrExist) {
			return -1, err
		}
		parent = path.Join(parent, name)
	}
	return openBeneath(top, p.Name, unix.O_PATH)
}

// openBeneath fails with EXDEV if the path leaves the directory.
func openBeneath(dir int, name string, flags uint64) (int, error) {
	return unix.Openat2(dir, name, &unix.OpenHow{Flags: flags | unix.O_CLOEXEC, Resolve: unix.RESOLVE_BENEATH | unix.RESOLVE_NO_MAGICLINKS})
}

// makeDir creates a directory in a volume, with the mode and owner of the volume's top.
func makeDir(top int, parent, name string) error {
	dir, err := openBeneath(top, parent, unix.O_PATH)
	if err != nil {
		return err
	}
	defer unix.Close(dir)

	var model unix.Stat_t
	if err := cmp.Or(unix.Fstat(top, &model), unix.Mkdirat(dir, name, 0o755)); err != nil {
		return err
	}

	made, err := openBeneath(dir, name, unix.O_DIRECTORY|unix.O_NOFOLLOW)
	if err != nil {
		return err
	}
	defer unix.Close(made)
	return cmp.Or(unix.Fchown(made, int(model.Uid), int(model.Gid)), unix.Fchmod(made, model.Mode&^unix.S_IFMT))
}

// bindSubpath mounts an open file at a new path.
func bindSubpath(fd int, at string) error {
	var stat unix.Stat_t
	err := unix.Fstat(fd, &stat)
	switch {
	case err != nil:
	case stat.Mode&unix.S_IFMT == unix.S_IFDIR:
		err = os.Mkdir(at, 0o700)
	default:
		err = os.WriteFile(at, nil, 0o600)
	}
	if err != nil {
		return err
	}
	return unix.Mount(fmt.Sprint("/proc/self/fd/", fd), at, "", unix.MS_BIND, "")
}

// removeSubpaths removes the pin at a path, if there is one. It never deletes a file of the volume.
func removeSubpaths(at string) error {
	return linux.InMachineMounts(func() error {
		_ = unix.Unmount(at, unix.MNT_DETACH|unix.UMOUNT_NOFOLLOW) // if it stays mounted, the removal fails
		if err := os.Remove(at); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("unmount a subpath: %w", err)
		}
		return nil
	})
}
