package oci

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"time"
)

// logWriter writes the segments of one run. It also takes output when the disk is full,
// because a workload must not block or die if its log can't be written. It counts the lost
// lines, and logs their number once writing works again.
type logWriter struct {
	dir    string
	limits LogLimits
	now    func() time.Time

	mu   sync.Mutex
	file *os.File // nil if it could not be opened
	part segment  // the open segment, with its size
	lost int      // lines
	// last is the time of the latest line, by the wall clock.
	last time.Time
	// unfinished has the streams that are within a long line, each with the bytes that the other has written since its last part.
	unfinished map[byte]int
}

// lineBuffers holds the *[]byte in which writers format lines, so that an idle container has none.
var lineBuffers = sync.Pool{New: func() any { return new([]byte) }}

// newLogWriter opens the run's next segment at once, so that the run exists in the log
// before its first line. If that fails, each write tries again.
func newLogWriter(dir string, run uint64, limits LogLimits, now func() time.Time) *logWriter {
	w := &logWriter{dir: dir, limits: limits, now: now, part: segment{Run: run}, unfinished: map[byte]int{}}
	list, _ := segments(dir)
	for _, s := range list {
		if s.Run == run {
			w.part.Part = s.Part
		}
	}
	_ = w.next()
	return w
}

// next closes the segment, opens another, and removes old segments beyond the limits.
func (w *logWriter) next() error {
	if w.file != nil {
		w.file.Close()
		w.file = nil
	}
	next := segment{Run: w.part.Run, Part: w.part.Part + 1}
	file, err := os.OpenFile(filepath.Join(w.dir, next.name()), os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o640)
	if err != nil {
		return fmt.Errorf("open a log segment: %w", err)
	}
	w.file, w.part = file, next
	return prune(w.dir, w.part, w.limits)
}

// write writes the complete lines of a stream's output and returns the rest, the beginning
// of an unfinished line. final means that the output has ended, so the rest is written as a
// line, too.
func (w *logWriter) write(stream byte, output []byte, final bool) (rest []byte) {
	w.mu.Lock()
	defer w.mu.Unlock()
	at := w.now()
	pooled := lineBuffers.Get().(*[]byte)
	defer lineBuffers.Put(pooled)
	buffer, lines := (*pooled)[:0], 0
	for {
		text, left, partial, ok := splitOutput(output)
		if !ok {
			break
		}
		buffer = w.appendLine(buffer, at, stream, partial, text)
		output = left
		lines++
	}
	if final && len(output) > 0 {
		buffer = w.appendLine(buffer, at, stream, false, output)
		output = nil
		lines++
	}
	w.flush(buffer, at, lines)
	*pooled = buffer
	return output
}

// appendLine appends a line or a part. If the other stream is within a long line, an empty part repeats that often enough for a reader
// that looks back only by [lookBack].
func (w *logWriter) appendLine(buffer []byte, at time.Time, stream byte, partial bool, text []byte) []byte {
	delete(w.unfinished, stream)
	for other, distance := range w.unfinished {
		if distance > lookBack/2 {
			buffer = appendLogLine(buffer, at, other, true, nil)
			distance = 0
		}
		w.unfinished[other] = distance + logHeader + len(text) + 1
	}

	if partial {
		w.unfinished[stream] = 0
	}
	return appendLogLine(buffer, at, stream, partial, text)
}

// end writes the run's closing line and closes the segment.
func (w *logWriter) end() {
	w.mu.Lock()
	defer w.mu.Unlock()
	at := w.now()
	w.flush(appendLogLine(nil, at, codeEnd, false, nil), at, 0)
	if w.file != nil {
		w.file.Close()
	}
}

// flush appends the buffer to the segment with a single write, so that readers see whole
// lines.
func (w *logWriter) flush(buffer []byte, at time.Time, lines int) {
	if len(buffer) == 0 {
		return
	}
	if w.lost > 0 {
		note := fmt.Sprintf("[%d lines of output were lost: the log could not be written]", w.lost)
		buffer = append(appendLogLine(nil, at, codeStderr, false, []byte(note)), buffer...)
	}

	at = at.Round(0)
	steppedBack := at.Before(w.last)
	w.last = at
	if err := w.append(buffer, steppedBack); err != nil {
		w.lost += lines
		return
	}
	w.lost = 0
}

// append begins another segment if the open one is full, or if the clock has stepped back, since readers bisect a segment by time.
func (w *logWriter) append(buffer []byte, steppedBack bool) error {
	isFull := w.part.Size+int64(len(buffer)) > w.limits.SegmentBytes
	if w.file == nil || (w.part.Size > 0 && (isFull || steppedBack)) {
		if err := w.next(); err != nil && w.file == nil {
			return err
		}
	}

	if w.part.Size == 0 { // a segment without lines stays empty
		buffer = append([]byte(sortedMark), buffer...)
	}
	n, err := w.file.Write(buffer)
	if err == nil {
		w.part.Size += int64(n)
		return nil
	}
	// Remove a torn line, so that the next line starts cleanly.
	if terr := w.file.Truncate(w.part.Size); terr != nil && !errors.Is(terr, fs.ErrClosed) {
		return errors.Join(err, terr)
	}
	return err
}
