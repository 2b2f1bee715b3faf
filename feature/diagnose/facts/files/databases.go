package files

import (
	"errors"
	"path"

	"golang.org/x/sys/unix"
)

// markers are files in the data directories of PostgreSQL, MySQL and MongoDB that no server replaces. Any other file may be that of a
// spool or a cache, whose loss is intended.
var markers = []string{"PG_VERSION", "ibdata1", "WiredTiger"}

// Databases holds the birth time of each data directory's marker, by relative path. A server often fills a volume again between two
// looks, with the same names and inode numbers. The times are zero if the file system has none.
type Databases map[string]unix.StatxTimestamp

// Databases finds the data directories of a volume: its own directory, or else those at its top.
func (t Top) Databases() Databases {
	found := Databases{}
	search := func(dir string) {
		for _, name := range markers {
			if born, err := birthOf(path.Join(t.path, dir, name)); err == nil {
				found[path.Join(dir, name)] = born
			}
		}
	}

	search(".")
	if len(found) > 0 {
		return found
	}
	for _, e := range t.Entries {
		if e.Dir {
			search(e.Name)
		}
	}
	return found
}

// HasLost reports whether a volume had databases, and each was removed or replaced.
func (t Top) HasLost(earlier Databases) bool {
	for name, before := range earlier { // the order has no effect
		born, err := birthOf(path.Join(t.path, name))
		gone := errors.Is(err, unix.ENOENT) || (err == nil && born != before)
		if !gone {
			return false
		}
	}
	return len(earlier) > 0
}

func birthOf(name string) (unix.StatxTimestamp, error) {
	var stat unix.Statx_t
	err := unix.Statx(unix.AT_FDCWD, name, unix.AT_SYMLINK_NOFOLLOW, unix.STATX_BTIME, &stat)
	return stat.Btime, err
}
