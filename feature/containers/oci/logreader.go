package oci

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"
)

// LogDirs returns, by pod ID, the directories that hold the logs of the pods below a [Config.StateDir]. Each has a directory for
// each container that has run, and does not exist before the first.
func LogDirs(stateDir string) (map[string]string, error) {
	r := &Runtime{cfg: Config{StateDir: stateDir}}
	ids, err := r.podDirs()

	dirs := map[string]string{}
	for _, id := range ids {
		dirs[id] = r.logDir(id, "")
	}
	return dirs, err
}

// LogDir returns the directory that [LogDirs] has for one pod.
func LogDir(stateDir, podID string) string {
	return (&Runtime{cfg: Config{StateDir: stateDir}}).logDir(podID, "")
}

// LogPosition is a place in a container's log. The zero value is the beginning.
type LogPosition struct {
	Run, Part uint64
	Offset    int64
	// Ended says that the position is after the closing line of its run.
	Ended bool
}

// LogReader reads a container's log in portions. It holds no file between them, so one process can read thousands of logs, and
// the log's directory may move.
type LogReader struct {
	// MaxLine is the length beyond which a line comes in parts. The default is 16 MiB.
	MaxLine int
	// Gaps counts the places at which lines were deleted before they were read. A line says so at each.
	Gaps int

	at     LogPosition
	joiner lineJoiner
	// With isBounded, the reader reads only the segments in bounds, each up to its listed size.
	isBounded bool
	bounds    []segment
	isCut     bool // the log goes on after the bounds, so a line that is unfinished there ends later

	afterGap   bool // the segments before the reader's first one are gone
	isFollower bool // see [LogReader.Follow]
}

// ResumeLog returns a reader that continues at a position, and reports a gap if lines after it are gone.
func ResumeLog(at LogPosition) *LogReader {
	return &LogReader{at: at, joiner: lineJoiner{run: at.Run, begun: true}}
}

// readerOf returns a reader for some segments as they were listed. It ends there, however the log grows.
func readerOf(list []segment) *LogReader { return &LogReader{isBounded: true, bounds: list} }

// Follow makes a new reader report every gap, even one before its first line. With leading, that includes the segments that were gone
// when the reader was made. The note of a gap is just earlier than the next line, so a filter by time drops it if it hides nothing.
func (r *LogReader) Follow(leading bool) {
	r.isFollower = true
	r.joiner.begun, r.joiner.gap = true, leading && r.afterGap
}

// Position returns the place after the lines that were read. It reports false while the reader is in the middle of a line.
func (r *LogReader) Position() (LogPosition, bool) {
	return r.at, r.joiner.open[0].text.Len()+r.joiner.open[1].text.Len() == 0
}

// LogState says why [LogReader.Read] has returned.
type LogState int

// The states of a reader.
const (
	// LogMore means that the portion is used up.
	LogMore LogState = iota
	// LogAtEnd means that all lines have been read.
	LogAtEnd
	// LogWaiting means that a later run has lines, but the last lines of this one may still arrive. Read again soon.
	LogWaiting
)

// Read calls each for the next lines, and stops after about portion bytes. With final, no further lines are expected, so it passes
// on an unfinished line at the end, and never waits for a run.
func (r *LogReader) Read(dir string, portion int, final bool, each func(LogLine)) (LogState, error) {
	return r.read(dir, portion, final, func(l LogLine) error {
		each(l)
		return nil
	})
}

// read is like [LogReader.Read], and stops at the first error of each.
func (r *LogReader) read(dir string, portion int, final bool, each func(LogLine) error) (_ LogState, err error) {
	r.joiner.limit = r.MaxLine
	for {
		list := r.bounds
		if !r.isBounded {
			list, err = segments(dir) // first, so that the lines from before the next segment are read
		}
		if err != nil {
			return LogAtEnd, err
		}

		current, later := segment{Run: r.at.Run, Part: r.at.Part}, list
		end := int64(math.MaxInt64)
		for len(later) > 0 && later[0].compare(current) <= 0 {
			if r.isBounded {
				end = later[0].Size
			}
			later = later[1:]
		}

		written, err := r.readSegment(dir, end, &portion, each)
		if err != nil || portion <= 0 {
			return LogMore, err
		}

		mayGrow := !r.isBounded && !final && !r.at.Ended && time.Since(written).Abs() < followPatience
		switch {
		case !slices.ContainsFunc(later, func(s segment) bool { return s.Size > 0 }):
			if final && !r.isCut {
				return LogAtEnd, r.joiner.flush(each)
			}
			return LogAtEnd, nil
		case later[0].Run != current.Run && mayGrow:
			return LogWaiting, nil
		}

		vanished := written.IsZero() && !r.at.Ended && current.Run != 0
		jumps := (r.isFollower || !r.isBounded) && !later[0].follows(current)
		if (vanished || jumps) && r.joiner.begun {
			r.joiner.skip()
			r.Gaps++
		}
		r.at = LogPosition{Run: later[0].Run, Part: later[0].Part}
	}
}

// segmentBuffers holds the *bufio.Reader of [LogReader].
var segmentBuffers = sync.Pool{New: func() any { return bufio.NewReaderSize(nil, 32<<10) }}

// readSegment reads up to the offset end, or until the segment or the portion ends. It returns the time of the segment's last write,
// which is zero if the segment is gone.
func (r *LogReader) readSegment(dir string, end int64, portion *int, each func(LogLine) error) (time.Time, error) {
	file, err := os.Open(filepath.Join(dir, segment{Run: r.at.Run, Part: r.at.Part}.name()))
	if errors.Is(err, fs.ErrNotExist) {
		return time.Time{}, nil
	}
	if err != nil {
		return time.Time{}, fmt.Errorf("read a log segment: %w", err)
	}
	defer file.Close()

	info, err := file.Stat()
	if err != nil {
		return time.Time{}, fmt.Errorf("read a log segment: %w", err)
	}
	lines := segmentBuffers.Get().(*bufio.Reader)
	defer segmentBuffers.Put(lines)
	lines.Reset(io.NewSectionReader(file, r.at.Offset, max(0, min(end, info.Size())-r.at.Offset)))

	for *portion > 0 {
		line, err := readLine(lines)
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return time.Time{}, fmt.Errorf("read a log segment: %w", err)
		}
		r.at.Offset += int64(len(line))
		*portion -= len(line)

		parsed, ended, err := parseLogLine(bytes.TrimSuffix(line, []byte("\n")))
		if err != nil {
			continue
		}
		if ended {
			r.at.Ended = true
			continue
		}
		parsed.Run = r.at.Run
		if err := r.joiner.add(parsed, each); err != nil {
			return time.Time{}, err
		}
	}
	return info.ModTime(), nil
}

// readLine returns the next line with its line break. The bytes are valid until the next read.
func readLine(lines *bufio.Reader) ([]byte, error) {
	line, err := lines.ReadSlice('\n')
	if !errors.Is(err, bufio.ErrBufferFull) {
		return line, err
	}

	line = bytes.Clone(line)
	rest, err := lines.ReadBytes('\n')
	return append(line, rest...), err
}
