package telemetry

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"time"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/feature/logs"
	"starling.dev/starling/feature/sites/traffic"
	"starling.dev/starling/internal/printable"
)

// StreamAccess is the stream of the lines of an access log.
const StreamAccess = "access"

// maxLine limits the bytes of a line.
const maxLine = 4 << 10

// AccessReader merges the access logs of all machines, over a series of requests.
type AccessReader struct {
	// Since, Until, Grep and Tail select lines. Tail applies to the first result, and 0 selects all.
	Since time.Time
	Until time.Time      // may be zero
	Grep  *regexp.Regexp // may be nil
	Tail  int

	cursors map[string]int64
	missing map[string]string // of the last result
	held    []*apiv1.LogLine  // sorted; another machine may still report earlier ones
}

// Cursors returns the cursors for the next request.
func (a *AccessReader) Cursors() map[string]int64 { return a.cursors }

// Take returns the notices and the lines that a result adds. After the first result, a line waits for the next one, so that the lines
// of machines that report at different moments are in order.
func (a *AccessReader) Take(r Result, now time.Time) []*apiv1.LogLine {
	first := a.cursors == nil
	if first {
		a.cursors = map[string]int64{}
	}

	var fresh []*apiv1.LogLine
	skipped := map[string]*apiv1.LogLine{} // the first line after a gap
	for _, machine := range slices.Sorted(maps.Keys(r.Answers)) {
		lines := linesOf(r, machine, now)
		if r.Answers[machine].GetSkipped() > 0 && len(lines) > 0 {
			skipped[machine] = lines[0]
		}
		fresh = append(fresh, lines...)
		a.cursors[machine] = r.Answers[machine].GetCursor()
	}
	fresh = slices.DeleteFunc(fresh, func(l *apiv1.LogLine) bool {
		return time.Unix(0, l.GetTimeNs()).Before(a.Since) || a.isLate(l) || (a.Grep != nil && !a.Grep.Match(l.GetLine()))
	})

	all := slices.Concat(a.held, fresh)
	slices.SortStableFunc(all, func(x, y *apiv1.LogLine) int { return cmp.Compare(x.GetTimeNs(), y.GetTimeNs()) })
	due := 0
	switch {
	case first && a.Tail > 0:
		all = all[max(len(all)-a.Tail, 0):]
		due = len(all)
	case first:
		due = len(all)
	case len(a.held) > 0:
		due = slices.Index(all, a.held[len(a.held)-1]) + 1
	}
	a.held = all[due:]

	// A gap counts if it may hide selected lines. One that ends after Until may hide them all.
	maps.DeleteFunc(skipped, func(_ string, l *apiv1.LogLine) bool { return !slices.Contains(all, l) && !a.isLate(l) })
	return append(a.notices(r, skipped, now), all[:due]...)
}

func (a *AccessReader) isLate(l *apiv1.LogLine) bool {
	return !a.Until.IsZero() && !time.Unix(0, l.GetTimeNs()).Before(a.Until)
}

// notices reports the machines with gaps, and those that have stopped or begun to answer.
func (a *AccessReader) notices(r Result, skipped map[string]*apiv1.LogLine, now time.Time) (list []*apiv1.LogLine) {
	say := func(machine, text string) {
		list = append(list, &apiv1.LogLine{TimeNs: now.UnixNano(), Stream: logs.StreamNotice, Machine: machine, Line: []byte(text)})
	}

	for _, machine := range slices.Sorted(maps.Keys(r.Missing)) {
		if a.missing[machine] == "" {
			say(machine, fmt.Sprintf("the requests of %s are missing: it %s", machine, r.Missing[machine]))
		}
	}
	for _, machine := range slices.Sorted(maps.Keys(r.Answers)) {
		if a.missing[machine] != "" {
			say(machine, machine+" answers again")
			list[len(list)-1].Resolves = true
		}
		if skipped[machine] != nil {
			const format = "%d requests of %s are skipped: a machine passes on at most the last %d of each site"
			say(machine, fmt.Sprintf(format, r.Answers[machine].GetSkipped(), machine, traffic.Kept))
		}
	}
	a.missing = r.Missing
	return list
}

// linesOf returns a machine's lines in its own name, within the limits, and safe to show on a terminal.
func linesOf(r Result, machine string, now time.Time) (list []*apiv1.LogLine) {
	_, untrusted := r.Members[machine]
	lines := r.Answers[machine].GetAccesses()

	for _, l := range lines[max(len(lines)-traffic.Kept, 0):] {
		at, text := l.GetTimeNs(), l.GetLine()[:min(len(l.GetLine()), maxLine)]
		if untrusted {
			at = min(at, now.UnixNano())
		}
		list = append(list, &apiv1.LogLine{TimeNs: at, Stream: StreamAccess, Machine: machine, Line: []byte(printable.Line(string(text)))})
	}
	return list
}
