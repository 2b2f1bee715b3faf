package checks

import (
	"fmt"
	"os"
	"path"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/internal/diagnose/finding"
	"starling.dev/starling/kinds/pod"
)

// The search for an error reads tailLines lines of mostLogFiles files, and tailBytes of each at most.
const mostLogFiles, tailLines, tailBytes = 4, 100, 16 << 10

// toolDirs are the names of directories whose logs are those of a package manager.
var toolDirs = []string{"apt", ".npm", ".cache", "node_modules"}

// logFile is a log that a container has written outside of its mounts.
type logFile struct {
	name     string // relative to the layer
	modified time.Time
	lines    []string // the last ones, not masked
}

// LogFiles quotes a recent error from the log files of each container. Without one, it names the log file of a container in whose output
// the latest [Output.Check] has found nothing since the start. Only files that were lately written count, and not during the start.
func (o *Output) LogFiles(containers []Container) (found []*apiv1.Finding) {
	for _, c := range containers {
		l, files := o.logs[c.ID], logFilesIn(c.LayerDir())
		files = slices.DeleteFunc(files, func(file logFile) bool {
			return o.Now().Sub(file.modified) > linger || file.modified.Sub(c.Started) < localStart || quoted(c, file.name) != file.name
		})
		if l == nil || len(files) == 0 {
			continue
		}

		if f, ok := errorInFiles(c, files); ok && !l.reported {
			found = append(found, c.report(f))
		} else if l.written.Sub(c.Started) < localStart {
			f := finding.Hint(pod.LogsToFile, fmt.Sprintf("writes the log file %q, which `peer logs` does not show", "/"+files[0].name),
				finding.Advise("To keep and ship those lines, make the program write them to /dev/stdout."))
			f.Figures[finding.FigureAdvice] = "true"
			found = append(found, c.report(f))
		}
	}
	return found
}

// errorInFiles quotes the last error of the first file that has one. The age of the line itself is unknown.
func errorInFiles(c Container, files []logFile) (finding.Finding, bool) {
	for _, file := range files {
		for i, text := range slices.Backward(withoutFrames(file.lines)) {
			if asError(text) == "" || errorMayShowCredential(text) {
				continue
			}
			quote := quoted(c, plainLine(text))
			if quote == "" {
				break
			}

			f := finding.Hint(pod.ErrorInLogFile, fmt.Sprintf("has an error near the end of its log file %q: %q", "/"+file.name, quote),
				finding.Advise("Read that file with `peer exec` or `peer cp`, since `peer logs` does not show it."))
			line, _ := classify(quote)
			if i < len(file.lines)-1 {
				f.Sentence += "; other lines follow it, so it may be over"
			} else if line.symptom != nil {
				f.Remedy = line.symptom.remedy(c, quote)
			}
			f.Figures["line"] = quote
			return f, true
		}
	}
	return finding.Finding{}, false
}

// logFilesIn returns some log files of a layer, the last written first.
func logFilesIn(layer string) (files []logFile) {
	root, err := os.OpenRoot(layer)
	if err != nil {
		return nil // the container has ended
	}
	defer root.Close()

	for name, info := range filesIn(root, toolDirs) {
		if isLogFile(name) {
			files = append(files, logFile{name: name, modified: info.ModTime()})
		}
	}
	slices.SortStableFunc(files, func(a, b logFile) int { return b.modified.Compare(a.modified) })

	files = files[:min(len(files), mostLogFiles)]
	for i, file := range files {
		files[i].lines = tailOf(root, file.name)
	}
	return slices.DeleteFunc(files, func(file logFile) bool { return len(file.lines) == 0 })
}

// isLogFile leaves out names such as 000003.log, which databases give to their data.
func isLogFile(name string) bool {
	base := path.Base(name)
	ends := func(ending string) bool { return strings.HasSuffix(base, ending) }
	hasEnding := slices.ContainsFunc([]string{".log", "_log", ".err", "nohup.out"}, ends)
	return hasEnding && !slices.Contains([]string{".log", "dpkg.log", "alternatives.log"}, strings.TrimLeft(base, "0123456789"))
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
