package deployment

import (
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/fields"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/netstack/service"
)

// This file reads the objects of pods, for the derived fields, the lookups and the findings.

// Fields that the engine adds to the spec of a pod.
const (
	fieldPodSlot     = "spec.parent.slot"
	fieldPodRevision = "spec.parent.revision"
)

func parentOf(p *lifecycle.Object) fields.PodSpecParent { return fields.PodSpecParent(p.Fields) }

// machineOf returns the machine that a pod is placed on, or "".
func machineOf(p *lifecycle.Object) string {
	return fields.PodStatus(p.Results["schedule"].Outputs).Machine()
}

func containersOf(p *lifecycle.Object) fields.Map[fields.PodStatusContainer] {
	return fields.PodStatus(p.Results["container"].Outputs).Containers()
}

func isOnSilentMachine(p *lifecycle.Object, c lifecycle.Cluster) bool {
	machine := machineOf(p)
	return machine != "" && !c.Member(machine).Alive
}

// isAbsent reports whether a pod would not start with any template: it is stopped, or its machine is silent.
func isAbsent(p *lifecycle.Object, c lifecycle.Cluster) bool {
	return fields.PodLifecycle(p.Fields).Target() == api.TargetStopped || pod.Parked(p) || isOnSilentMachine(p, c)
}

const (
	// minUptime is how long a container without probes has to run before the rollout goes on. It is ready from its start.
	minUptime = time.Second
	// minUptimeAgain replaces minUptime for a container that has failed before, also if it has probes.
	minUptimeAgain = 10 * time.Second
)

// warmUpEnd returns when the next container will have run for long enough, or the zero time if all have.
func warmUpEnd(p *lifecycle.Object, now time.Time) (end time.Time) {
	for name, container := range containersOf(p).All() {
		started, uptime, hasFailed := container.Started(), minUptime, container.Restarts() > 0
		if hasFailed {
			uptime = minUptimeAgain
		}
		if now.Sub(started).Abs() >= uptime || (!hasFailed && pod.HasGate(p.Fields, name)) {
			continue
		}
		if at := started.Add(uptime); end.IsZero() || at.Before(end) {
			end = at
		}
	}
	return end
}

// awaitWarmUp reports whether a container has just started; see [warmUpEnd]. The deployment is evaluated again when that ends.
func awaitWarmUp(p *lifecycle.Object, c lifecycle.Cluster) bool {
	end := warmUpEnd(p, c.Now())
	if !end.IsZero() {
		c.WakeAt(end)
	}
	return !end.IsZero()
}

// hasWarmedUp reports whether a pod with a proven template needs no more uptime: it has opened a declared port, and has never failed.
func hasWarmedUp(p *lifecycle.Object, opening service.Opening) bool {
	return len(opening.Open) > 0 && opening.Open[0] != pod.AnyPort && !hasCrashed(p)
}

func hasCrashed(p *lifecycle.Object) bool {
	for _, container := range containersOf(p).All() {
		if container.Restarts() > 0 {
			return true
		}
	}
	return false
}
