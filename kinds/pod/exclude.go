package pod

import (
	"starling.dev/starling/api"
	"starling.dev/starling/kinds/features"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/sched"
)

const fieldExclude = "spec.exclude"

var excludeFields = []api.Field{
	{Path: fieldExclude + ".*", Type: api.TypeStrings, Since: features.Docker, Doc: "The values that the machine's label must not have."},
}

var excludeGroups = []api.Group{
	{Path: fieldExclude, Doc: "Labels by which machines are ruled out."},
	{Path: fieldExclude + ".*", Key: api.KeyLabel},
}

// addExcluded adds the values that a pod's spec rules out, by label.
func addExcluded(all *map[string][]string, f api.Fields) {
	for _, label := range f.Keys(fieldExclude) {
		put(all, label, append((*all)[label], f.Strings(api.Child(fieldExclude, label))...))
	}
}

// Suits reports whether the labels of a machine are as the spec of a pod, or a template, demands.
func Suits(machine *lifecycle.Object, f api.Fields) bool { return Mismatch(machine, f) == "" }

// Mismatch returns why the labels of a machine don't suit such a spec, or "".
func Mismatch(machine *lifecycle.Object, f api.Fields) string {
	var excluded map[string][]string
	addExcluded(&excluded, f)

	m := sched.Machine{Name: machine.Key.Name, Labels: machine.Fields.Map("spec.labels")}
	return m.Mismatch(f.Map("spec.require"), excluded)
}
