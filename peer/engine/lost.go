package engine

import (
	"time"

	"starling.dev/starling/crdt"
	"starling.dev/starling/lifecycle"
)

// lost marks a step as failed because its effect, such as a container, is gone.
func (e *recorder) lost(l Lost) {
	t, ok := e.table.objects[crdt.Ref(l.Key)]
	if !ok || t.snap() == nil || t.snap().ID != l.ID {
		return
	}
	if e.barrier.late {
		e.barrier.lateLosses = append(e.barrier.lateLosses, l)
		return
	}
	r := t.snap().Results[l.Step]
	step, known := t.kind.Graph.Step(l.Step)
	if !known || r.Executor != e.turn.Self.Name || r.Phase != lifecycle.PhaseDone {
		return
	}
	if l.At.Before(r.Started) && !r.Started.After(e.turn.Now) { // it was restarted since; a start in the future proves nothing
		return
	}
	if _, busy := t.running[l.Step]; busy {
		if l.Step == containerStep { // the attempt may have begun as a mere check, of which the others hear only at its end
			e.unready(t)
		}
		return // the running attempt will notice
	}
	t.lostAt = e.turn.Now.UnixMilli()
	failures := r.Failures
	if l.At.Sub(r.Finished) > calm {
		failures = 0
	}
	reg := crdt.Register{
		Phase: crdt.PhaseFailed, Reads: r.Reads, Outputs: r.Outputs, Code: l.Code, Message: l.Message,
		Failures: uint32(failures) + 1, Started: r.Started.UnixMilli(),
	}
	reg.RetryAt = e.turn.Now.Add(backoff(step.Retry, int(reg.Failures), e.turn.Random.Uint64())).UnixMilli()
	e.write(t, &step, reg)
}

// unready takes a pod out of service during an action on its containers whose start is not replicated. The register has no reads, so
// the step ready decides again afterwards.
func (e *recorder) unready(t *tracked) {
	step, known := t.kind.Graph.Step(readyStep)
	ready := t.snap().Results[readyStep]
	if !known || !isReady(ready) || ready.Executor != e.turn.Self.Name {
		return
	}
	e.write(t, &step, crdt.Register{Phase: crdt.PhaseStarted, Outputs: lifecycle.Outputs{"status.ready": "false"}})
}

// failuresAfter returns how many failures a step keeps after a success. A step that renews its effect without failing, as for a worker
// that exits after its work, has no result that lasts long enough to be calm.
func (e *recorder) failuresAfter(t *tracked, step *lifecycle.Step, old lifecycle.Result, reads [32]byte) uint32 {
	renewed := old.Phase == lifecycle.PhaseDone && old.Reads == reads
	if changesContainers(step, old, reads) || renewed && e.turn.Now.Sub(time.UnixMilli(t.lostAt)) > calm {
		return 0
	}
	return uint32(old.Failures)
}

// calm is how long a step must last before its failures are forgotten.
const calm = 10 * time.Minute
