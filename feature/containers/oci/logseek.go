package oci

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sort"
	"time"
)

const (
	// FirstLogWindow is the size of the end of a log in which the search for a tail starts, in bytes.
	FirstLogWindow = 4 << 10
	// LogWindowGrowth is the factor between one such window and the next.
	LogWindowGrowth = 4
	// WholeLog is a window that holds any log.
	WholeLog = 1 << 60

	// lookBack is the most output of the other stream that a search expects between two parts of a long line, in bytes.
	lookBack = 128 << 10
)

// LogSpan is the part of a log that has the lines of a time range, as the log was when the span was found.
type LogSpan struct {
	list     []segment
	from, to int64 // offsets in the concatenated segments
	isClosed bool  // the lines that are written later are not wanted
}

// FindLogSpan bisects a log, or the run before the latest, for the lines from since and before until. A zero time leaves its end open.
func FindLogSpan(dir string, previous bool, since, until time.Time) (LogSpan, error) {
	list, err := segments(dir)
	if err != nil {
		return LogSpan{}, err
	}
	if previous {
		list = previousRun(list)
	}

	span, err := spanOf(dir, list, since, until)
	span.isClosed = span.isClosed || previous
	return span, err
}

// spanOf searches each segment on its own, since the times of two runs may overlap.
func spanOf(dir string, list []segment, since, until time.Time) (LogSpan, error) {
	span := LogSpan{list: list, to: sizeOf(list)}

	for i := 0; i < len(list) && !since.IsZero(); i++ {
		earlier, _, err := splitSegment(dir, list[i], since)
		if err != nil {
			return span, err
		}
		span.from += earlier
		if earlier < list[i].Size {
			break
		}
	}

	for i := len(list) - 1; i >= 0 && !until.IsZero(); i-- {
		_, later, err := splitSegment(dir, list[i], until)
		if err != nil {
			return span, err
		}
		span.to -= later
		if later < list[i].Size {
			break
		}
	}

	span.from = min(span.from, span.to)
	span.isClosed = span.to < sizeOf(list)
	return span, nil
}

func sizeOf(list []segment) (size int64) {
	for _, s := range list {
		size += s.Size
	}
	return size
}

// splitSegment returns how many bytes at a segment's beginning are earlier than a time, and how many at its end are not. Both are 0 if
// the segment is gone, or lacks [sortedMark].
func splitSegment(dir string, s segment, t time.Time) (earlier, later int64, err error) {
	file, err := os.Open(filepath.Join(dir, s.name()))
	if errors.Is(err, fs.ErrNotExist) {
		return 0, 0, nil
	}
	if err != nil {
		return 0, 0, fmt.Errorf("search a log segment: %w", err)
	}
	defer file.Close()

	lines := bufio.NewReaderSize(file, 1<<10)
	mark, _ := lines.Peek(len(sortedMark)) // the reading of the segment reports an error
	if string(mark) != sortedMark {
		return 0, 0, nil
	}

	split := s.Size // the earliest line found that is not before t
	sort.Search(int(s.Size), func(offset int) bool {
		start, at, failure := nextLine(lines, file, int64(offset), s.Size)
		err = errors.Join(err, failure)
		if start < s.Size && at.Before(t) {
			return false
		}
		split = start
		return true
	})
	if err != nil {
		return 0, 0, err
	}

	if split == int64(len(sortedMark)) { // the mark goes with the first line
		split = 0
	}
	return split, s.Size - split, nil
}

// nextLine returns the offset and the time of the first line that begins at or after an offset. Without one, it returns the size.
func nextLine(lines *bufio.Reader, file io.ReaderAt, offset, size int64) (start int64, at time.Time, err error) {
	start = max(0, offset-1) // the byte before tells whether a line begins here
	lines.Reset(io.NewSectionReader(file, start, size-start))

	for {
		line, err := readLine(lines)
		if errors.Is(err, io.EOF) {
			return size, time.Time{}, nil
		}
		if err != nil {
			return size, time.Time{}, fmt.Errorf("search a log segment: %w", err)
		}

		if at, ok := parseLogTime(line); ok && start >= offset {
			return start, at, nil
		}
		start += int64(len(line))
	}
}

