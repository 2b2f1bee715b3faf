package volumes

import (
	"cmp"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/volumes/extents"
	"starling.dev/starling/internal/fsync"
	"starling.dev/starling/lifecycle"
)

// pool is the directory of an XFS file system in a sparse image, in which a machine with ext4 keeps the data without a size.
// There, files can share blocks. The entry fs of such data is a link into the pool, so it leads nowhere until that is mounted.
// docs/adr/0475-volume-history.md gives the reasons.
type pool struct{ disk }

// poolName is no name of a volume, since those have a dot.
const poolName = "pool"

func poolIn(store string) pool { return pool{disk(filepath.Join(store, poolName))} }

// pool returns the pool of the data's store.
func (k disk) pool() pool { return poolIn(filepath.Dir(filepath.Dir(string(k)))) }

// root returns the directory fs, or the one in the pool that it links to.
func (k disk) root() string {
	target, err := os.Readlink(k.at("fs"))
	if err != nil {
		return k.at("fs")
	}
	return k.at(target)
}

// fileSystem returns the data, or its pool.
func (k disk) fileSystem() disk {
	if k.isPooled() {
		return k.pool().disk
	}
	return k
}

func (k disk) isPooled() bool { return k.root() != k.at("fs") }

// HasPool reports whether the store in a directory has data in a pool.
func HasPool(dir string) bool {
	links, _ := filepath.Glob(filepath.Join(dir, "*.*", "*", "fs")) // the pattern is valid
	return slices.ContainsFunc(links, func(link string) bool { return disk(filepath.Dir(link)).isPooled() })
}

const (
	// leastPoolDisk is the size of the smallest disk that gets a pool, and largestPool the longest image that ext4 can have.
	leastPoolDisk, largestPool = 900 << 20, 15 << 40
	// poolLog is the size of the pool's log. It is the only part that always takes space.
	poolLog = 64 << 20
)

func (p pool) exists() bool { return p.sized() }

// obstacle returns why the machine can't have a pool, or nil.
func (p pool) obstacle() error {
	if p.exists() {
		return nil
	}
	var s unix.Statfs_t
	if err := unix.Statfs(filepath.Dir(string(p.disk)), &s); err != nil {
		return err
	}
	_, missing := exec.LookPath("mkfs.xfs")
	_, noLoop := os.Stat("/dev/loop-control")

	switch {
	case s.Type != unix.EXT4_SUPER_MAGIC:
		return errors.New("its machine's disk has neither ext4, XFS with reflinks, nor btrfs")
	case int64(s.Blocks)*s.Bsize < leastPoolDisk:
		return errors.New("its machine's disk is smaller than 1Gi")
	case missing != nil:
		return errors.New("its machine lacks the package xfsprogs")
	case noLoop != nil || os.Geteuid() != 0:
		return errors.New("its machine's peer can't use loop devices")
	}
	return nil
}

// locked calls do while no other goroutine or process changes the pool's image or its mount.
func (p pool) locked(do func() error) error {
	lock, err := lockDir(string(p.disk), unix.LOCK_EX)
	if err != nil {
		return err
	}
	defer lock.Close()
	return do()
}

// create creates the pool, unless it exists. After a failure, there is none.
func (p pool) create() error {
	if err := os.MkdirAll(string(p.disk), 0o700); err != nil {
		return err
	}
	return p.locked(func() error {
		if p.exists() {
			return nil
		}
		err := p.format()
		if err == nil {
			err = p.attach()
		}
		if err != nil {
			return errors.Join(err, p.unmount(), os.RemoveAll(p.at("image")))
		}
		return nil
	})
}

func (p pool) format() error {
	if err := p.disk.room(2 * poolLog); err != nil {
		return err
	}
	next := p.at("image.new")
	defer os.Remove(next)
	err := fsync.Create(next, func(io.Writer) error { return os.Truncate(next, p.wantedLength()) })
	if err == nil {
		err = run("mkfs.xfs", "-q", "-K", "-m", "reflink=1,rmapbt=0", "-s", "size=4096", "-l", fmt.Sprint("size=", poolLog), next)
	}
	if err != nil {
		return err
	}
	return cmp.Or(os.Rename(next, p.at("image")), fsync.Dir(string(p.disk)), fsync.Dir(filepath.Dir(string(p.disk))))
}

// wantedLength is that of the machine's disk, so that programs see the figures that they would see there.
func (p pool) wantedLength() int64 {
	total, _ := space(string(p.disk))
	return min(total, largestPool) &^ (1<<20 - 1)
}

// ready mounts the pool, unless it is mounted.
func (p pool) ready() error {
	if p.device() != "" && !p.failed() {
		return nil
	}
	return p.locked(p.attach)
}

// attach mounts the pool, and limits it to the space of the machine's disk. The caller has locked it.
func (p pool) attach() error {
	if !p.exists() {
		return &lifecycle.Error{Code: api.VolumeLost, Wait: true, Message: "its data is missing: there is no " + p.at("image")}
	}
	if p.device() == "" && p.isTight() {
		_ = os.Remove(p.at(ballastFile)) // replaying the log takes space
	}
	if err := p.mount(); err != nil {
		return err
	}
	return p.leaveFree(p.available())
}

// link gives new data a directory in the pool. Its name is random, so it never meets the files of data whose record is lost.
func (p pool) link(k disk) error {
	if err := cmp.Or(p.ready(), os.MkdirAll(string(k), 0o700)); err != nil {
		return err
	}
	name := fmt.Sprintf("%s.%s.%s", filepath.Base(filepath.Dir(string(k))), filepath.Base(string(k)), strings.ToLower(rand.Text()[:8]))
	if err := os.Symlink(filepath.Join("..", "..", poolName, "fs", name), k.at("fs")); err != nil {
		return err
	}
	return cmp.Or(os.Mkdir(k.root(), 0o700), fsync.Dir(p.at("fs")))
}

// removeFromPool removes the files of data, durably.
func (k disk) removeFromPool() error {
	p := k.pool()
	if !p.exists() {
		return nil
	}
	if err := p.ready(); err != nil {
		return err
	}
	return cmp.Or(os.RemoveAll(k.root()), fsync.Dir(p.at("fs")))
}

// sharesBlocks reports whether the store's own disk can keep histories. Once it has said so, it is not asked again.
func (s *Store) sharesBlocks() bool {
	if !s.isComparable.Load() {
		s.isComparable.Store(extents.Comparable(s.Dir))
	}
	return s.isComparable.Load()
}

// place decides where new data without a size goes: into the pool, if that is how its files can share blocks.
// A machine that can't have a pool keeps plain directories.
func (n *volumeDir) place(k disk) error {
	p := k.pool()
	if err := os.MkdirAll(n.owner.Dir, 0o700); err != nil {
		return err
	}
	if !n.owner.Pools || !n.known().Upgraded || n.owner.sharesBlocks() || p.obstacle() != nil {
		return nil
	}
	if err := p.create(); err != nil {
		n.owner.Log.Warn("can't create the pool, so a new volume has no history", "error", err)
		return nil
	}
	return p.link(k)
}

// create creates empty data, durably.
func (n *volumeDir) create(k disk, size int64) error {
	if size == 0 {
		if err := n.place(k); err != nil {
			return err
		}
	}
	return k.create(size)
}
