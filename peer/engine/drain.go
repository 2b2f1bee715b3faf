package engine

import (
	"fmt"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	machinekind "starling.dev/starling/kinds/machine"
	podkind "starling.dev/starling/kinds/pod"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/lifecycle"
)

// awaitPods keeps a machine from being drained while pods or volumes are there, since it may be switched off
// afterwards. The machine waits for the pod with the worst verdict. It does not wait for pods that
// have finished.
func (e *evaluator) awaitPods(t *tracked, eval *lifecycle.Evaluation) {
	order := map[lifecycle.State]int{lifecycle.Converged: 1, lifecycle.Progressing: 2, lifecycle.Failed: 3, lifecycle.Blocked: 4}
	var worst *tracked
	var verdict lifecycle.State
	count := 0
	for _, pod := range e.table.hosted(t.ref.Name) {
		if pod.left {
			pod.verdict = "" // no timer wakes it here when a step times out
		}
		v := e.verdictOf(pod)
		if pod.life == 0 || v == lifecycle.Converged && pod.kind.Down(e.table.goal(pod)) || podkind.Finished(pod.snap(), &view{e: e}) {
			continue // it runs nothing and only keeps its place
		}
		if staysBehind(&view{e: e}, pod, t.ref.Name) {
			continue
		}
		if pod.kind.Table.HasContainers {
			count++
		} else if pod.placed != t.ref.Name && volume.CopyCatchesUp(&view{e: e}, pod.snap()) {
			v = lifecycle.Progressing // the drain does not wait for its other steps, such as a backup
		}
		if order[v] > order[verdict] {
			worst, verdict = pod, v
		}
	}
	if worst == nil {
		awaitHandover(t, eval)
		return
	}
	eval.Verdict = verdict
	if verdict == lifecycle.Converged { // it has not noticed the drain yet, or waits for its turn
		eval.Verdict = lifecycle.Progressing
	}
	for i := range eval.Steps {
		if s := &eval.Steps[i]; s.Step == eval.Goal {
			s.State, s.For, s.Machine = lifecycle.StateWaiting, api.Key(worst.ref).String(), t.ref.Name
			s.Message = fmt.Sprintf("%d pods still run there", count)
			switch count {
			case 0:
				s.Message = "volumes are still there"
			case 1:
				s.Message = "one pod still runs there"
			}
		}
	}
}

// staysBehind reports whether an object is a volume whose data or copy remains on a drained machine.
func staysBehind(v *view, t *tracked, machine string) bool {
	if volume.Is(api.Key(t.ref)) && t.placed != machine {
		return !volume.MovesCopy(v, podkind.Pods{}, t.snap())
	}
	return volume.Parked(v, podkind.Pods{}, t.snap())
}

// awaitHandover keeps a machine from being drained while it answers for an address of a pool.
func awaitHandover(t *tracked, eval *lifecycle.Evaluation) {
	addresses := machinekind.PoolAddresses(t.snap())
	if len(addresses) == 0 {
		return
	}

	eval.Verdict = lifecycle.Progressing
	for i := range eval.Steps {
		if s := &eval.Steps[i]; s.Step == eval.Goal {
			s.State, s.Machine = lifecycle.StateWaiting, t.ref.Name
			s.Message = fmt.Sprintf("the drain waits for open connections to %s", addresses[0])
		}
	}
}

// hosted returns the objects that are placed on a machine, and those that may have yet to vacate it.
func (e *table) hosted(machine string) []*tracked {
	return append(e.placed.sorted(machine), e.vacating.existing(machine)...)
}

// lessPlaced marks a machine that is being drained, after a pod has left it or has a new verdict.
func (e *propagator) lessPlaced(machine string) {
	t := e.table.objects[crdt.Ref{Kind: "Machine", Name: machine}]
	if t == nil || t.life == 0 || e.table.goal(t) != api.TargetDrained {
		return
	}
	e.table.feed.changed(t)
	e.table.mark(t.ref)
}

// indexVacating records the machine that still has the containers or the address of a pod that has been placed elsewhere, or the
// synchronous copy of a volume.
func (e *propagator) indexVacating(t *tracked) {
	machine := ""
	switch {
	case t.life == 0:
	case !t.kind.Table.HasContainers:
		machine = volume.CopyHolder(t.snap())
	default:
		machine = podkind.Vacates(t.snap())
		if podkind.Parked(t.snap()) {
			e.lessPlaced(t.placed)
		}
	}
	if t.vacates != "" {
		e.table.vacating.remove(t.vacates, t)
		e.lessPlaced(t.vacates)
	}
	t.vacates = machine
	e.table.vacating.add(machine, t)
}
