package outages

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"starling.dev/starling/test/bench/report"
)

// call is a request to a failoverCase. The text of a good answer names the process that gave it.
type call struct {
	sample
	method, path string
}

// outcome is the effect of one power cut on a failoverCase.
type outcome struct {
	down, predicted time.Duration
	// The requests that failed: those that had reached the lost pod, POSTs that were written to a connection to it after the cut,
	// and all others.
	reached, deadPosts, gets, posts int
	// calls counts all requests that were open at the cut, or began later.
	calls int
}

func (o outcome) String() string {
	return fmt.Sprintf("%.1fs (%d GETs and %d POSTs failed)", o.down.Seconds(), o.gets, o.posts)
}

// lastBefore returns the last good call that had ended at some time. The calls are in the order of their ends.
func lastBefore(calls []call, t time.Time) (last call) {
	for _, c := range calls {
		if c.status == http.StatusOK && c.ended.Before(t) {
			last = c
		}
	}
	return last
}

// downtime returns the time from a cut to the first answer of another process, or 0 if there is none.
func downtime(calls []call, cut time.Time) time.Duration {
	lost := lastBefore(calls, cut).text
	for _, c := range calls {
		if c.status == http.StatusOK && c.ended.After(cut) && c.text != lost {
			return c.ended.Sub(cut)
		}
	}
	return 0
}

// outcomeOf evaluates the calls of one case, with the frames that a tap has seen at their site.
func outcomeOf(calls []call, sent map[string][]frame, cut time.Time) (outcome, error) {
	known := sent[lastBefore(calls, cut).path]
	if len(known) == 0 {
		return outcome{}, errors.New("no request to the pod was seen before the cut")
	}
	isToLost := func(f frame) bool { return f.to == known[0].to }

	o := outcome{down: downtime(calls, cut)}
	for _, c := range calls {
		if c.ended.Before(cut) {
			continue
		}

		o.calls++
		first := slices.IndexFunc(sent[c.path], isToLost)
		switch {
		case c.status == http.StatusOK:
		case first >= 0 && sent[c.path][first].at.Before(cut):
			o.reached++
		case c.method == http.MethodGet:
			o.gets++
		case first >= 0:
			o.deadPosts++
		default:
			o.posts++
		}
	}
	return o, nil
}

// limits are the targets of a time.
type limits struct{ must, aim time.Duration }

func (l limits) row(what string, measured time.Duration) report.Row {
	verdict := met(measured <= l.must)
	if measured <= l.aim {
		verdict += ", and the aim"
	}
	return report.Row{What: what, Target: fmt.Sprintf("must %s, aim %s", l.must, l.aim), Measured: seconds(measured), Ratio: verdict}
}

func met(holds bool) string {
	if holds {
		return "met"
	}
	return "MISSED"
}

func seconds(d time.Duration) string { return fmt.Sprintf("%.1fs", d.Seconds()) }

// predictWithin is how far a prediction may be off.
const predictWithin = 2 * time.Second

// timeRows returns the median time of each case, and its prediction.
func timeRows(cuts []map[string]outcome) (rows []report.Row) {
	for _, each := range failoverCases() {
		var list []outcome
		for _, cut := range cuts {
			list = append(list, cut[each.Name])
		}
		slices.SortFunc(list, func(a, b outcome) int { return cmp.Compare(a.down, b.down) })
		median := list[len(list)/2]

		rows = append(rows, each.limits.row(each.what, median.down), predictionRow(median.predicted, median.down))
	}
	return rows
}

func predictionRow(predicted, measured time.Duration) report.Row {
	return report.Row{
		What: "  predicted by plan --lose", Target: "within " + predictWithin.String(),
		Measured: seconds(predicted), Ratio: met((predicted - measured).Abs() <= predictWithin),
	}
}

// requestRows returns the failed requests of all cuts and cases. A median would hide a round with failures.
func requestRows(cuts []map[string]outcome) []report.Row {
	row := func(what string, mustBeNone bool, count func(outcome) int) report.Row {
		failed, calls := 0, 0
		var byCase []string
		for _, each := range failoverCases() {
			n := 0
			for _, cut := range cuts {
				n += count(cut[each.Name])
				calls += cut[each.Name].calls
			}
			failed += n
			byCase = append(byCase, fmt.Sprint(n))
		}

		r := report.Row{What: what, Measured: fmt.Sprintf("%d %v of %d requests", failed, byCase, calls)}
		if mustBeNone {
			r.Target, r.Ratio = "must none", met(failed == 0)
		}
		return r
	}

	return []report.Row{
		row("failed GETs that had not reached the lost pod", true, func(o outcome) int { return o.gets }),
		row("failed POSTs that were not sent to it", true, func(o outcome) int { return o.posts }),
		row("failed POSTs that were written to a dead connection", false, func(o outcome) int { return o.deadPosts }),
		row("failed requests that had reached the lost pod", false, func(o outcome) int { return o.reached }),
	}
}
