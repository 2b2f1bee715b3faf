package oci

import (
	"math"
	"slices"
	"time"
)

// recentBytes is the most that one call of [Running.RecentOutput] reads.
const recentBytes = 64 << 10

// LogMark is a position in the log of one run of a container. The zero LogMark is its beginning.
type LogMark struct {
	Part   uint64
	Offset int64
}

// RecentOutput calls each for the lines that a running container has written after a mark, and returns the mark after them. It
// reads only the last 64 KiB of them, and opens no file if the log has not grown. A line may be a part of a very long one.
func (c Running) RecentOutput(r *Runtime, after LogMark, each func(at time.Time, text string)) (LogMark, error) {
	return readRecent(r.logDir(c.PodID, c.Container), c.generation(), after, each)
}

func readRecent(dir string, run uint64, after LogMark, each func(time.Time, string)) (LogMark, error) {
	list, err := segments(dir)
	if err != nil {
		return after, err
	}

	for _, r := range unread(list, run, after) {
		if _, err := r.Read(dir, math.MaxInt, false, func(l LogLine) { each(l.At, l.Text) }); err != nil {
			return after, err
		}
		after = LogMark{r.at.Part, r.at.Offset}
	}
	return after, nil
}

// unread returns a reader for each segment of a run that has some of the last recentBytes after a mark. The first may be inside
// a line, whose rest has no header and is skipped.
func unread(list []segment, run uint64, after LogMark) (readers []*LogReader) {
	left := int64(recentBytes)
	for _, s := range slices.Backward(list) {
		from := max(0, s.Size-left)
		if s.Part == after.Part {
			from = max(from, after.Offset)
		}
		if s.Run != run || s.Part < after.Part || from >= s.Size {
			continue
		}

		r := readerOf([]segment{s})
		r.at = LogPosition{Run: s.Run, Part: s.Part, Offset: from}
		readers = append(readers, r)
		left -= s.Size - from
	}
	slices.Reverse(readers)
	return readers
}
