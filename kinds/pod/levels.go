package pod

import (
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/level"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/sched"
)

// avoidOldPeers gives a fault to the machines whose peers would ignore a field of a pod, or are below [level.Floor]. Such a
// machine can have joined, returned, or gone back to its old program, after the field was written.
func avoidOldPeers(v lifecycle.View, spec api.Fields, machines []sched.Machine) {
	for _, o := range v.Objects("Machine") {
		status := o.Select("status.version", level.Field)
		if !level.Lacks(status, level.Latest()) {
			continue
		}

		i := slices.IndexFunc(machines, func(m sched.Machine) bool { return m.Name == o.Key.Name })
		unknown := unknownField(spec, status)
		switch {
		case i < 0:
		case level.Lacks(status, level.Floor):
			machines[i].Fault = "has a peer that is older than " + level.FloorRelease
		case unknown != "":
			machines[i].Fault = "has a peer that is too old for " + unknown
		}
	}
}

// unknownField returns a field of a spec that the machine with a status doesn't know, or "".
func unknownField(spec, machine api.Fields) string {
	paths := spec.Paths()
	for _, field := range table.Fields {
		if !level.Lacks(machine, field.Since) {
			continue
		}
		if i := slices.IndexFunc(paths, func(path string) bool { return api.Match(field.Path, path) }); i >= 0 {
			return paths[i]
		}
	}
	for _, path := range paths {
		if level.Lacks(machine, level.SinceValue(path, spec[path])) {
			return path
		}
	}
	return ""
}
