package engine

import (
	"maps"
	"time"

	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer/turn"
)

// A machine that has booted answers before it reports that its containers have ended, since it first needs the others' state. The log
// calls its pods ready meanwhile. No peer can tell a boot from a partition, so each doubts those pods for a moment after any silence.
// The machine itself doubts them after each start, until it has checked their containers.

// returnTime is how long a machine may take for that report.
const returnTime = catchUp + time.Second

// returns holds the times from which machines are in doubt.
type returns struct {
	// started is the time of this peer's first turn.
	started time.Time
	// others holds when machines came back, by name, until returnTime has passed.
	others map[string]time.Time
}

// Returned handles the end of a machine's silence.
func Returned(e *Engine, name string) { put(&e.evaluator.returns.others, name, e.turn.Now) }

// endDoubts wakes the pods of the machines whose time to report is over.
func (e *Engine) endDoubts() {
	r := &e.evaluator.returns
	r.started = turn.Earliest(r.started, e.turn.Now)
	for _, name := range turn.SortedKeys(r.others) {
		if e.turn.Now.Sub(r.others[name]) >= returnTime {
			delete(r.others, name)
			e.propagator.SilenceChanged(name)
		}
	}
}

// nextEnd returns when the next doubt about another machine ends, or zero.
func (r *returns) nextEnd() (next time.Time) {
	for _, at := range r.others { // the order has no effect
		next = turn.Earliest(next, at.Add(returnTime))
	}
	return next
}

// doubtSince returns since when the readiness of a pod is in doubt, or zero. Doubts about this machine change only answers. They
// would otherwise make the pods' parents write at each restart of the peer.
func (e *evaluator) doubtSince(t *tracked, forQuery bool) time.Time {
	if t.machine() != e.turn.Self.Name {
		return e.returns.others[t.machine()]
	}

	_, checked := t.adopted[containerStep]
	if !forQuery || checked || e.turn.Now.Sub(e.returns.started) >= returnTime {
		return time.Time{}
	}
	return e.returns.started
}

// withDoubt returns a snapshot in which a pod is not ready yet, if its readiness is older than the return of its machine. The outputs
// stay, so that no step has other reads.
func (e *evaluator) withDoubt(t *tracked, snap *lifecycle.Object, forQuery bool) *lifecycle.Object {
	if !t.kind.Table.HasContainers {
		return snap
	}
	since := e.doubtSince(t, forQuery)
	if since.IsZero() {
		return snap
	}
	ready := snap.Results[readyStep]
	if !isReady(ready) || ready.Finished.After(since) {
		return snap
	}

	ready.Phase, ready.Started, ready.Finished = lifecycle.PhaseStarted, since, time.Time{}
	ready.Message = t.machine() + " has just returned, and its containers may have ended"
	doubted := *snap
	doubted.Results = maps.Clone(snap.Results)
	doubted.Results[readyStep] = ready
	return &doubted
}

func isReady(r lifecycle.Result) bool {
	return r.Phase == lifecycle.PhaseDone && r.Outputs.Bool("status.ready")
}
