package oci

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"os"
	"regexp"
	"slices"
	"time"

	"starling.dev/starling/internal/printable"
)

// LogOptions selects the lines of a log. The zero value selects all stored lines of all
// runs.
type LogOptions struct {
	// Follow continues with new lines, including those of later runs, until ctx ends or the
	// pod is removed. Without it, the log ends at the line that was last when reading began.
	Follow bool
	// Previous selects only the run before the latest.
	Previous bool
	// Tail selects only the last lines, at most this many. 0 selects all.
	Tail int
	// Since selects only lines at or after this time.
	Since time.Time
	// Until selects only lines before this time, unless it is zero. Tail counts these.
	Until time.Time
	// Grep selects only the lines that it matches, with or without their escape sequences and a final \r. Tail counts these.
	Grep *regexp.Regexp
	// Mask returns the text that replaces that of a line, before Grep sees it. Optional.
	Mask func(LogLine) string
}

// ErrNoLog means that the container has not run on this machine since its pod was last stopped.
var ErrNoLog = errors.New("there is no log")

// Logs calls each for every line of a container's log, in order. If each returns an error,
// Logs stops and returns it.
func (r *Runtime) Logs(ctx context.Context, podID, container string, o LogOptions, each func(LogLine) error) error {
	if !namePattern.MatchString(podID) || !namePattern.MatchString(container) {
		return fmt.Errorf("read the log of container %q of pod %q: %w", container, podID, ErrNoLog)
	}
	dir := r.logDir(podID, container)
	if _, err := os.Stat(dir); errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("read the log of container %s of pod %s: %w on this machine", container, podID, ErrNoLog)
	}
	if o.Follow && !o.Previous {
		return followLog(ctx, dir, o, each)
	}
	list, err := segments(dir)
	if err != nil {
		return err
	}
	if o.Previous {
		list = previousRun(list)
	}
	_, err = readSegments(ctx, dir, list, o, each)
	return err
}

// previousRun returns the segments of the run before the latest.
func previousRun(list []segment) []segment {
	if len(list) == 0 {
		return nil
	}
	latest, previous := list[len(list)-1].Run, uint64(0)
	for _, s := range list {
		if s.Run < latest {
			previous = s.Run
		}
	}
	return slices.DeleteFunc(list, func(s segment) bool { return s.Run != previous })
}

// readSegments passes on the selected lines of some segments, and returns the reader after them. It skips a segment that was
// removed meanwhile.
func readSegments(ctx context.Context, dir string, list []segment, o LogOptions, each func(LogLine) error) (*LogReader, error) {
	span, err := spanOf(dir, list, o.Since, o.Until)
	if err != nil {
		return nil, err
	}
	span.isClosed = true

	if o.Tail <= 0 {
		r, _, err := readWindow(ctx, dir, span, WholeLog, o, each)
		return r, err
	}

	r, last, err := readTail(ctx, dir, span, o)
	if err != nil {
		return nil, err
	}
	for _, l := range last {
		if err := each(l); err != nil {
			return nil, err
		}
	}
	return r, nil
}

// readTail returns the last selected lines of a span, and the reader after them. It reads ever larger ends until it has enough.
func readTail(ctx context.Context, dir string, span LogSpan, o LogOptions) (*LogReader, []LogLine, error) {
	for window := int64(FirstLogWindow); ; window *= LogWindowGrowth {
		var last []LogLine
		r, whole, err := readWindow(ctx, dir, span, window, o, func(l LogLine) error {
			if len(last) == o.Tail {
				last = last[1:]
			}
			last = append(last, l)
			return nil
		})
		if err != nil || whole || len(last) == o.Tail {
			return r, last, err
		}
	}
}

// readWindow passes on the selected lines in the last bytes of a span. Its results are those of [LogSpan.Last].
func readWindow(ctx context.Context, dir string, span LogSpan, window int64, o LogOptions, each func(LogLine) error,
) (r *LogReader, whole bool, err error) {
	r, whole, err = span.Last(dir, window)
	if err != nil {
		return nil, false, err
	}

	follows := o.Follow && !o.Previous
	if follows {
		r.Follow(!o.Since.IsZero())
	}
	_, err = r.read(dir, math.MaxInt, !follows, matching(ctx, o, each))
	return r, whole, err
}

// matching passes on the masked lines that Since, Until and Grep select, until the context ends. Grep hides no gap.
func matching(ctx context.Context, o LogOptions, each func(LogLine) error) func(LogLine) error {
	return func(l LogLine) error {
		inRange := !l.At.Before(o.Since) && (o.Until.IsZero() || l.At.Before(o.Until))
		if !inRange || ctx.Err() != nil {
			return ctx.Err()
		}

		if o.Mask != nil {
			l.Text = o.Mask(l)
		}
		if o.Grep != nil && !l.IsGap && !printable.Matches(o.Grep, l.Text) {
			return nil
		}
		return each(l)
	}
}

// tailRun returns the text of a run's last lines, at most count. It cuts long ones.
func tailRun(dir string, run uint64, count int) ([]string, error) {
	list, err := segments(dir)
	if err != nil {
		return nil, err
	}
	list = slices.DeleteFunc(list, func(s segment) bool { return s.Run != run })
	list = list[max(0, len(list)-2):]
	var lines []string
	_, err = readSegments(context.Background(), dir, list, LogOptions{Tail: count}, func(l LogLine) error {
		lines = append(lines, l.Text[:min(len(l.Text), maxLogLine)])
		return nil
	})
	return lines, err
}
