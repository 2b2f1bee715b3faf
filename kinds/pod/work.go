package pod

import (
	"slices"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/fields"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/lifecycle"
)

// This file tells a worker that exits after its work from a program that has died with 0.

// FieldRecycled has, for each container that was started again after its work, the ID that it last got then.
const FieldRecycled = "status.loops." + LoopContainer + ".recycled"

const (
	// minWork is how long a run must last to count as work. A server that moves to the background exits sooner.
	minWork = 5 * time.Second
	// minService replaces minWork for a container with ports, whose clients notice each exit.
	minService = time.Minute
)

// Worked reports whether a container has exited with 0 after real work. f holds the spec and the status of its pod.
func Worked(f api.Fields, e host.Exit) bool {
	decides := func(p Probe) bool { return p.Name != ProbeLiveness }
	failsProbes := !fields.PodStatus(f).Ready() && slices.ContainsFunc(Probes(f, e.Container), decides)
	return isFullRun(f, e) && !failsProbes
}

// isFullRun reports whether a container has exited with 0, and not too soon.
func isFullRun(spec api.Fields, e host.Exit) bool {
	container, least := containersOf(spec).Get(e.Container), minWork
	if container.Ports().Len() > 0 || container.HasImagePort() {
		least = minService
	}
	return e.Code == 0 && !e.Started.IsZero() && e.At.Sub(e.Started) >= least
}

// workedInStep is [Worked] for the step container, which does not read readiness. An exit that was no work has made that step fail.
func workedInStep(in lifecycle.Inputs, e host.Exit) bool { return in.Done && isFullRun(in.Fields, e) }

// recycled returns the entries of [FieldRecycled]: the new ones of some containers, and otherwise their last.
func recycled(statuses []host.ContainerStatus, last map[string]string) map[string]string {
	ids := map[string]string{}
	for _, s := range statuses {
		if s.Recycled {
			ids[s.Name] = s.ID
		} else if id, ok := last[s.Name]; ok {
			ids[s.Name] = id
		}
	}
	return ids
}
