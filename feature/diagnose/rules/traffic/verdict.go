package traffic

import (
	"maps"
	"slices"
	"strings"
	"time"

	"starling.dev/starling/feature/sites/traffic"
)

const (
	// minFailures is the least number of failures that is reported. As many successes in a row end the report.
	minFailures = 5
	// manyFailures in a row show an outage at once. Fewer do so after stallTime without a success.
	manyFailures = 18
	stallTime    = 30 * time.Second
	// manyPages is the number of different failing requests from which no single page is to blame.
	manyPages = 3

	statusUnavailable = 503
)

// tally sums the successes of some pods, and those failures that count. Its fields are like those of [traffic.Outcome].
type tally struct {
	served, failed, streak, relapses int
	unanswered                       int // a part of failed
	servedSince                      int // the last failure
	lastServed, lastFailed           time.Time
	byResult                         map[traffic.Result]int
}

func (r Route) tally(pods ...Pod) tally {
	t := tally{byResult: map[traffic.Result]int{}}
	for _, p := range pods {
		t.served += p.Served.Count
		if p.Served.Last.After(t.lastServed) {
			t.lastServed = p.Served.Last
		}
		for _, o := range p.Outcomes {
			if r.counts(p, o) {
				t.add(o)
			}
		}
	}
	return t
}

func (t *tally) add(o traffic.Outcome) {
	count := max(o.Count, o.Streak)
	t.failed += count
	t.streak += o.Streak
	t.relapses += o.Relapses
	t.byResult[o.Result] += count
	if o.Status == 0 && o.Result != traffic.Abandoned {
		t.unanswered += count
	}
	if !o.Last.Before(t.lastFailed) {
		t.lastFailed, t.servedSince = o.Last, o.ServedSince
	}
}

// counts reports whether an outcome is a failure that one visitor is unlikely to have made up.
func (r Route) counts(p Pod, o traffic.Outcome) bool {
	if !o.Result.IsFailure() {
		return false
	}

	stalled, front := isStalled(p.Served.Last, o.Last), r.isFrontPage(o)
	switch {
	case o.Result.IsOfConnection(), stalled && (front || p.failingPages(o.Result) >= manyPages):
		return true
	case o.Result == traffic.Abandoned:
		return stalled && o.AlsoServed && !strings.HasPrefix(o.Request, "GET ") // a GET may be a long poll
	case o.Status == statusUnavailable && o.Relapses > 0 && !stalled: // as with a limit on one visitor's rate
		return o.Visitors >= traffic.ManyVisitors
	case o.Visitors >= traffic.ManyVisitors, front && !o.Query:
		return true
	}
	return o.AlsoServed && (stalled || strings.HasPrefix(o.Request, "GET ")) // other requests differ in their bodies
}

func isStalled(lastServed, lastFailed time.Time) bool {
	return lastServed.IsZero() || lastFailed.Sub(lastServed) >= stallTime
}

func (r Route) isFrontPage(o traffic.Outcome) bool {
	return o.Request == "GET /" || strings.TrimSuffix(o.Request, "/") == "GET "+strings.TrimSuffix(r.Path, "/")
}

// failingPages counts the different paths that have failed in one way since the pod's last success.
func (p Pod) failingPages(result traffic.Result) int {
	paths := map[string]bool{}
	for _, o := range p.Outcomes {
		if _, path, _ := strings.Cut(o.Request, " "); o.Result == result && o.Streak > 0 {
			paths[path] = true
		}
	}
	return len(paths)
}

func (t tally) hasRecovered() bool { return t.failed >= minFailures && t.servedSince >= minFailures }

// isDown reports whether the latest requests have all failed.
func (t tally) isDown() bool {
	return t.streak >= manyFailures || (t.streak >= minFailures && isStalled(t.lastServed, t.lastFailed))
}

// failsMostly reports whether nine in ten requests fail, or half get no answer.
func (t tally) failsMostly() bool {
	all := t.failed + t.served
	return t.failed >= minFailures && !t.hasRecovered() && (t.failed*10 >= all*9 || t.unanswered*2 >= all)
}

// Verdict says which pods of a route fail. It is zero if none does.
type Verdict struct {
	Pods []Pod
	// Result is their most frequent failure.
	Result traffic.Result
	down   bool // whether the whole route is
}

// Verdict judges the pods of a route.
func (r Route) Verdict() (v Verdict) {
	// The breaker skips a failing pod, so that one shows a common repair late. It is not blamed unless it has failed since.
	var repaired time.Time
	all := r.tally(r.Pods...)
	v.down = all.isDown()
	for _, p := range r.Pods {
		t := r.tally(p)
		if t.hasRecovered() && t.relapses == 0 && t.lastFailed.After(repaired) {
			repaired = t.lastFailed
		}
		if t.streak == 0 && !t.lastServed.IsZero() && t.lastServed.Equal(all.lastServed) {
			v.down = false // the pod that served last has not failed since
		}
	}

	for _, p := range r.Pods {
		t := r.tally(p)
		if (v.down && t.streak > 0) || ((t.isDown() || t.failsMostly()) && !t.lastFailed.Before(repaired)) {
			v.Pods = append(v.Pods, p)
		}
	}
	if len(v.Pods) > 0 {
		v.Result = r.tally(v.Pods...).mostFrequent()
	}
	return v
}

// mostFrequent needs a tally with a failure.
func (t tally) mostFrequent() traffic.Result {
	return slices.MaxFunc(slices.Sorted(maps.Keys(t.byResult)), func(a, b traffic.Result) int { return t.byResult[a] - t.byResult[b] })
}

// isOut reports whether a route is down for all visitors.
func (r Route) isOut() bool {
	switch v := r.Verdict(); v.Result {
	case traffic.Unreachable, traffic.Abandoned, traffic.Loop: // other machines or other visitors may be served
		return false
	case traffic.Timeout, traffic.ServerError:
		return v.down && r.tally(v.Pods...).streak >= manyFailures
	default:
		return v.down
	}
}
