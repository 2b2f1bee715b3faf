package engine

import (
	"cmp"
	"errors"
	"time"

	"starling.dev/starling/crdt"
	"starling.dev/starling/lifecycle"
)

// failuresBefore returns how many earlier failures count for the backoff of an attempt with these reads.
func failuresBefore(step *lifecycle.Step, old lifecycle.Result, reads [32]byte) uint32 {
	if changesContainers(step, old, reads) || step.FreshBackoff && (old.Phase == lifecycle.PhaseDone || old.Reads != reads) {
		return 0
	}

	return uint32(old.Failures)
}

// changesContainers reports whether an attempt gives a pod's containers other settings. It inherits no failures, or a new revision
// would be blamed for the crashes of the last one.
func changesContainers(step *lifecycle.Step, old lifecycle.Result, reads [32]byte) bool {
	return step.Name == containerStep && old.Reads != reads
}

// delayAfter returns the wait after a failure, which may choose its own backoff.
func delayAfter(step *lifecycle.Step, err error, failures int, random uint64) time.Duration {
	chosen, ok := errors.AsType[*lifecycle.Backoff](err)
	if !ok {
		return backoff(step.Retry, failures, random)
	}

	delay := backoff(cmp.Or(chosen.Retry, step.Retry), failures, random)

	return min(max(delay, chosen.After), lifecycle.MaxBackoff)
}

// retry ends the backoff of a step. Its next attempt clears the mark.
func (e *runner) retry(r Retry) {
	t, ok := e.table.objects[crdt.Ref(r.Key)]
	if !ok || t.snap() == nil {
		return
	}

	_, running := t.running[r.Step]
	if running || t.snap().Results[r.Step].Phase == lifecycle.PhaseFailed {
		put(&t.again, r.Step, true)
		e.table.mark(t.ref)
	}
}

// patientUntil returns the end of a pending step's own patience in Unix milliseconds, or 0 if it has none.
func (e *recorder) patientUntil(p *lifecycle.Pending) int64 {
	if p.Patience <= 0 {
		return 0
	}

	return e.turn.Now.Add(min(p.Patience, lifecycle.MaxBackoff)).UnixMilli()
}
