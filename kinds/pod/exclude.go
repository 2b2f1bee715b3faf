package pod

import (
	"fmt"
	"maps"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/fields"
	"starling.dev/starling/kinds/selector"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/lifecycle/finding"
	"starling.dev/starling/sched"
)

const fieldExclude = "spec.exclude"

var excludeFields = []api.Field{
	{Path: fieldExclude + ".*", Type: api.TypeStrings, Doc: "The values that the machine's label must not have."},
}

var excludeGroups = []api.Group{
	{Path: fieldExclude, Doc: "Labels by which machines are ruled out."},
	{Path: fieldExclude + ".*", Key: api.KeyLabel},
}

// addExcluded adds the values that a pod's spec rules out, by label.
func addExcluded(all *map[string][]string, f api.Fields) {
	for label, values := range fields.PodSpec(f).Exclude().All() {
		put(all, label, append((*all)[label], values...))
	}
}

// Suits reports whether the labels of a machine are as the spec of a pod, or a template, demands.
func Suits(machine *lifecycle.Object, f api.Fields) bool { return Mismatch(machine, f) == "" }

// Mismatch returns why the labels of a machine don't suit such a spec, or "".
func Mismatch(machine *lifecycle.Object, f api.Fields) string {
	var excluded map[string][]string
	addExcluded(&excluded, f)

	m := sched.Machine{Name: machine.Key.Name, Labels: selector.Labels(machine)}
	return m.Mismatch(maps.Collect(fields.PodSpec(f).Require().All()), excluded)
}

// misplaced reports a pod whose machine has lost a label that it requires, or gained one that it excludes.
func misplaced(s *lifecycle.Scene, of lifecycle.Subject) []finding.Finding {
	o, name := of.Object, machineOf(of.Object)
	machine, ok := s.Cluster.Object(api.Key{Kind: "Machine", Name: name})
	if !ok || !of.Works() || Suits(machine, o.Fields) || isAnchored(o, s.Cluster) {
		return nil
	}
	return []finding.Finding{{
		Code: machineUnsuited, Severity: finding.Notice, Machine: name,
		Sentence: fmt.Sprintf("%s still runs on %s, which %s", Owner(o), name, Mismatch(machine, o.Fields)),
		Remedy:   finding.Run("Labels count when a pod is placed. To move it, run %s, and then resume the machine.", "peer machine drain "+name),
	}}
}
