package pod

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/sched"
)

// This file says why no machine fits a pod.

// verdict returns the reason why no machine fits.
func verdict(need sched.Need, machines []sched.Machine, refusals []sched.Refusal) (code, message string) {
	if len(machines) == 0 {
		return api.NoMachineFits, "the cluster has no machines yet"
	}
	if need.Data != "" {
		code = api.VolumesElsewhere
		if !slices.ContainsFunc(machines, func(m sched.Machine) bool { return need.RefusedFor[m.Name] != refusedMemoryCgroup }) {
			code = api.NoMemoryCgroup // no move can help
		}
		return code, fmt.Sprintf("its volumes are on %s; %s", need.Data, refusalOf(need.Data, refusals))
	}
	for _, k := range slices.Sorted(maps.Keys(need.Require)) {
		want := need.Require[k]
		if slices.ContainsFunc(machines, func(m sched.Machine) bool { have, _ := m.Label(k); return have == want }) {
			continue
		}
		return api.LabelMissing, missingLabel(k, want, machines)
	}
	var why []string
	code = api.NoMachineFits
	if onlyBarred(refusals) {
		code = api.NoMachineAllowed
	}
	for _, r := range refusals {
		why = append(why, r.Machine+" "+r.Reason)
		if r.Code == refusedMemoryCgroup {
			code = api.NoMemoryCgroup
		}
	}
	return code, "no machine fits: " + strings.Join(why, "; ")
}

// refusalOf returns the reason why one machine does not fit.
func refusalOf(machine string, refusals []sched.Refusal) string {
	if i := slices.IndexFunc(refusals, func(r sched.Refusal) bool { return r.Machine == machine }); i >= 0 {
		return machine + " " + refusals[i].Reason
	}
	return machine + " does not belong to the cluster"
}

// missingLabel returns the message for a label that no machine has, with the nearest existing one.
func missingLabel(k, want string, machines []sched.Machine) string {
	if k == sched.LabelHostname {
		return fmt.Sprintf("no machine is called %s; see `peer machine ls`", want)
	}
	if k == sched.LabelArch {
		return fmt.Sprintf("no machine has the processor %s; add one, or use an image for another processor", want)
	}
	var pairs []string
	for _, m := range machines {
		for name, value := range m.Labels { // sorted below
			pairs = append(pairs, name+"="+value)
		}
	}
	slices.Sort(pairs)
	message := fmt.Sprintf("no machine has the label %s=%s", k, want)
	if near := api.Nearest(k+"="+want, slices.Compact(pairs)); near != "" {
		return fmt.Sprintf("%s; the nearest that exists is %s", message, near)
	}
	return fmt.Sprintf("%s; add it with `peer machine label NAME %s=%s`", message, k, want)
}
