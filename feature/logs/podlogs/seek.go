package podlogs

import (
	"context"
	"time"

	"starling.dev/starling/feature/containers/oci"
	"starling.dev/starling/feature/logs"
)

// scanPortion is the most that a search reads while it keeps directories from moving.
const scanPortion = 256 << 10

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
	var span oci.LogSpan
	err = s.store.in(l, func(dir string) (err error) {
		span, err = oci.FindLogSpan(dir, s.query.Previous, s.query.Since, s.query.Until)
		return err
	})
	if err != nil {
		return nil, 0, err
	}

	window := int64(oci.FirstLogWindow)
	if s.query.Tail == 0 {
		window = oci.WholeLog
	}
	for ; ; window *= oci.LogWindowGrowth {
		var whole bool
		err := s.store.in(l, func(dir string) (err error) {
			r, whole, err = span.Last(dir, window)
			return err
		})
		if err != nil {
			return nil, 0, err
		}

		if s.query.Follow {
			r.Follow(!s.query.Since.IsZero())
		}
		if s.query.Tail == 0 {
			return r, 0, nil
		}

		scratch := *r // it has read nothing, so the two share nothing
		count, err := s.count(l, &scratch)
		if err != nil || whole || count >= s.query.Tail {
			return r, count, err
		}
	}
}

// count returns the number of selected lines that a reader has in the backlog.
func (s search) count(l Log, r *oci.LogReader) (count int, err error) {
	r.MaxLine = s.maxLine

	beyond := false
	for state := oci.LogMore; state == oci.LogMore && !beyond; {
		var lines []oci.LogLine
		if lines, state, err = s.store.Read(l, r, scanPortion, !s.query.Follow || l.Ended); err != nil {
			return count, err
		}

		for _, line := range lines {
			beyond = beyond || isLater(line, s.until)
			if !beyond && matches(s.query, line) {
				count++
			}
			if err := s.busy(); err != nil {
				return count, err
			}
		}
		if err := s.busy(); err != nil {
			return count, err
		}
	}
	return count, nil
}

// matches reports whether a query selects a line, apart from its tail. A pattern hides no gap, since the missing lines may match it.
func matches(q logs.Query, line oci.LogLine) bool {
	if line.IsGap {
		q.Grep = nil
	}
	return q.Matches(line.At, line.Text)
}

// isLater reports whether a line was written after a moment. One from the future was not: the clock has been set back since.
func isLater(line oci.LogLine, moment time.Time) bool {
	return line.At.After(moment) && time.Until(line.At) < time.Second
}
