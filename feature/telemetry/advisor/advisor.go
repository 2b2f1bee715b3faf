package advisor

import (
	"context"
	"slices"
	"sync"
	"time"

	"starling.dev/starling/api/rpc"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/feature/sites/traffic"
	"starling.dev/starling/feature/telemetry"
	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/kinds/deployment"
	"starling.dev/starling/lifecycle/finding"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/engine"
)

// Core is the part of a [peer.Driver] that an advisor uses.
type Core interface {
	Query(ctx context.Context, do func(*peer.Core)) error
	Post(ctx context.Context, e peer.Event)
	Turned() <-chan struct{}
}

// Gather asks all machines for their measurements.
type Gather func(context.Context, *apiv1.MeasureRequest) (telemetry.Result, error)

// Advisor measures in rounds while this machine executes a deployment that needs it. Otherwise it has no timer, and asks nobody.
type Advisor struct {
	core   Core
	gather Gather
	// records holds the rounds of the last round's subjects, by identity. Only Run uses it.
	records map[string]record

	mu    sync.Mutex // guards found
	found []problem
}

// record holds the rounds of one deployment.
type record struct {
	byCPU bool // the unit of loads
	loads []load

	trial    deployment.Trial // of evidence
	evidence evidence
}

// New returns an advisor. It does nothing before [Advisor.Run].
func New(core Core, gather Gather) *Advisor { return &Advisor{core: core, gather: gather} }

// pauseAfter makes a burst of the core's turns lead to one look at the deployments.
const pauseAfter = time.Second

// Run advises the core until the context ends.
func (a *Advisor) Run(ctx context.Context) error {
	for {
		turned := a.core.Turned()
		var list []subject
		err := a.core.Query(ctx, func(c *peer.Core) { list = subjects(c, time.Now()) })
		if err == nil && len(list) > 0 {
			if err = a.round(ctx, list); err == nil {
				continue
			}
		}

		a.records = nil // a decision needs rounds without a gap
		a.setFound(nil)
		if (err == nil && !syncs.Await(ctx, turned)) || !syncs.After(ctx, pauseAfter) {
			return nil
		}
	}
}

// round measures for one window, and advises the core. It fails only if the core does not answer, or the context ends.
func (a *Advisor) round(ctx context.Context, list []subject) error {
	records, err := a.recordsOf(ctx, list)
	if err != nil {
		return err
	}
	over := time.After(window) // also if every machine fails at once
	result, err := a.gather(ctx, requestFor(list))
	if err != nil {
		return err
	}
	if !syncs.Await(ctx, over) {
		return ctx.Err()
	}

	after := map[string]sides{}
	err = a.core.Query(ctx, func(c *peer.Core) {
		for _, s := range subjects(c, time.Now()) {
			after[s.id] = s.sides
		}
	})
	if err != nil {
		return err
	}

	var found []problem
	for _, s := range list {
		r := records[s.id]
		advice, problems := r.add(s, after[s.id], result)
		records[s.id], found = r, append(found, problems...)
		if advice != (deployment.Advice{}) {
			advice.At = time.Now()
			a.core.Post(ctx, engine.Advised{Key: s.key, ID: s.id, Advice: advice})
		}
	}
	a.records = records
	a.setFound(found)
	return nil
}

// recordsOf returns the records of some subjects. A new trial begins with the previous revision's last minute; see [evidence].
func (a *Advisor) recordsOf(ctx context.Context, list []subject) (map[string]record, error) {
	records := map[string]record{}
	req := &apiv1.MeasureRequest{WindowMs: traffic.Memory.Milliseconds()}
	for _, s := range list {
		if s.trial.ID != "" && s.trial != a.records[s.id].trial {
			req.RequestsOf = append(req.RequestsOf, rpc.KeyTo(s.key))
		}
	}

	var past telemetry.Result
	if len(req.RequestsOf) > 0 {
		var err error
		if past, err = a.gather(ctx, req); err != nil {
			return nil, err
		}
	}

	for _, s := range list {
		r := a.records[s.id]
		if s.trial != r.trial {
			r.trial, r.evidence = s.trial, evidence{before: compare(past.Requests(s.key), s).previous}
		}
		if s.scale.ByCPU != r.byCPU || s.scale.Max == 0 {
			r.byCPU, r.loads = s.scale.ByCPU, nil
		}
		records[s.id] = r
	}
	return records, nil
}

func requestFor(list []subject) *apiv1.MeasureRequest {
	req := &apiv1.MeasureRequest{WindowMs: window.Milliseconds(), Wait: true}
	for _, s := range list {
		req.RequestsOf = append(req.RequestsOf, rpc.KeyTo(s.key))
		if s.scale.ByCPU && !slices.Contains(req.CpuIn, s.key.Namespace) {
			req.CpuIn = append(req.CpuIn, s.key.Namespace)
		}
	}
	return req
}

// add adds a round, and returns what follows from the rounds so far. The advice is zero if nothing should change.
// after describes the pods at the end of the round.
func (r *record) add(s subject, after sides, result telemetry.Result) (advice deployment.Advice, found []problem) {
	if s.trial.ID != "" {
		r.evidence.add(compare(result.Requests(s.key), s), s.sides, after)
		advice.Failure = r.evidence.failure()
		if advice.Failure != "" {
			advice.Trial = s.trial.ID
		}
		found = r.evidence.problems(s)
	}
	if s.scale.Max == 0 {
		return advice, found
	}

	l, doubt := loadOf(s, result)
	r.loads = withRound(s.scale, r.loads, l)
	if d := decide(s.scale, r.loads); d.pods != s.replicas {
		advice.From, advice.Replicas, advice.Figure = s.replicas, d.pods, figure(s, d)
	}
	return advice, append(found, problemsOf(s, r.loads, doubt)...)
}

func (a *Advisor) setFound(found []problem) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.found = found
}

// Findings returns the problems of the last round.
func (a *Advisor) Findings(context.Context) (list []finding.Finding, err error) {
	a.mu.Lock()
	defer a.mu.Unlock()

	for _, p := range a.found {
		list = append(list, finding.Finding{
			Object: p.key, Code: p.code, Severity: p.severity, Sentence: p.why, Remedy: finding.Remedy{Text: p.remedy},
		})
	}
	return list, nil
}
