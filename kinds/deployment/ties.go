package deployment

import (
	"maps"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/diagnose/finding"
	"starling.dev/starling/kinds/internal/backend"
	"starling.dev/starling/kinds/internal/maintenance"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle"
)

// A stop deletes the pods. So the deployment remembers the machines to which they were tied, and later pods return there.

// anyParked is the derived field that exists while a pod is stopped for a drain.
const anyParked = "machines.parked"

// deriveTies adds the machine that has run each tied pod, below its path.
func deriveTies(v lifecycle.Cluster, children []lifecycle.ChildState, paths []string, fields api.Fields) {
	for i, c := range children {
		if pod.Parked(c.Object) {
			fields[anyParked] = "true"
		}
		r := c.Object.Results["container"]
		if len(pod.TiedBy(c.Object.Fields)) > 0 && len(r.Outputs) > 0 && maintenance.Supported(v) {
			fields[paths[i]+".tie"] = api.Str(r.Executor)
		}
	}
}

// writeTies adds the machines of the slots to the outputs. The additional pods of a rollout leave no tie.
func writeTies(out lifecycle.Outputs, in lifecycle.Inputs) {
	machineOf := map[string]string{}
	for _, machine := range in.Previous.Keys(maintenance.FieldTies) {
		for _, slot := range in.Previous.Strings(api.Child(maintenance.FieldTies, machine)) {
			machineOf[slot] = machine
		}
	}
	for index := range replicasOf(in.Fields) {
		slot := api.Int(index)
		if machine := in.Fields.String("children." + slot + ".tie"); machine != "" {
			machineOf[slot] = machine
		}
	}

	slotsOf := map[string][]string{}
	for _, slot := range slices.Sorted(maps.Keys(machineOf)) {
		slotsOf[machineOf[slot]] = append(slotsOf[machineOf[slot]], slot)
	}
	for machine, slots := range slotsOf { // the order has no effect
		out[api.Child(maintenance.FieldTies, machine)] = api.List(slots...)
	}
}

// waitsForResume returns the finding of a parked pod, if all other pods of a deployment serve or are parked, too.
func waitsForResume(s *lifecycle.Scene, o *lifecycle.Object) (finding.Finding, bool) {
	pods := backend.Children(s, o.Key)
	others := slices.DeleteFunc(slices.Clone(pods), pod.Parked)
	if len(others) == len(pods) || len(others.Serving(s)) < len(others) {
		return finding.Finding{}, false
	}
	return pod.WhileParked(pods[slices.IndexFunc(pods, pod.Parked)]), true
}
