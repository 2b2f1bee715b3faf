package main

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"slices"
	"sync"
	"time"

	"starling.dev/starling/internal/syncs"
)

const (
	// patience is how long a visitor waits for an answer.
	patience = 5 * time.Second
	// visitEvery is the pause between two requests to one app at one machine.
	visitEvery = 2 * time.Second
)

// visitors ask the apps, and remember their answers.
type visitors struct {
	cluster *cluster
	report  *report

	mu       sync.Mutex // guards the fields below
	requests []request  // since the last judgement
	// rows holds the time of each acknowledged row, by app and row.
	rows map[string]map[string]time.Time
	// undone holds since when a rollback with data may have taken an app's rows.
	undone map[string]time.Time

	// total belongs to the caller of judgeRequests.
	total tally
}

// tally counts requests. Those that nothing would have excused show how much the storm has checked.
type tally struct{ sent, failed, inexcusable int }

// send asks an app at a machine until the context ends.
func (v *visitors) send(ctx context.Context, machine int, app string) {
	for n := 0; syncs.After(ctx, visitEvery/2+rand.N(visitEvery)); n++ {
		if app != "wiki" || n%100 == 25*(machine-1) {
			v.visit(machine, app, fmt.Sprintf("m%d-%d.", machine, n))
		}
	}
}

func (v *visitors) visit(machine int, app, row string) {
	method, writes := http.MethodGet, slices.Contains(writers, app)
	if writes {
		method = http.MethodPost
	}

	r := request{app: app, machine: machine, began: time.Now()}
	answer, err := v.cluster.visit(machine, app, method, "/"+row, patience)
	r.ended, r.err = time.Now(), err
	if err == nil && answer != app {
		v.report.breach("the site of %s on m%d has led to %s", app, machine, answer)
	}

	if err == nil && writes {
		v.expectRow(app, row)
	}

	v.mu.Lock()
	defer v.mu.Unlock()
	v.requests = append(v.requests, r)
}

// expectRow records that an app has just acknowledged a row.
func (v *visitors) expectRow(app, row string) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.rows[app][row] = time.Now()
}

func (v *visitors) mayLoseRows(app string, since time.Time) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if _, isKnown := v.undone[app]; !isKnown {
		v.undone[app] = since
	}
}

// judgeRequests checks that something explains each request that has failed since the last call.
func (v *visitors) judgeRequests(t timeline) {
	v.mu.Lock()
	requests := v.requests
	v.requests = nil
	v.mu.Unlock()

	unexplained := map[string][]request{}
	for _, r := range requests {
		c, isExplained := t.explain(r)
		v.total.sent++
		if !isExplained {
			v.total.inexcusable++
		}
		if r.err == nil {
			continue
		}

		v.total.failed++
		v.report.detail("at %s, %s failed at m%d (%s): %v", clock(r.began), r.app, r.machine, c.what, r.err)
		if !isExplained {
			unexplained[r.app] = append(unexplained[r.app], r)
		}
	}

	for _, app := range slices.Sorted(maps.Keys(unexplained)) {
		list := unexplained[app]
		v.report.breach("nothing explains %d failed requests to %s from %s to %s, first at m%d: %v",
			len(list), app, clock(list[0].began), clock(list[len(list)-1].began), list[0].machine, list[0].err)
	}
}

// judgeRows checks that the rows that an app has kept include the acknowledged ones.
func (v *visitors) judgeRows(app string, kept []string) {
	v.mu.Lock()
	lost := maps.Clone(v.rows[app])
	undone, isUndone := v.undone[app]
	delete(v.undone, app)
	v.mu.Unlock()

	for _, row := range kept {
		delete(lost, row)
	}
	if len(lost) == 0 {
		return
	}

	times := slices.SortedFunc(maps.Values(lost), time.Time.Compare)
	text := fmt.Sprintf("%s has lost %d rows from %s to %s", app, len(lost), clock(times[0]), clock(times[len(times)-1]))
	if app == "orders" || (isUndone && times[0].After(undone)) {
		v.report.say("%s, as a failover or a rollback with data may", text)
	} else {
		v.report.breach("%s", text)
	}

	v.mu.Lock()
	defer v.mu.Unlock()
	maps.DeleteFunc(v.rows[app], func(row string, _ time.Time) bool { return !lost[row].IsZero() })
}
