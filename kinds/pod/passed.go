package pod

import (
	"fmt"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/config"
	"starling.dev/starling/kinds/internal/codec"
	"starling.dev/starling/lifecycle"
)

// A ready pod has not always passed its probes. An edit of a probe restarts nothing, so the pod stays ready until the new probe fails.
// And a liveness probe never delays readiness. A rollout must know more, before it gives these probes to other pods.

// fieldPassed identifies, for each probed container of a ready pod, its run and its probes, once all of these have passed.
// Until then the container has "".
const fieldPassed = "status.loops." + LoopReadiness + ".passed"

// ProbesID identifies the [Probes] of a container.
func ProbesID(probes []Probe) string { return config.Version(fmt.Sprint(probes)) }

// ProbedContainers returns the running containers of a pod that have probes.
func ProbedContainers(o *lifecycle.Object) []string {
	if !mentions(o.Fields, ".probes.") {
		return nil
	}

	statuses := containerStatuses(o.Results["container"].Outputs)
	return slices.DeleteFunc(containersOf(o.Fields).Keys(), func(name string) bool {
		return len(Probes(o.Fields, name)) == 0 || statuses.Get(name).PID() == 0
	})
}

// PassedProbes reports whether each running container of a pod has passed all the probes that its spec has now.
func PassedProbes(o *lifecycle.Object) bool {
	return !slices.ContainsFunc(ProbedContainers(o), func(name string) bool {
		recorded, isRecorded := o.Results["ready"].Outputs[api.Child(fieldPassed, name)]
		if !isRecorded && SleepsAfter(o) > 0 { // it fell asleep under 0.3.0, and an upgrade must not wake it
			return false
		}
		return text(recorded) != passedID(o, name)
	})
}

// passedID identifies the current run of a container together with its probes.
func passedID(o *lifecycle.Object, container string) string {
	return config.Version(Generation(o.Results["container"].Outputs, container) + ProbesID(Probes(o.Fields, container)))
}

// passedProbes returns [readyOutputs.Passed]. The probes are no reads of the step ready, which would look outdated to earlier releases.
// Each report of a probe makes it decide again.
func passedProbes(v lifecycle.View, in lifecycle.Inputs) map[string]string {
	prober, canProbe := v.(Prober)
	o, known := peek(v, in.Key)
	if !canProbe || !known {
		return nil
	}

	last, passed := codec.Decode[readyOutputs](in.Previous).Passed, map[string]string{}
	for _, name := range ProbedContainers(o) {
		health, _ := prober.Health(in.ID, name)
		passes := health.Generation == Generation(o.Results["container"].Outputs, name) && health.Passed == ProbesID(Probes(o.Fields, name))

		passed[name] = passedID(o, name)
		if !passes && last[name] != passed[name] { // a peer that has restarted has no reports yet
			passed[name] = ""
		}
	}
	return passed
}
