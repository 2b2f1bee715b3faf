package engine

import (
	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/machine"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer/turn"
)

// ShuttingDown reports that [host.MachineFacts.Shutdown] has reached its next stage. From the first one on, the engine leaves the
// containers to its caller: it starts and stops none.
type ShuttingDown struct{}

// Event implements [Event].
func (ShuttingDown) Event() {}

func (e *runner) shutDown() {
	e.barrier.shuttingDown = true
	for _, id := range turn.SortedKeys(e.actions) {
		if a := e.actions[id]; runsContainers(a.t, a.step) {
			e.cancel(a.t, containerStep)
		}
	}
	e.again(Again{Key: api.Key{Kind: "Machine", Name: e.turn.Self.Name}, Step: "inventory"})
}

func runsContainers(t *tracked, step *lifecycle.Step) bool {
	return t.kind.Table.HasContainers && step.Name == containerStep
}

// ShutdownState says how far a stage of a shutdown has come.
type ShutdownState int

// The states of a stage.
const (
	// ShutdownBusy means that a step of this machine has to end first.
	ShutdownBusy ShutdownState = iota
	// ShutdownWaiting means that the stage depends on other machines, which may never answer.
	ShutdownWaiting
	// ShutdownDone means that another machine has the announcement, and the outcome of each last copy.
	ShutdownDone
)

// Shutdown returns the state of the stage that the last [ShuttingDown] has reported.
func (q Queries) Shutdown(stage host.Shutdown) ShutdownState {
	e := q.e
	for _, a := range e.runner.actions { // the order has no effect
		sendsLast := stage.Stopped && a.step.Name == volume.StepCopy && a.t.life != 0 && volume.OwesLastCopy(a.t.snap(), stage)
		stepsDown := stage.Stopped && a.undo && a.t.life != 0 && volume.SwapsRoles(a.t.snap(), stage)
		if sendsLast || stepsDown || runsContainers(a.t, a.step) {
			return ShutdownBusy
		}
	}

	self := e.Known(e.membership.selfRef())
	if !e.barrier.shuttingDown || self == nil || machine.ShutdownOf(self) != stage {
		return ShutdownWaiting
	}
	for t := range e.table.placed[e.turn.Self.Name] { // the order has no effect
		if stage.Stopped && t.life != 0 && volume.OwesLastCopy(t.snap(), stage) {
			return ShutdownWaiting
		}
	}
	for ref := range e.runner.effects.lives { // the order has no effect
		if o := e.Known(ref); o != nil && volume.SwapsRoles(o, stage) && e.runner.effects.has(o.ID, volume.StepHold) {
			return ShutdownWaiting
		}
	}
	if _, told := e.replica.Holder(e.replica.OwnSeq()); !told && len(e.turn.Members.Connected()) > 0 {
		return ShutdownWaiting
	}
	return ShutdownDone
}

// ShutdownNeedsVoters reports whether a machine has announced a shutdown, and has yet to stop a leased pod or to send a last copy.
func (q Queries) ShutdownNeedsVoters(name string) bool {
	m := q.e.Known(crdt.Ref{Kind: "Machine", Name: name})
	if m == nil || machine.ShutdownOf(m).ID == 0 {
		return false
	}

	stage := machine.ShutdownOf(m)
	for t := range q.e.table.placed[name] { // the order has no effect
		o := t.snap()
		if o != nil && (volume.OwesLastCopy(o, stage) || !stage.Stopped && o.Fields.String("spec.onLoss") == pod.LossFailover) {
			return true
		}
	}
	return false
}

// IsShuttingDown reports whether there has been a [ShuttingDown].
func (q Queries) IsShuttingDown() bool { return q.e.barrier.shuttingDown }
