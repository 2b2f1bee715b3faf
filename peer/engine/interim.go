package engine

import (
	"time"

	"starling.dev/starling/crdt"
	"starling.dev/starling/peer/turn"
)

// These times say how long a step must run before its start is replicated. Shorter steps write only their end.
const (
	// reportAfter applies if the start replaces a result, which may take a pod out of its services.
	reportAfter = 250 * time.Millisecond
	// reportFirstAfter applies to a step without a result, whose start only informs people. It counts from the last end of the same
	// step for any object: a machine that works off a backlog is slow at all of them, and more entries would make that worse.
	reportFirstAfter = time.Second
	// reportAtLatest bounds that wait.
	reportAtLatest = 10 * time.Second
)

// reportDue returns when the start of an action is replicated.
func (e *runner) reportDue(a *action) time.Time {
	if hasResult(a.t, a.step.Name) {
		return a.started.Add(reportAfter)
	}

	since := a.started
	if ended := e.lastEnded[a.step.Name]; ended.After(since) {
		since = ended
	}
	return turn.Earliest(since.Add(reportFirstAfter), a.started.Add(reportAtLatest))
}

func hasResult(t *tracked, step string) bool { return t.snap().Results[step].Phase != 0 }

// isInterim reports whether no other machine waits for a result: it only prepares the first start of a pod's containers.
// The address is not among these, since the policies of other machines must know it before the pod connects.
func isInterim(t *tracked, step string, reg crdt.Register) bool {
	if !t.kind.Table.HasContainers || reg.Phase != crdt.PhaseDone || t.snap() == nil {
		return false
	}
	if t.snap().Deleted || hasResult(t, containerStep) || hasResult(t, step) {
		return false
	}

	hasHostPorts := len(reg.Outputs) > 1 // beside the namespace
	return step == "image" || (step == "network" && !hasHostPorts)
}
