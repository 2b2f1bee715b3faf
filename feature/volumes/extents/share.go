package extents

import (
	"os"

	"golang.org/x/sys/unix"
)

// Share gives a range of one file the blocks of the same range of another. The range must begin at a block, and end at one or at the
// end of both files. Both files are locked meanwhile, for a time that grows with their extents.
func Share(to, from *os.File, r Range) error {
	at := uint64(r.From)
	request := unix.FileCloneRange{Src_fd: int64(from.Fd()), Src_offset: at, Src_length: uint64(r.Len()), Dest_offset: at}
	return os.NewSyscallError("share blocks", unix.IoctlFileCloneRange(int(to.Fd()), &request))
}

// Shares reports whether files in a directory can share blocks.
func Shares(dir string) bool {
	var fds [2]int
	for i := range fds {
		var err error
		if fds[i], err = unix.Open(dir, unix.O_TMPFILE|unix.O_RDWR|unix.O_CLOEXEC, 0o600); err != nil {
			return false
		}
		defer unix.Close(fds[i])
	}
	return unix.IoctlFileClone(fds[0], fds[1]) == nil
}

// Comparable reports whether files in a directory can share blocks, and have maps that show it.
func Comparable(dir string) bool {
	var s unix.Statfs_t
	_ = unix.Statfs(dir, &s) // one that can't be read has no type
	kind := uint32(s.Type)
	return (kind == unix.XFS_SUPER_MAGIC || kind == unix.BTRFS_SUPER_MAGIC) && Shares(dir)
}
