package files

import (
	"os"
	"path"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"

	"starling.dev/starling/feature/diagnose/rules/storage"
	"starling.dev/starling/lifecycle/finding"
)

// maxDepth bounds the depth of a search.
const maxDepth = 8

// search reads a bounded part of a container's layer, or of a volume.
type search struct {
	root *os.Root // the container may replace a directory with a link at any time
	left int      // of the entries that it may read
	// partial says that entries may have been left out.
	partial bool
}

// read returns entries of a directory. It takes only half of those that are left, so that one directory does not hide all others.
func (s *search) read(dir string) []os.FileInfo {
	if s.left < 2 {
		s.partial = true
		return nil
	}
	d, err := s.root.OpenFile(dir, os.O_RDONLY|unix.O_DIRECTORY, 0)
	if err != nil {
		return nil // it was removed
	}
	defer d.Close()

	infos, _ := d.Readdir(s.left / 2) // those before an error count
	s.partial = s.partial || len(infos) == s.left/2
	s.left -= len(infos) + 1
	return infos
}

// Measure returns the disk space of a directory, or zero if it is gone or has too many files.
func Measure(dir string) storage.Tree {
	root, err := os.OpenRoot(dir)
	if err != nil {
		return storage.Tree{}
	}
	defer root.Close()

	s := search{root: root, left: 10_000}
	total, largest := s.allocated(".", maxDepth)
	switch {
	case s.partial: // the rest may be larger than all that was seen
		return storage.Tree{}
	case largest.dir == ".":
		return storage.Tree{Bytes: total}
	}
	return storage.Tree{Bytes: total, Largest: strings.ToValidUTF8(largest.dir, "?"), LargestBytes: largest.bytes}
}

// namedDepth bounds the parts of a path that is named. Deeper ones often come from a program's users.
const namedDepth = 2

type dirSize struct {
	dir   string
	bytes int64
}

// allocated returns the disk space of a directory, and the deepest file or directory that has more than half of its parent's.
func (s *search) allocated(dir string, depth int) (total int64, largest dirSize) {
	if depth == 0 || s.partial {
		s.partial = true
		return 0, dirSize{}
	}

	var most int64
	for _, info := range s.read(dir) {
		bytes := info.Sys().(*syscall.Stat_t).Blocks * 512
		inner := dirSize{path.Join(dir, info.Name()), bytes}
		if info.IsDir() {
			bytes, inner = s.allocated(inner.dir, depth-1)
		}
		total += bytes
		if bytes > most {
			most, largest = bytes, inner
		}
	}

	if most > total/2 && strings.Count(largest.dir, "/") < namedDepth && !finding.MayShowCredential(largest.dir) {
		return total, largest
	}
	return total, dirSize{dir, total}
}
