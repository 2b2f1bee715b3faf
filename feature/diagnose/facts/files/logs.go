package files

import (
	"fmt"
	"iter"
	"os"
	"path"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"starling.dev/starling/internal/lazy"
)

// [Logs] reads tailLines lines of mostLogs files, and tailBytes of each at most.
const mostLogs, tailLines, tailBytes = 4, 100, 16 << 10

// logName leaves out names such as 000003.log, which databases give to their data.
var logName = lazy.Regexp(`\D.*(?:[._]log|\.err)$|^nohup\.out$`)

// Logs yields the relative path and the last lines of some log files in a container's layer that were written after a time. The
// shallowest come first.
func Logs(layer string, after time.Time) iter.Seq2[string, []string] {
	return func(yield func(string, []string) bool) {
		root, err := os.OpenRoot(layer)
		if err != nil {
			return // the container has ended
		}
		defer root.Close()

		for _, name := range findLogs(root, after) {
			if !yield(name, tailOf(root, name)) {
				return
			}
		}
	}
}

func findLogs(root *os.Root, after time.Time) (names []string) {
	s := search{root: root, left: 1000}
	for todo := []string{"."}; len(todo) > 0; todo = todo[1:] {
		for _, info := range s.read(todo[0]) {
			switch name := path.Join(todo[0], info.Name()); {
			case info.IsDir() && strings.Count(name, "/") < maxDepth:
				todo = append(todo, name)
			case info.Size() > 0 && info.ModTime().After(after) && logName().MatchString(info.Name()):
				names = append(names, name)
			}
		}
	}
	return names[:min(len(names), mostLogs)]
}

// tailOf returns the last whole lines of a text file, or nil. The container may have replaced the file with a device or a pipe, which
// must not be opened.
func tailOf(root *os.Root, name string) []string {
	found, err := root.OpenFile(name, unix.O_PATH, 0)
	if err != nil {
		return nil
	}
	defer found.Close()
	info, err := found.Stat()
	if err != nil || !info.Mode().IsRegular() {
		return nil
	}

	f, err := os.OpenFile(fmt.Sprintf("/proc/self/fd/%d", found.Fd()), os.O_RDONLY|unix.O_NONBLOCK, 0) // a lease would block
	if err != nil {
		return nil
	}
	defer f.Close()

	data, from := make([]byte, tailBytes), max(info.Size()-tailBytes, 0)
	n, _ := f.ReadAt(data, from) // the bytes before an error count
	if slices.Contains(data[:n], 0) {
		return nil
	}

	text := string(data[:n])
	if from > 0 {
		_, text, _ = strings.Cut(text, "\n") // a mask can't recognize a part of a secret
	}
	lines := strings.Split(text, "\n")
	return lines[max(len(lines)-1-tailLines, 0) : len(lines)-1]
}
