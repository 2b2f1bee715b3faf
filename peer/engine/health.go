package engine

import (
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	podkind "starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer/turn"
)

// Probed is a new probe result of a container on this machine. It is never replicated; only the
// decision of the step ready is.
type Probed struct {
	Key       api.Key
	ID        string // the object's identity
	Container string
	Health    podkind.Health
}

func (Probed) Event() {}

// readyStep is the step that decides by probe results.
const readyStep = "ready"

// probed stores a probe result, and makes the step ready decide again.
func (e *runner) probed(p Probed) {
	t, ok := e.table.objects[crdt.Ref(p.Key)]
	if !ok || t.snap() == nil || t.snap().ID != p.ID {
		return
	}
	if e.evaluator.health[p.ID] == nil {
		e.evaluator.health[p.ID] = map[string]Probed{}
	}
	last := e.evaluator.health[p.ID][p.Container]
	if last == p {
		return
	}
	e.evaluator.health[p.ID][p.Container] = p
	if p.Health.Undecided > 0 && t.snap().Results[readyStep].Phase != lifecycle.PhaseStarted {
		return // after a restart of the peer, a pod stays as it was until its probes say otherwise
	}
	ready := t.snap().Results[readyStep]
	isReady := ready.Phase == lifecycle.PhaseDone && ready.Outputs.Bool("status.ready")
	if isReady && p.Health.Ready && !e.hasAllReports(t) {
		return // nor does it wait for the first reports on its other containers
	}
	e.propagator.decideAgain(t, readyStep)
}

// hasAllReports reports whether the probes of each running container of a pod have passed or failed since this peer's start.
func (e *runner) hasAllReports(t *tracked) bool {
	return !slices.ContainsFunc(podkind.ProbedContainers(t.snap()), func(container string) bool {
		return e.evaluator.health[t.snap().ID][container].Health.Report == podkind.Report{}
	})
}

// decideAgain makes a step decide again after a change that no field shows.
func (e *propagator) decideAgain(t *tracked, step string) {
	put(&t.again, step, true)
	e.table.mark(t.ref)
}

// Health returns the last probe result of a container on this machine.
func (v *view) Health(id, container string) (podkind.Health, bool) {
	p, ok := v.e.health[id][container]
	return p.Health, ok
}

// Here returns the objects that are placed on this machine, sorted by key. They must not be
// changed.
func (q Queries) Here() []*lifecycle.Object {
	var list []*lifecycle.Object
	for _, t := range q.e.table.placed.sorted(q.e.turn.Self.Name) {
		if o := t.shown(); o != nil && t.kind.Table.HasContainers {
			list = append(list, o)
		}
	}
	return list
}

// Probes returns the last probe results of this machine.
func (e *Engine) Probes() (list []Probed) {
	for _, id := range turn.SortedKeys(e.evaluator.health) {
		for _, container := range turn.SortedKeys(e.evaluator.health[id]) {
			list = append(list, e.evaluator.health[id][container])
		}
	}
	return list
}
