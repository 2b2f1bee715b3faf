package outages

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"text/template"
	"time"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/sim/lab"
	"starling.dev/starling/test/bench/report"
)

//go:embed failover.yaml.tmpl
var failoverTemplate string

// failoverCase is a deployment of one replica with grace: 1s.
type failoverCase struct {
	Name           string
	Leased, Stored bool // it has onLoss: failover; a volume with a copy
	what           string
	limits         limits
}

func failoverCases() []failoverCase {
	leased := limits{must: 13 * time.Second, aim: 10 * time.Second}
	return []failoverCase{
		{Name: "single", what: "a single replica serves again", limits: limits{must: 7 * time.Second, aim: 4 * time.Second}},
		{Name: "leased", what: "a pod with onLoss: failover", Leased: true, limits: leased},
		{Name: "stored", what: "the same with a volume", Leased: true, Stored: true, limits: leased},
	}
}

const (
	// cutWindow is the time over which the cuts are spread. It is no shorter than the periods of renewals and probes.
	cutWindow = 5 * time.Second
	// settleFor lets new leases and the images for a failover settle.
	settleFor = 12 * time.Second
	// patience is how long a client waits, and callEvery how often it sends a request.
	patience  = 20 * time.Second
	callEvery = 50 * time.Millisecond
)

// Failover builds bin/peer, and measures some power cuts under pods with grace: 1s, each in a new lab.
func Failover(ctx context.Context, rounds int) ([]report.Row, error) {
	if rounds < 1 {
		return nil, errors.New("-rounds must be at least 1")
	}
	if err := run(exec.CommandContext(ctx, "make", "--silent", "build")); err != nil {
		return nil, err
	}

	var cuts []map[string]outcome
	for round := range rounds {
		part := cutWindow / time.Duration(rounds) // each round has its own part of the window
		cut, err := measureCut(ctx, 3-round%3, time.Duration(round)*part+rand.N(part))
		if err != nil {
			return nil, err
		}
		fmt.Fprintf(os.Stderr, "  round %d: %v\n", round+1, cut)
		cuts = append(cuts, cut)
	}

	simulated, err := syncRow(ctx, rounds)
	return slices.Concat(timeRows(cuts), simulated, requestRows(cuts)), err
}

// measureCut returns the outcome of each case, if a machine loses power after a delay.
func measureCut(ctx context.Context, victim int, delay time.Duration) (_ map[string]outcome, err error) {
	program, err := filepath.Abs("bin/peer")
	if err != nil {
		return nil, err
	}
	c, err := openCluster(ctx, Config{Program: program, Lab: fmt.Sprint("out", os.Getpid()), Layout: Three})
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, c.close()) }()

	c.door = victim%3 + 1
	if err := c.placeCases(ctx, victim); err != nil {
		return nil, err
	}
	var predicted map[string]time.Duration
	err = until(ctx, "plan --lose says that all pods come back", func() bool {
		predicted = c.predict(ctx, victim)
		return len(predicted) == len(failoverCases())
	})
	if err != nil {
		return nil, err
	}

	wire, err := openTap(c.lab, c.door)
	if err != nil {
		return nil, err
	}
	callers := &callers{visitors: visitors{lab: c.lab, patience: patience}, door: c.door}
	during, end := context.WithCancel(ctx)
	callers.start(during)

	syncs.After(ctx, settleFor+delay)
	predicted = c.predict(ctx, victim) // again, since leases may have changed
	cut := time.Now()
	err = c.lab.Kill(ctx, victim)
	if err == nil {
		err = until(ctx, "all pods serve again", func() bool { return callers.haveRecovered(cut) })
	}
	syncs.After(ctx, calmFor)
	end()
	callers.running.Wait()

	sent, tapErr := wire.close()
	if err != nil || tapErr != nil {
		return nil, errors.Join(err, tapErr)
	}

	outcomes := map[string]outcome{}
	for name, calls := range callers.calls {
		o, err := outcomeOf(calls, sent, cut)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
		o.predicted = predicted[name]
		outcomes[name] = o
	}
	return outcomes, nil
}

// placeCases starts all cases on a machine, and leaves them free to move.
func (c *cluster) placeCases(ctx context.Context, machine int) error {
	for _, required := range []int{machine, 0} {
		var text strings.Builder
		values := map[string]any{"Cases": failoverCases(), "Machine": required}
		if err := template.Must(template.New("failover").Parse(failoverTemplate)).Execute(&text, values); err != nil {
			return err
		}
		if err := c.applyText(ctx, text.String()); err != nil {
			return err
		}

		for _, each := range failoverCases() {
			if err := c.wait(ctx, "converged", "deployment/"+each.Name); err != nil {
				return err
			}
		}
	}
	return nil
}

// predict returns the times of `peer plan --lose` for the cases that come back.
func (c *cluster) predict(ctx context.Context, machine int) map[string]time.Duration {
	got, _ := c.clients[c.door].PlanLoss(ctx, &apiv1.PlanLossRequest{Lose: []string{lab.Name(machine)}})

	times := map[string]time.Duration{}
	for _, loss := range got.GetLosses() {
		for _, s := range loss.GetStatements() {
			name, ok := strings.CutPrefix(s.GetParent(), "deployment/")
			if ok && s.GetFate() == "back" {
				times[name] = time.Duration(s.GetAfterMs()) * time.Millisecond
			}
		}
	}
	return times
}

// callers sends GETs and POSTs to each case through one machine's site.
type callers struct {
	visitors
	door  int
	ended sync.Mutex
	calls map[string][]call // that have ended, by case
}

// start sends requests until the context ends.
func (c *callers) start(ctx context.Context) {
	c.calls = map[string][]call{}
	c.running.Go(func() {
		ticks := time.NewTicker(callEvery)
		defer ticks.Stop()

		for n := 0; syncs.Await(ctx, ticks.C); n++ {
			for i, each := range failoverCases() {
				// The first request after a cut gets the site's idle connection. In each round, that is a POST for some case.
				method := []string{http.MethodGet, http.MethodPost}[(n+i)%2]
				c.running.Go(func() { c.call(each.Name, method, n) })
			}
		}
	})
}

func (c *callers) call(name, method string, n int) {
	made := call{method: method, path: fmt.Sprintf("/instance/%s-%s-%d", name, method, n)}
	made.began = time.Now()
	made.status, made.text = c.request(c.door, method, "http://"+name+".shop.test"+made.path)
	made.ended = time.Now()

	c.ended.Lock()
	defer c.ended.Unlock()
	c.calls[name] = append(c.calls[name], made)
}

func (c *callers) haveRecovered(cut time.Time) bool {
	c.ended.Lock()
	defer c.ended.Unlock()

	return !slices.ContainsFunc(failoverCases(), func(each failoverCase) bool { return downtime(c.calls[each.Name], cut) == 0 })
}
