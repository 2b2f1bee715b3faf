package checks

import (
	"iter"
	"os"
	"path"
	"slices"
	"strings"

	"golang.org/x/sys/unix"
)

const (
	// muchWritten is the size in bytes above which the files in a container's layer may be its data.
	muchWritten = 4 << 20
	// layerEntries and layerDepth bound the search in one layer.
	layerEntries = 1000
	layerDepth   = 8
)

// scratchDirs are the names of directories whose files nobody expects to last.
var scratchDirs = []string{"tmp", "run", "log", "logs", "cache", ".cache", ".npm", "__pycache__", "node_modules"}

// holdsData reports whether programs usually keep their data in a directory.
func holdsData(dir string) bool {
	below := func(top string) bool { return strings.HasPrefix(dir+"/", top+"/") }
	return slices.ContainsFunc([]string{"/var/lib", "/data", "/srv", "/bitnami"}, below) &&
		!slices.ContainsFunc([]string{"/var/lib/apt", "/var/lib/dpkg", "/var/lib/logrotate", "/var/lib/nginx", "/var/lib/php"}, below)
}

// layerSearch measures a part of a layer or of a volume.
type layerSearch struct {
	root *os.Root // the container may replace a directory with a link at any time
	left int      // of the entries that it may read
	// partial says that entries may have been left out.
	partial bool
}

// busiestDir returns the deepest directory that has most of the bytes in a container's layer, as the container names it, and its
// size. That is a lower bound if the layer has many files.
func busiestDir(layer string) (dir string, bytes int64) {
	root, err := os.OpenRoot(layer)
	if err != nil {
		return "", 0 // the container has ended
	}
	defer root.Close()

	search := layerSearch{root: root, left: layerEntries}
	_, busiest := search.measure(".")
	return path.Join("/", busiest.dir), busiest.bytes
}

type dirSize struct {
	dir   string
	bytes int64
}

// measure returns the size of a directory, and the deepest directory at or below it that has most of that.
func (s *layerSearch) measure(dir string) (total int64, busiest dirSize) {
	var below dirSize
	for _, info := range s.read(dir) {
		if info.Mode().IsRegular() {
			total += info.Size()
		}
		if !info.IsDir() || slices.Contains(scratchDirs, info.Name()) || strings.Count(dir, "/") >= layerDepth {
			continue
		}

		bytes, inner := s.measure(path.Join(dir, info.Name()))
		total += bytes
		if inner.bytes > below.bytes {
			below = inner
		}
	}

	if below.bytes > total/5*4 || (dir == "." && below.bytes > muchWritten) { // "/" says little
		return total, below
	}
	return total, dirSize{dir, total}
}

// filesIn yields some regular files of a layer that are not empty, by relative path, the shallowest first. It skips the directories with
// some names.
func filesIn(root *os.Root, skipped []string) iter.Seq2[string, os.FileInfo] {
	return func(yield func(string, os.FileInfo) bool) {
		search := layerSearch{root: root, left: layerEntries}
		for todo := []string{"."}; len(todo) > 0; todo = todo[1:] {
			for _, info := range search.read(todo[0]) {
				name := path.Join(todo[0], info.Name())
				if info.Mode().IsRegular() && info.Size() > 0 && !yield(name, info) {
					return
				}
				if info.IsDir() && !slices.Contains(skipped, info.Name()) && strings.Count(name, "/") < layerDepth {
					todo = append(todo, name)
				}
			}
		}
	}
}

// read returns entries of a directory. It takes only half of those that are left, so that one directory does not hide all others.
func (s *layerSearch) read(dir string) []os.FileInfo {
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
