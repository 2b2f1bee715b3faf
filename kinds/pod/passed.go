package pod

import (
	"fmt"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/config"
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

	status := o.Results["container"].Outputs
	return slices.DeleteFunc(o.Fields.Keys("spec.containers"), func(name string) bool {
		return len(Probes(o.Fields, name)) == 0 || status.Int(api.Child("status.containers", name)+".pid") == 0
	})
}

// PassedProbes reports whether each running container of a pod has passed all the probes that its spec has now.
func PassedProbes(o *lifecycle.Object) bool {
	return !slices.ContainsFunc(ProbedContainers(o), func(name string) bool {
		recorded, isRecorded := o.Results["ready"].Outputs[api.Child(fieldPassed, name)]
		if !isRecorded && SleepsAfter(o) > 0 { // it fell asleep under 0.3.0, and an upgrade must not wake it
			return false
		}
		return recorded != passedValue(o, name)
	})
}

func passedValue(o *lifecycle.Object, container string) string {
	return api.Str(config.Version(Generation(o.Results["container"].Outputs, container) + ProbesID(Probes(o.Fields, container))))
}

// recordPassed adds fieldPassed to the outputs of the step ready. The probes are no reads of that step, which would look outdated to
// earlier releases. Each report of a probe makes it decide again.
func recordPassed(v lifecycle.View, in lifecycle.Inputs, out lifecycle.Outputs) {
	prober, canProbe := v.(Prober)
	o, known := peek(v, in.Key)
	if !canProbe || !known {
		return
	}

	for _, name := range ProbedContainers(o) {
		health, _ := prober.Health(in.ID, name)
		passes := health.Generation == Generation(o.Results["container"].Outputs, name) && health.Passed == ProbesID(Probes(o.Fields, name))

		at := api.Child(fieldPassed, name)
		out[at] = passedValue(o, name)
		if !passes && in.Previous[at] != out[at] { // a peer that has restarted has no reports yet
			out[at] = api.Str("")
		}
	}
}
