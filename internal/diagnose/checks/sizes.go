package checks

import (
	"fmt"
	"os"
	"path"
	"strings"
	"syscall"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/diagnose/finding"
	"starling.dev/starling/kinds/volume"
)

const (
	// volumeEntries bounds the entries that are measured in one volume.
	volumeEntries = 10_000
	// namedDepth bounds the parts of a path that is named. Deeper ones often come from a program's users.
	namedDepth = 2
	// remeasure is how long the result is reused, since each `why` asks for all volumes of the machine.
	remeasure = 15 * time.Second
)

// VolumeSizes returns a check that measures the files of volumes. Its findings are evidence.
func VolumeSizes(now func() time.Time) *Volumes { return &Volumes{Now: now, inspect: measureVolume} }

func measureVolume(v Volume, _ []mount, earlier volumeReport, now time.Time) (r volumeReport) {
	if now.Sub(earlier.measured) < remeasure {
		return earlier
	}
	r.measured = now

	u, err := v.Usage()
	if err != nil {
		return r // it is moving, or a step reports the error
	}
	root, err := os.OpenRoot(u.Dir)
	if err != nil {
		return r
	}
	defer root.Close()

	search := layerSearch{root: root, left: volumeEntries}
	total, largest := search.allocated(".", layerDepth)
	if search.partial || total < muchWritten { // the rest may be larger than all that was seen
		return r
	}

	clause := "its files take " + api.FormatBytesRounded(total)
	if largest.dir != "." {
		clause += fmt.Sprintf(", and %q has %s of that", largest.dir, api.FormatBytesRounded(largest.bytes))
	}
	r.space = []finding.Finding{{
		Object: v.Key, Code: volume.Contents, Severity: finding.Notice, Sentence: clause,
		Figures: map[string]string{finding.FigureEvidence: "true", "contents": clause},
	}}
	return r
}

// allocated returns the disk space of a directory, and the deepest file or directory that has more than half of its parent's.
func (s *layerSearch) allocated(dir string, depth int) (total int64, largest dirSize) {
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
