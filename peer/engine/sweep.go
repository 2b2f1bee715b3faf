package engine

import (
	"time"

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

// catchUp is how long a start waits for the state of other machines.
const catchUp = 5 * time.Second

// catchesUp ends the wait for the others' state when it is over. The wait begins with the first turn,
// since it can take long to read a large log.
func (e *Engine) catchesUp() {
	if !e.late {
		return
	}
	if e.lateUntil.IsZero() {
		e.lateUntil = e.turn.Now.Add(catchUp)
	}
	if e.replica.SyncedWithMost() || !e.turn.Now.Before(e.lateUntil) {
		e.late, e.lateUntil = false, time.Time{}
		e.wakeOwn()
	}
}

// awaitsStart reports whether a run must wait for the startup scan, or for the others' state.
func (e *Engine) awaitsStart(t *tracked, run lifecycle.Run) bool {
	switch {
	case t.kind.Reserve == nil:
		return false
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
func (e *Engine) hostScanned(s HostScanned) {
	e.unscanned = false
	for _, id := range turn.SortedKeys(s.Runs) {
		e.held.promise(id, e.held.byID[id].Most(s.Runs[id]))
	}
	e.wakeOwn()
}

// wakeOwn wakes the objects that waited for the start.
func (e *Engine) wakeOwn() {
	for ref := range e.effects.lives { // undoes stray effects, and with the last one its reservation
		e.mark(ref)
	}
	e.wakeIndex(e.placed, e.turn.Self.Name)
	e.markUnsettled() // also pods that were moved away, and that this machine has to undo
}