// Last returns a reader for the span's last bytes, and for as many before them as its first lines need to be whole. whole says that
// it skips nothing of the span. The reader may return lines outside of the time range.
func (s LogSpan) Last(dir string, window int64) (r *LogReader, whole bool, err error) {
	start, open, err := s.lineStart(dir, max(s.from, s.to-window))
	if err != nil {
		return nil, false, err
	}

	r = &LogReader{at: s.position(start), isBounded: s.isClosed, bounds: s.bounds(), isCut: s.to < sizeOf(s.list)}
	r.joiner.run, r.afterGap = r.at.Run, s.isAfterGap(r.at)
	for stream := range open {
		r.joiner.open[stream].continued = open[stream]
	}
	return r, start <= s.from, nil
}

// isAfterGap reports whether a position is the beginning of a segment whose predecessor is gone.
func (s LogSpan) isAfterGap(at LogPosition) bool {
	var before segment
	for _, part := range s.list {
		if part.Run == at.Run && part.Part == at.Part {
			return at.Offset == 0 && !part.follows(before)
		}
		before = part
	}
	return false
}

// lineStart goes back from an offset to a place at which neither stream is within a line. It gives up in a line that readers would
// get in parts anyway, and returns the streams that are within one.
func (s LogSpan) lineStart(dir string, offset int64) (start int64, open [2]bool, err error) {
	for start = offset; start > 0; {
		from := max(0, start-lookBack)
		block, err := s.read(dir, from, start)
		if err != nil {
			return 0, open, err
		}

		var closed int
		closed, open = lastClosed(block, from == 0)
		if closed == len(block) || offset-start > maxJoinedLine {
			return start, open, nil
		}
		start = from + int64(closed)
	}
	return 0, [2]bool{}, nil
}

// lastClosed returns the offset in a block at which its unfinished lines begin, or else its length, and the streams that have one.
// Unless isFirst is set, the block may begin within a stored line.
func lastClosed(block []byte, isFirst bool) (offset int, open [2]bool) {
	var begins [2]int
	for line := range bytes.Lines(block) {
		if line[len(line)-1] != '\n' {
			break
		}

		if len(line) > logHeader && (isFirst || offset > 0) {
			marks := line[len(logTimeLayout):logHeader]
			if stream := bytes.IndexByte([]byte{codeStdout, codeStderr}, marks[1]); stream >= 0 {
				if !open[stream] {
					begins[stream] = offset
				}
				open[stream] = marks[3] == codePart
			}
		}
		offset += len(line)
	}

	for stream := range open {
		if open[stream] {
			offset = min(offset, begins[stream])
		}
	}
	return offset, open
}

// read returns the bytes between two offsets. Those of a segment that was removed meanwhile are empty lines.
func (s LogSpan) read(dir string, from, to int64) ([]byte, error) {
	block := bytes.Repeat([]byte{'\n'}, int(to-from))
	var begin int64 // of the segment
	for _, part := range s.list {
		if first, end := max(from, begin), min(to, begin+part.Size); first < end {
			err := readFileAt(filepath.Join(dir, part.name()), block[first-from:end-from], first-begin)
			if err != nil && !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, io.EOF) {
				return nil, fmt.Errorf("search a log segment: %w", err)
			}
		}
		begin += part.Size
	}
	return block, nil
}

func readFileAt(path string, into []byte, offset int64) error {
	file, err := os.Open(path)
	if err != nil {
		return err
	}
	defer file.Close()

	_, err = file.ReadAt(into, offset)
	return err
}

// position returns the place of an offset. The log's end is in the last segment that has a line, which may still grow.
func (s LogSpan) position(offset int64) LogPosition {
	rest := sizeOf(s.list)
	for _, part := range s.list {
		rest -= part.Size
		if offset == 0 || offset < part.Size || rest == 0 {
			return LogPosition{Run: part.Run, Part: part.Part, Offset: offset}
		}
		offset -= part.Size
	}
	return LogPosition{}
}

// bounds returns the segments, without the bytes after the span.
func (s LogSpan) bounds() []segment {
	list, rest := slices.Clone(s.list), s.to
	for i := range list {
		list[i].Size = min(list[i].Size, rest)
		rest -= list[i].Size
	}
	return list
}
