package podlogs

import (
	"context"
	"time"

	"starling.dev/starling/feature/containers/oci"
	"starling.dev/starling/feature/logs"
)

const (
	// firstWindow is the size of the end of a log in which the search for a beginning starts. Each further window is four times as large.
	firstWindow = 4 << 10
	wholeLog    = 1 << 62
	// scanPortion is the most that a search reads while it keeps directories from moving.
	scanPortion = 256 << 10
)

// Seek returns a reader that begins a little before the first line of a log at or after a time. It reads little of the lines before.
func (s *Store) Seek(ctx context.Context, l Log, since time.Time) (*oci.LogReader, error) {
	search := search{store: s, query: logs.Query{Since: since}, busy: ctx.Err}
	r, _, err := search.start(l)
	return r, err
}

// search finds where the backlog of a query begins.
type search struct {
	store   *Store
	query   logs.Query
	until   time.Time // the backlog's end
	maxLine int
	busy    func() error // called after each portion and line; an error ends the search
}

// start returns a reader for the part of a log that has its share of the backlog. If the query has a tail, it also returns the
// number of selected lines from there on.
func (s search) start(l Log) (r *oci.LogReader, count int, err error) {
	window := int64(firstWindow)
	switch {
	case s.query.Tail < 0:
		window = 0
	case s.query.Tail == 0 && s.query.Since.IsZero():
		window = wholeLog
	}

	for ; ; window *= 4 {
		var whole bool
		err := s.store.in(l, func(dir string) (err error) {
			r, whole, err = oci.LastOfLog(dir, window, s.query.Previous)
			return err
		})
		if err != nil || s.query.Tail < 0 || (whole && s.query.Tail == 0) {
			return r, 0, err
		}

		scratch := *r // it has read nothing, so the two share nothing
		first, count, err := s.scan(l, &scratch)
		// The first line may lack its beginning, so it must not be needed.
		if err != nil || whole || (s.query.Tail > 0 && count > s.query.Tail) || (!first.IsZero() && first.Before(s.query.Since)) {
			return r, count, err
		}
	}
}

// scan returns the time of a reader's first line. If the query has a tail, it also counts the selected lines.
func (s search) scan(l Log, r *oci.LogReader) (first time.Time, count int, err error) {
	r.MaxLine = s.maxLine
	portion := scanPortion
	if s.query.Tail == 0 {
		portion = firstWindow
	}

	beyond := false
	for state := oci.LogMore; state == oci.LogMore && !beyond; {
		var lines []oci.LogLine
		if lines, state, err = s.store.Read(l, r, portion, !s.query.Follow || l.Ended); err != nil {
			return first, count, err
		}

		for _, line := range lines {
			if first.IsZero() {
				first = line.At
			}
			beyond = beyond || s.query.Tail == 0 || isLater(line, s.until)
			if !beyond && s.query.Matches(line.At, line.Text) {
				count++
			}
			if err := s.busy(); err != nil {
				return first, count, err
			}
		}
		if err := s.busy(); err != nil {
			return first, count, err
		}
	}
	return first, count, nil
}

// isLater reports whether a line was written after a moment. One from the future was not: the clock has been set back since.
func isLater(line oci.LogLine, moment time.Time) bool {
	return line.At.After(moment) && time.Until(line.At) < time.Second
}
