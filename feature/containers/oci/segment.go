package oci

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
)

// maxSegmentFiles limits the files of a container's log. A container in a crash loop
// creates a small one with each run.
const maxSegmentFiles = 64

// segment is one file of a container's log. Only the logger of its run writes to it, so the
// loggers of two generations never share a file.
type segment struct {
	Run, Part uint64
	Size      int64
}

func (s segment) name() string { return fmt.Sprintf("%08d.%06d.log", s.Run, s.Part) }

// compare orders segments for reading.
func (s segment) compare(o segment) int {
	return cmp.Or(cmp.Compare(s.Run, o.Run), cmp.Compare(s.Part, o.Part))
}

// follows reports whether this segment is the next part of another one's run, or the first part of the next run.
func (s segment) follows(o segment) bool {
	return (s.Run == o.Run+1 && s.Part == 1) || (s.Run == o.Run && s.Part == o.Part+1)
}

// segments returns a log's files in order. It returns none if the directory doesn't exist.
func segments(dir string) ([]segment, error) {
	entries, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("list log segments: %w", err)
	}
	var list []segment
	for _, e := range entries {
		var s segment
		if _, err := fmt.Sscanf(e.Name(), "%d.%d.log", &s.Run, &s.Part); err != nil || s.name() != e.Name() {
			continue
		}
		info, err := e.Info()
		if err != nil {
			continue // removed meanwhile
		}
		s.Size = info.Size()
		list = append(list, s)
	}
	slices.SortFunc(list, segment.compare)
	return list, nil
}

// surplus returns the oldest segments beyond the limits, but never the newest one or mine.
func surplus(list []segment, mine segment, limits LogLimits) []segment {
	total, count := int64(0), len(list)
	for _, s := range list {
		total += s.Size
	}
	most := limits.SegmentBytes * int64(limits.Segments)
	var old []segment
	for n, s := range list {
		if total <= most && count <= maxSegmentFiles {
			break
		}
		if n == len(list)-1 || s.compare(mine) == 0 {
			continue
		}
		old = append(old, s)
		total -= s.Size
		count--
	}
	return old
}

// prune removes the segments that surplus returns.
func prune(dir string, mine segment, limits LogLimits) error {
	list, err := segments(dir)
	if err != nil {
		return err
	}
	var errs []error
	for _, s := range surplus(list, mine, limits) {
		err := os.Remove(filepath.Join(dir, s.name()))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			errs = append(errs, fmt.Errorf("remove an old log segment: %w", err))
		}
	}
	return errors.Join(errs...)
}

// greatestRun returns the number of the latest run that has a log, or 0.
func greatestRun(dir string) uint64 {
	list, err := segments(dir)
	if err != nil || len(list) == 0 {
		return 0
	}
	return list[len(list)-1].Run
}
