package rootfs

import (
	"cmp"
	"fmt"
	"io/fs"
	"os"
	"path"
	"syscall"

	"golang.org/x/sys/unix"

	"starling.dev/starling/kinds/host"
)

// ownRoot gives the root of a volume its mode and owner, once: a container may change them. A volume that got its data
// without them stays as it is. Exact attributes replace earlier ones until a container has changed them, or has written
// to the volume: it would lose its access.
func (v volume) ownRoot(m host.Mount) error {
	a := m.Root
	info, err := v.dir.Stat()
	if err != nil {
		return err
	}
	stat := info.Sys().(*syscall.Stat_t)
	have, wanted := fmt.Sprint(info.Mode(), stat.Uid, stat.Gid), fmt.Sprint(a.Mode, a.UID, a.GID)

	recorded := make([]byte, 64)
	n, err := unix.Fgetxattr(int(v.dir.Fd()), host.RootRecord, recorded)
	if err == nil && (!m.Exact || string(recorded[:n]) != have || have == wanted || !v.holdsOnlyCopies(m.Files)) {
		return nil
	}
	if err != nil && !v.isNew() {
		return nil
	}

	if err := cmp.Or(v.dir.Chown(a.UID, a.GID), v.dir.Chmod(a.Mode)); err != nil {
		return fmt.Errorf("set the mode and owner: %w", err)
	}
	_ = unix.Fsetxattr(int(v.dir.Fd()), host.RootRecord, []byte(wanted), 0) // without it, they are set while the volume is empty
	return nil
}

// holdsOnlyCopies reports whether no container has added or changed a file or directory. files is the source of the copies, or "".
func (v volume) holdsOnlyCopies(files string) bool {
	copied, parents := v.copied(), map[string]bool{".": true}
	for name := range copied {
		for dir := path.Dir(name); dir != path.Dir(dir); dir = path.Dir(dir) {
			parents[dir] = true
		}
	}
	isCopiedDir := func(name string) bool { // the ledger has no empty directories
		_, err := os.Lstat(path.Join(files, name))
		return parents[name] || (files != "" && err == nil)
	}

	return fs.WalkDir(v.FS(), ".", func(name string, e fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case name == ledger || name == temporary:
		case e.IsDir() && isCopiedDir(name):
		case e.IsDir() || !v.isReplaceable(name, copied[name]):
			return fs.ErrExist
		}
		return nil
	}) == nil
}
