package job

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/internal/workload"
	"starling.dev/starling/lifecycle"
)

// result is the pods to write and the status. The engine records the status only once no pod changes.
type result = workload.Result[status]

// decide returns which pods to create or delete now, and the status. Each stage takes the runs, oldest first, and returns them changed.
func decide(s state, now time.Time) result {
	clock := &clock{now: now.Truncate(time.Second)}

	// Which runs have ended? (successes.go, verdict.go)
	runs := keepSuccesses(s, s.Last.runs(), clock)
	runs = judgeRuns(s, runs, clock)

	// Which runs are due? (queue.go)
	runs = queueRequested(s, runs, clock)
	runs, times := queueScheduled(s, runs, clock)
	runs = queueOrphans(s, runs)
	runs = keepSuccesses(s, runs, clock) // a lost status makes old runs due again

	// Which run works now, and which pods does that take? (restore.go, pods.go)
	runs = replaceForRestore(s, runs)
	runs = beginNext(s, runs, clock)
	created := podsToCreate(s, runs, clock)
	runs, deleted := dropOld(s, runs, clock)

	r := result{Children: append(created, deleted...), Status: summarize(s, runs, times, clock), Err: outcome(runs)}
	if s.Restore.Pending() {
		r.Status.HaltedFor, r.Err = confirmRestore(s, runs)
	}
	return r
}

// clock is the time of a decision, in whole seconds. It notes the earliest time that a stage waits for.
type clock struct{ now, wake time.Time }

// reached reports whether a time has come. If not, there will be another decision then.
func (c *clock) reached(t time.Time) bool {
	t = t.Truncate(time.Second)
	if t.After(c.now) && (c.wake.IsZero() || t.Before(c.wake)) {
		c.wake = t
	}
	return !t.After(c.now)
}

// summarize returns the status after a decision.
func summarize(s state, runs []run, times timetable, c *clock) status {
	out := status{
		Runs: map[string]runStatus{}, Next: times.next, Skipped: times.skipped, Wake: c.wake, FailedAt: s.Last.FailedAt,
		Digests: s.Images.Store(api.Fields(s.Spec)), Succeeded: listSuccesses(s, runs),
		Seen: triggers{
			Revision: max(s.Revision, s.Last.Seen.Revision), Requests: max(s.Requests, s.Last.Seen.Requests), Schedule: times.schedule,
		},
	}

	for _, r := range runs {
		out.Runs[r.name] = r.recorded()
		if !r.started.IsZero() {
			out.Latest = r.state
		}
	}
	if slices.ContainsFunc(runs, func(r run) bool { return r.state == Failed && s.Last.Runs[r.name].State != Failed }) {
		out.FailedAt = c.now
	}
	return out
}

// outcome returns the job's reason to wait, its failure, or nil. The last failure counts until a later run is open or has succeeded.
func outcome(runs []run) (err error) {
	for _, r := range runs {
		switch _, isPending := errors.AsType[*lifecycle.Pending](err); {
		case r.state == Failed:
			err = &lifecycle.Error{Code: api.JobFailed, Wait: true, Message: r.message}
		case isPending:
		case r.open():
			err = &lifecycle.Pending{Message: cmp.Or(r.message, "the pods of an earlier run are stopping")}
		case r.state == Succeeded:
			err = nil
		}
	}
	return err
}
