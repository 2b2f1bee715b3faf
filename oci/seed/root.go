package seed

import (
	"cmp"
	"fmt"
	"syscall"

	"golang.org/x/sys/unix"

	"starling.dev/starling/host"
)

// rootRecord is the extended attribute of a volume's root with the mode and owner that it was last given. Containers
// can't see it, and it moves with the volume.
const rootRecord = "trusted.starling.root"

// ownRoot gives the root of a volume its mode and owner, once: a container may change them. A volume that got its data
// without them stays as it is. With again, later attributes replace earlier ones that no container has changed.
func (v volume) ownRoot(a host.Attributes, again bool) error {
	info, err := v.dir.Stat()
	if err != nil {
		return err
	}
	stat := info.Sys().(*syscall.Stat_t)
	have, wanted := fmt.Sprint(info.Mode(), stat.Uid, stat.Gid), fmt.Sprint(a.Mode, a.UID, a.GID)

	recorded := make([]byte, 64)
	n, err := unix.Fgetxattr(int(v.dir.Fd()), rootRecord, recorded)
	if err == nil && (!again || string(recorded[:n]) != have || have == wanted) {
		return nil
	}
	if err != nil && !v.isNew() {
		return nil
	}

	if err := cmp.Or(v.dir.Chown(a.UID, a.GID), v.dir.Chmod(a.Mode)); err != nil {
		return fmt.Errorf("set the mode and owner: %w", err)
	}
	_ = unix.Fsetxattr(int(v.dir.Fd()), rootRecord, []byte(wanted), 0) // without it, they are set while the volume is empty
	return nil
}
