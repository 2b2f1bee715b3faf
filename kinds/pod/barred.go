package pod

import (
	"fmt"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/fields"
	"starling.dev/starling/kinds/project/fork"
	"starling.dev/starling/kinds/selector"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/lifecycle/finding"
	"starling.dev/starling/sched"
)

// A machine is barred for a pod if the pod's namespace does not allow it, or if the pod has a role that writes and the machine is
// no manager. All are barred for a pod in a fork that lacks the fork's mark, since the fence may not cover its spec.

// needsManager reports whether a spec has a role that writes. A pod has no more rights than its machine.
func needsManager(spec api.Fields) bool {
	role := fields.PodSpec(spec).Access()
	return role == AccessOperator || role == AccessClusterAdmin
}

// Barred returns why a machine must not run the pods of a namespace that have a spec, or "". The spec may be nil.
func Barred(c lifecycle.Cluster, namespace string, spec api.Fields, machine string) string {
	if s := selector.Of(c, namespace); !s.Allows(c, machine) {
		return fmt.Sprintf("is ruled out by %s, whose %s allows only %s", s.Key, selector.Field, s)
	}
	if spec != nil && !spec.Has(fork.WorkloadMark) && fork.Is(c, namespace) {
		return "takes no pod whose spec was written by a peer that did not know its fork; apply the spec again"
	}
	if needsManager(spec) && c.Member(machine).Untrusted {
		return fmt.Sprintf("is a member, and pods with access: %s run only on managers", fields.PodSpec(spec).Access())
	}
	return ""
}

// isAnchored reports whether a pod can't start anywhere else. It may end on a barred machine, as on a drained one.
func isAnchored(o *lifecycle.Object, c lifecycle.Cluster) bool {
	return StartedOnce(o) || Finished(o, c)
}

// bar marks the machines that are barred for a pod.
func bar(c lifecycle.Cluster, o *lifecycle.Object, machines []sched.Machine) {
	for i, m := range machines {
		why := Barred(c, o.Key.Namespace, o.Fields, m.Name)
		if why != "" && (m.Name != machineOf(o) || !isAnchored(o, c)) {
			machines[i].Barred = why
		}
	}
}

// onlyBarred reports whether all machines that have the pod's labels are barred.
func onlyBarred(refusals []sched.Refusal) bool {
	isBarred := func(r sched.Refusal) bool { return r.Code == sched.RefusedBarred }
	isOther := func(r sched.Refusal) bool { return !isBarred(r) && r.Code != sched.RefusedLabel }
	return slices.ContainsFunc(refusals, isBarred) && !slices.ContainsFunc(refusals, isOther)
}

// allowMachines returns the remedy for a pod whose machines are all barred.
func allowMachines(c lifecycle.Cluster, o *lifecycle.Object) finding.Remedy {
	s := selector.Of(c, o.Key.Namespace)
	switch {
	case s.AllowsAll():
		return finding.Run("Let it run on a manager, or give it a role that only reads, with %s.", "peer edit "+Owner(o))
	case needsManager(o.Fields):
		return finding.Run("Give a manager the labels that the namespace and the pod require, or change spec.machines with %s.",
			"peer edit "+s.Key.String())
	}
	return finding.Run("Give a machine the labels that the namespace and the pod require, or change spec.machines with %s.",
		"peer edit "+s.Key.String())
}
