package engine

import (
	"slices"
	"time"

	"starling.dev/starling/crdt"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer/turn"
)

// A disk that was restored from an older copy may not know all containers on its machine. So each
// start scans the machine: the scan removes unknown containers, and reports the actual reservations
// of known ones. Until it has finished, the engine continues what it holds, but begins nothing new
// and undoes nothing that unknown containers may depend on.
//
// The machine may also have been away, and its pods may run elsewhere by now. So a start leaves all
// pods alone until it has the state of most machines, or until catchUp has passed. One other machine
// is not enough, since it may have been away, too.
//
// A machine that has just joined gets the logs of the others one after the other, and hears of them one by one. Meanwhile pods seem
// to lack a machine, and machines seem silent. So it decides nothing as an executor until it has the whole log, and has heard of all
// machines, within a limit.

// barrier holds back the steps that must wait for the startup scan, or for the others' state.
type barrier struct {
	turn       *turn.Turn
	agenda     *agenda
	table      *table
	propagator *propagator
	effects    *effects
	held       *ledger

	// shuttingDown means that the machine is going down, so no container may start.
	shuttingDown bool
	// newcomer means that the machine has just joined, and does not know the cluster yet. It waits at most until newUntil.
	newcomer bool
	newSince time.Time
	newUntil time.Time
	newHeads crdt.ID // the digest of its log when that last grew
	// unscanned means that the machine may run pods that this peer does not know.
	unscanned bool
	// late means that this peer waits for the others' state after its start, and lateUntil is the end of
	// the wait.
	late      bool
	lateUntil time.Time
	// lateLosses holds the losses that are reported while the start waits for the others' state. They are recorded when the
	// wait ends, because until then this machine could overwrite the result of a pod's new machine.
	lateLosses []Lost
}

// catchUp is how long a start waits for the state of other machines.
const catchUp = 5 * time.Second

// catchesUp ends the wait for the others' state when it is over. The wait begins with the first turn,
// since it can take long to read a large log.
func (e *Engine) catchesUp() {
	if !e.barrier.late {
		return
	}
	if e.barrier.lateUntil.IsZero() {
		e.barrier.lateUntil = e.turn.Now.Add(catchUp)
	}
	if e.replica.SyncedWithMost() || !e.turn.Now.Before(e.barrier.lateUntil) {
		e.barrier.late, e.barrier.lateUntil = false, time.Time{}
		for _, l := range e.barrier.lateLosses {
			e.recorder.lost(l)
		}
		e.barrier.lateLosses = nil
		e.barrier.wakeOwn()
	}
}

// The wait of a newcomer is bounded, since the others leave objects to it meanwhile.
const (
	idleJoinWait    = time.Minute // since its log last grew
	longestJoinWait = 10 * time.Minute
)

// endJoinWait ends the wait of a newcomer when it is over. A sync with one manager only shortens it, since that may be new too.
func (e *Engine) endJoinWait() {
	b := e.barrier
	if !b.newcomer {
		return
	}
	if heads := e.replica.Digest().Heads; heads != b.newHeads && !e.replica.Synced() { // the log is still arriving
		b.newHeads, b.newUntil = heads, time.Time{}
	}
	b.newSince = turn.Earliest(b.newSince, e.turn.Now)
	b.newUntil = turn.Earliest(b.newUntil, e.turn.Now.Add(idleJoinWait), b.newSince.Add(longestJoinWait))
	if e.replica.SyncedWithManager() {
		b.newUntil = turn.Earliest(b.newUntil, e.turn.Now.Add(catchUp))
	}

	silent := func(m turn.Machine) bool { return !e.turn.Members.Alive(m.ID) }
	informed := e.replica.SyncedWithMost() && !slices.ContainsFunc(e.turn.Trust.List, silent)
	if informed || !e.turn.Now.Before(b.newUntil) {
		b.newcomer, b.newUntil = false, time.Time{}
		e.propagator.markUnsettled()
	}
}

// awaitsStart reports whether a run must wait for the startup scan, for the others' state, or for the next boot.
func (e *barrier) awaitsStart(t *tracked, run lifecycle.Run) bool {
	switch {
	case e.newcomer && run.Step.Where == lifecycle.OnExecutor:
		return true
	case t.kind.Reserve == nil:
		return false
	case e.shuttingDown && runsContainers(t, run.Step):
		return true
	case e.late && run.Step.Where == lifecycle.OnMachine:
		return true
	case !e.unscanned:
		return false
	case run.Undo: // even without a known effect: the disk may be older than everything that runs
		return true
	}
	return run.Step.Reserves || run.Step.Undo != nil && !e.effects.has(t.snap().ID, run.Step.Name)
}

// hostScanned adopts the reservations that the startup scan found, and wakes the objects that waited for it.
func (e *barrier) hostScanned(s HostScanned) {
	e.unscanned = false
	for _, id := range turn.SortedKeys(s.Runs) {
		e.held.promise(id, e.held.byID[id].Most(s.Runs[id]))
	}
	e.wakeOwn()
}

// wakeOwn wakes the objects that waited for the start.
func (e *barrier) wakeOwn() {
	for ref := range e.effects.lives { // undoes stray effects, and with the last one its reservation
		e.table.mark(ref)
	}
	e.agenda.wakeIndex(e.table.placed, e.turn.Self.Name)
	e.propagator.markUnsettled() // also pods that were moved away, and that this machine has to undo
}
