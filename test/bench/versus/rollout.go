package versus

import (
	"context"
	"fmt"
	"time"

	"starling.dev/starling/internal/syncs"
)

// The figures of a rollout, beside its time. Their names begin with that of the rollout.
const (
	sent      = ": requests"
	failed    = ": failed requests"
	readiness = ": from a port's opening to its first request, at worst"
)

const (
	// calmTime is how long only the wanted replicas must have answered before a rollout counts as over. It is not part of the time.
	calmTime = 2 * time.Second
	// calmEvery is the pause between two looks at that. The times come from the requests, so it needn't be short.
	calmEvery = 250 * time.Millisecond
)

// rollout replaces one revision of a service by the next, under load.
type rollout struct {
	name string
	from service
	at   endpoint
	// change starts the rollout.
	change func(context.Context, service) error
}

// measure adds the rollout's figures to the samples.
func (r rollout) measure(ctx context.Context, into samples) error {
	to := r.from.next()
	if err := r.warmUp(ctx); err != nil {
		return err
	}

	load := startVisitors(ctx, r.at)
	defer load.stop()
	began := time.Now()
	if err := r.change(ctx, to); err != nil {
		return err
	}
	final, err := awaitCalm(ctx, load, to)
	if err != nil {
		return err
	}
	load.stop()

	got := evaluate(load.since(began), to.revision(), final)
	into.add(r.name, got.complete.Sub(began).Seconds())
	into.add(r.name+sent, float64(got.sent))
	into.add(r.name+failed, float64(len(got.failures)))
	into.add(r.name+readiness, got.readiness.Seconds())
	if len(got.failures) > 0 {
		first := got.failures[0]
		progress("%s: %d requests failed, the first after %.2f s: %v", r.name, len(got.failures), first.ended.Sub(began).Seconds(), first.err)
	}
	return nil
}

// warmUp waits until the old revision serves. It has its own visitors, whose failures don't count.
func (r rollout) warmUp(ctx context.Context) error {
	load := startVisitors(ctx, r.at)
	defer load.stop()
	_, err := awaitCalm(ctx, load, r.from)
	return err
}

// awaitCalm waits until exactly the replicas of a service run and answer, and returns them.
func awaitCalm(ctx context.Context, load *visitors, s service) (map[replica]bool, error) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()

	disturbed := time.Now()
	for syncs.After(ctx, calmEvery) {
		if !s.runsAlone() {
			disturbed = time.Now()
		}
		if time.Since(disturbed) < calmTime {
			continue
		}
		if serving, ok := servedBy(load.since(time.Now().Add(-calmTime)), s); ok {
			return serving, nil
		}
	}
	return nil, fmt.Errorf("wait until %d replicas of %s answer: %w", s.replicas, s.revision(), ctx.Err())
}

// servedBy returns the replicas that have answered, and reports whether these are all of the service's, and no request has failed.
func servedBy(visits []visit, s service) (map[replica]bool, bool) {
	serving := map[replica]bool{}
	for _, v := range visits {
		if v.err != nil || v.by.revision != s.revision() {
			return nil, false
		}
		serving[v.by] = true
	}
	return serving, len(serving) == s.replicas
}

// outcome is a rollout as its visitors saw it.
type outcome struct {
	// complete is when the last of the final replicas first answered, or an old one last did, whichever is later.
	complete time.Time
	// readiness is the longest time that a new replica listened before it first answered.
	readiness time.Duration
	sent      int
	failures  []visit
}

// evaluate takes visits in the order of their ends, the new revision, and its replicas that stayed.
func evaluate(visits []visit, revision string, final map[replica]bool) outcome {
	o := outcome{sent: len(visits)}
	seen := map[replica]bool{}
	for _, v := range visits {
		switch {
		case v.err != nil:
			o.failures = append(o.failures, v)
		case v.by.revision != revision:
			o.complete = v.ended
		case !seen[v.by]:
			seen[v.by] = true
			o.readiness = max(o.readiness, v.ended.Sub(time.Unix(0, v.by.opened)))
			if final[v.by] {
				o.complete = v.ended
			}
		}
	}
	return o
}
