package deployment

import (
	"cmp"
	"fmt"
	"slices"

	"starling.dev/starling/kinds/fields"
	"starling.dev/starling/kinds/internal/backend"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/kinds/selector"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/lifecycle/finding"
	"starling.dev/starling/sched"
)

// describe implements [lifecycle.Explainer.Describe].
func describe(s *lifecycle.Scene, of lifecycle.Subject) []string {
	o := of.Object
	pods := backend.Children(s, o.Key).Serving(s)
	return slices.Concat(pod.Describe(s, o.Fields, pods), describeScale(s, o), describeMeasure(o.Fields), skippedMachines(s, o),
		describeSpread(s, o, pods), describeUpdates(o, pods))
}

// members returns the objects of the cluster's machines.
func members(s *lifecycle.Scene) []*lifecycle.Object {
	isRemoved := func(m *lifecycle.Object) bool { return !s.Cluster.Belongs(m.Key.Name) }
	return slices.DeleteFunc(slices.Clone(s.Cluster.Objects("Machine")), isRemoved)
}

// unfit returns why a machine gets no pod of a deployment, whatever room it has, or "".
func unfit(s *lifecycle.Scene, o, machine *lifecycle.Object) string {
	if isDrained(machine) {
		return "is drained"
	}
	return cmp.Or(pod.Mismatch(machine, o.Fields), pod.Barred(s.Cluster, o.Key.Namespace, o.Fields, machine.Key.Name))
}

// skippedMachines returns clauses about the first machines on which a deployment with spec.perMachine has no pod.
func skippedMachines(s *lifecycle.Scene, o *lifecycle.Object) (clauses []string) {
	const most = 2
	if !fields.DeploymentSpec(o.Fields).PerMachine() {
		return nil
	}

	var reasons []string
	machines := map[string][]string{} // by reason
	for _, m := range members(s) {
		reason := unfit(s, o, m)
		if reason != "" && machines[reason] == nil {
			reasons = append(reasons, reason)
		}
		machines[reason] = append(machines[reason], m.Key.Name)
	}
	for _, reason := range reasons[:min(len(reasons), most)] {
		subject := "that"
		if len(machines[reason]) > 1 {
			subject = "each"
		}
		clauses = append(clauses, fmt.Sprintf("it skips %s, since %s %s", finding.List(machines[reason]), subject, reason))
	}
	return clauses
}

// describeSpread returns a clause if several pods depend on one machine, or on one value of the label in spec.spread.
func describeSpread(s *lifecycle.Scene, o *lifecycle.Object, pods backend.Pods) []string {
	if len(pods) < 2 {
		return nil
	}

	hosts := map[string]bool{}
	for _, p := range pods {
		hosts[machineOf(p)] = true
	}
	label := cmp.Or(fields.PodSpec(o.Fields).Spread(), sched.LabelHostname)
	used, offered := map[string]bool{}, map[string]bool{}
	for _, m := range members(s) {
		value := selector.Labels(m)[label]
		if label == sched.LabelHostname {
			value = cmp.Or(value, m.Key.Name)
		}
		if hosts[m.Key.Name] {
			used[value] = true
		}
		if unfit(s, o, m) == "" {
			offered[value] = true
		}
	}

	switch {
	case len(offered) == 1 && offered[""]:
		return []string{fmt.Sprintf("spec.spread has no effect, since none of its machines has the label %s", label)}
	case pod.HasVolumes(o.Fields): // the pods follow their data
		return nil
	case len(hosts) == 1 && len(offered) > 1:
		return []string{fmt.Sprintf("all its %d pods are on one machine, and stay there until `peer machine balance`", len(pods))}
	case len(used) == 1 && len(offered) > 1 && !used[""]:
		return []string{fmt.Sprintf("all its %d pods have the same %s, and stay there until `peer machine balance`", len(pods), label)}
	}
	return nil
}

// describeUpdates returns a clause if an edit of a deployment that serves can fail requests.
func describeUpdates(o *lifecycle.Object, pods backend.Pods) []string {
	if len(pods) == 0 || !hasPorts(o.Fields) || o.Revisions.Newest < 2 {
		return nil
	}

	if b := currentBounds(o); int64(b.unavailable) >= statusOf(o).Replicas() {
		return []string{"an update may stop all its pods before a new one is ready"}
	}
	return nil
}
