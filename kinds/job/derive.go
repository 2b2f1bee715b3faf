package job

import (
	"slices"

	"starling.dev/starling/kinds/fields"
	"starling.dev/starling/kinds/internal/codec"
	"starling.dev/starling/kinds/internal/workload"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/kinds/pod/podset"
	"starling.dev/starling/lifecycle"
)

// derive returns the derived reads of a job.
func derive(o *lifecycle.Object, c lifecycle.Cluster) derived {
	d := derived{
		Revision: int64(o.Revisions.Newest),
		Pins:     codec.Raw(pod.Pins(o.Key.Namespace, o.Fields, c)),
		Pods:     map[string]podState{},
		Alarm:    workload.Alarm(c, statusOf(o).Wake()),
		Isolated: podset.Isolated(c),
		Restore:  workload.RestoreOf(o, c),
	}

	d.Overruled = slices.ContainsFunc(runsIn(statusOf(o)), successesOf(o).overrules)
	for _, child := range c.Children(o, loop) {
		d.Pods[ticketOf(child.Object)] = stateOfPod(child, d.Restore.Pending(), c)
	}
	if next := statusOf(o).Next(); misdated(scheduleOf(specOf(o)), next, c.Now()) {
		d.Alarm = next
	}
	return d
}

func ticketOf(p *lifecycle.Object) string { return fields.PodSpecParent(p.Fields).Ticket() }

// stateOfPod returns the state of a pod. A deleted one on a silent machine counts as gone, except for a restore: it might return and
// change the restored data.
func stateOfPod(child lifecycle.ChildState, restoring bool, c lifecycle.Cluster) podState {
	p, r := child.Object, child.Object.Results["container"]
	hasStopped := r.Executor == "" || r.Phase == lifecycle.PhaseUndone

	switch {
	case p.Deleted && (hasStopped || (!c.Member(r.Executor).Alive && !restoring)):
		return podState{Phase: podGone}
	case p.Deleted:
		return podState{Phase: podLeaving}
	case pod.Finished(p, c):
		_, code := pod.FailedExit(r.Outputs)
		return podState{Phase: podEnded, Exit: codec.Some(code), Ended: codec.Some(r.Finished)}
	case isStuck(child):
		return podState{Phase: podStuck}
	}
	return podState{Phase: podActive}
}

// isStuck reports whether a pod fails before its containers have started.
func isStuck(child lifecycle.ChildState) bool {
	return child.Trouble.Code != "" && len(child.Object.Results["container"].Outputs) == 0
}
