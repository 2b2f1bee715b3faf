package engine

import (
	"time"

	"starling.dev/starling/crdt"
	"starling.dev/starling/kinds/grace"
	podkind "starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer/turn"
)

// These times say how long a step must run before its start is replicated. Shorter steps write only their end.
const (
	// reportAfter is the default. A start that replaces a result may take a pod out of its services.
	reportAfter = 250 * time.Millisecond
	// reportFirstAfter applies to the first run of a step, if the pod may overlap. It counts from the last end of the same
	// step for any object: a machine that works off a backlog is slow at all of them, and more entries would make that worse.
	reportFirstAfter = time.Second
	// reportAtLatest bounds that wait.
	reportAtLatest = 10 * time.Second
)

// reportDue returns when the start of an action is replicated.
func (e *runner) reportDue(a *action) time.Time {
	if hasResult(a.t, a.step.Name) || !mayOverlap(a.t) {
		return a.started.Add(reportAfter)
	}

	since := a.started
	if ended := e.lastEnded[a.step.Name]; ended.After(since) {
		since = ended
	}
	return turn.Earliest(since.Add(reportFirstAfter), a.started.Add(reportAtLatest))
}

// Leaving reports that the pod with an identity is about to get its stop signal, and must leave its services.
type Leaving struct{ ID string }

// Event implements [Event].
func (Leaving) Event() {}

func (e *runner) leaving(l Leaving) {
	for _, id := range turn.SortedKeys(e.actions) {
		a := e.actions[id]
		if a.objectID != l.ID || !runsContainers(a.t, a.step) {
			continue
		}

		a.leaving = true
		e.table.mark(a.t.ref)
		if a.undo && !a.stray && a.t.snap() != nil && a.t.snap().ID == l.ID { // as in a move, of which the others hear only at its end
			e.recorder.unready(a.t)
		}
	}
}

// stillServes reports whether an action has yet to stop the ready containers that it replaces. Its start is not replicated until
// then, since that takes the pod out of its services on all machines, even if it is their last one.
func (e *runner) stillServes(a *action) bool {
	if a.leaving || !runsContainers(a.t, a.step) {
		return false
	}

	o := a.t.snap()
	stopsGently := grace.StopTime(o.Fields) > 0 // otherwise there is no [Leaving]
	return stopsGently && len(podkind.Ports(o.Fields)) > 0 && wasReadyOn(o, e.turn.Self.Name)
}

// wasReadyOn reports whether the results of a pod show ready containers on a machine, whatever its goal is now.
func wasReadyOn(o *lifecycle.Object, machine string) bool {
	container, ready := o.Results[containerStep], o.Results[readyStep]
	return container.Phase == lifecycle.PhaseDone && container.Executor == machine &&
		ready.Phase == lifecycle.PhaseDone && ready.Executor == machine && ready.Outputs.Bool("status.ready")
}

func hasResult(t *tracked, step string) bool {
	return t.snap().Results[step].Phase != lifecycle.PhaseNever
}

// mayOverlap reports whether an object is a pod that may run beside its successor for a moment, as it does after a partition. Other
// machines take a missing result to mean that nothing runs yet, so only the results of such a pod may be late.
func mayOverlap(t *tracked) bool {
	f := t.snap().Fields
	return t.kind.Table.HasContainers && f.String("spec.onLoss") == podkind.LossReplace &&
		!f.Has(podkind.FieldTicket) && !podkind.HasVolumes(f) && !podkind.HasHostPorts(f) && len(podkind.Shares(f)) == 0
}

// isInterim reports whether no other machine waits for a result: it only prepares the first start of a pod's containers.
// The address is not among these, since the policies of other machines must know it before the pod connects.
func isInterim(t *tracked, step string, reg crdt.Register) bool {
	if !t.kind.Table.HasContainers || reg.Phase != crdt.PhaseDone || t.snap() == nil {
		return false
	}
	if t.snap().Deleted || hasResult(t, containerStep) || hasResult(t, step) {
		return false
	}

	return (step == "image" || step == "network") && mayOverlap(t)
}
