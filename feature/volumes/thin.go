package volumes

import (
	"cmp"
	"errors"
	"fmt"
	"os"

	"golang.org/x/sys/unix"

	"starling.dev/starling/internal/fsync"
)

// An image is thin while no pod writes to it: it takes only the space of its files. The file thin beside it says so.

func (k disk) isThin() bool {
	_, err := os.Lstat(k.at("thin"))
	return err == nil
}

// reservesSpace reports whether trim has anything to give back.
func (k disk) reservesSpace() bool {
	return k.sized() && !k.isPaired() && (!k.isThin() || k.length("fs/reserve") > 0)
}

func (k disk) markThin() error { return fsync.Replace(k.at("thin"), nil) }

// createThin is like create, but reserves no space.
func (n *volumeDir) createThin(k disk, size int64) error {
	if size == 0 {
		return n.create(k, 0)
	}
	if err := cmp.Or(os.MkdirAll(string(k), 0o700), k.markThin()); err != nil {
		return err
	}
	return k.create(size)
}

func (k disk) createImage(length int64) error {
	if k.isThin() {
		return cmp.Or(os.WriteFile(k.at("image"), nil, 0o600), os.Truncate(k.at("image"), length))
	}
	if err := k.room(length); err != nil {
		return err
	}
	return allocate(k.at("image"), length)
}

// thicken reserves all space of a thin image, which has become a home.
func (k disk) thicken() error {
	if !k.isThin() {
		return nil
	}
	if err := k.reserveImage(0); err != nil {
		return err
	}
	return os.Remove(k.at("thin"))
}

// reserveImage makes the image at least some bytes long, and reserves all its space.
func (k disk) reserveImage(length int64) error {
	image, err := os.OpenFile(k.at("image"), os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	defer image.Close()

	var stat unix.Stat_t
	if err := unix.Fstat(int(image.Fd()), &stat); err != nil {
		return fmt.Errorf("read the size of %s: %w", image.Name(), err)
	}
	length = max(length, stat.Size)
	if length == stat.Size && stat.Blocks*512 >= length {
		return nil
	}

	if err := k.room(length - stat.Blocks*512); err != nil {
		return err
	}
	const piece = 256 << 20 // XFS and ZFS need free space for a whole request, also where that has its blocks already
	for at := int64(0); at < length; at += piece {
		if err := unix.Fallocate(int(image.Fd()), 0, at, min(piece, length-at)); err != nil && !errors.Is(err, unix.EOPNOTSUPP) {
			return fmt.Errorf("reserve the space of %s: %w", image.Name(), errors.Join(err, image.Truncate(stat.Size)))
		}
	}
	return image.Truncate(length)
}
