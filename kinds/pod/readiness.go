package pod

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/fields"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/internal/codec"
	"starling.dev/starling/lifecycle"
)

// ReadyTimeout is how long the step ready waits beyond the time that the pod's probes may take.
const ReadyTimeout = 10 * time.Minute

const frozenMessage = "the pod is frozen, since %s could not renew its lease; it goes on if a majority of the voters answers within %s"

// readyReads are the fields that the step ready reads.
type readyReads struct {
	// Spec has only the ticket, and the containers with a role. Status has only those with a final exit.
	Spec   fields.PodSpec
	Status fields.PodStatus
	forReady
}

// readyOutputs are the outputs of the step ready.
type readyOutputs struct {
	Ready bool `path:"status.ready,always"`
	// Passed has an entry for each probed container of a ready pod; see [fieldPassed].
	Passed map[string]string `path:"status.loops.readiness.passed"`
	openingOutputs
}

// readiness decides when a pod is ready: it runs, and its probes pass.
func readiness() lifecycle.Loop {
	return lifecycle.Loop{
		Name: LoopReadiness,
		Steps: []lifecycle.Step{{
			Name:     "ready",
			Goal:     true,
			Requires: []string{"running"},
			Where:    lifecycle.OnMachine,
			Reads: codec.Paths[readyReads](
				"spec.containers.*.role", FieldTicket,
				"status.machine", "status.running", "status.containers.*.exit", "status.containers.*.overDisk",
			),
			Outputs:  codec.Paths[readyOutputs](),
			Portable: []string{"status.ready"},
			Timeout:  ReadyTimeout,
			Patience: startTime,
			Decide:   ready,
		}},
	}
}

// startTime returns how long a pod's probes may take until each has passed or failed.
func startTime(f api.Fields) (longest time.Duration) {
	for _, container := range containersOf(f).Keys() {
		longest = max(longest, StartTime(Probes(f, container)))
	}
	return longest
}

// ready decides whether a pod is ready: it runs, and the startup and readiness probes of every container pass.
func ready(v lifecycle.View, in lifecycle.Inputs) (lifecycle.Outputs, error) {
	r := codec.Decode[readyReads](in.Fields)
	if r.ShuttingDown {
		return notReady(&lifecycle.Pending{Message: in.Machine + " is shutting down"})
	}
	if container, code := FailedExit(api.Fields(r.Status)); code != 0 && !r.Spec.Parent().HasTicket() { // otherwise its job reports that
		return notReady(finalExit(withKill(v, in.Key, r.Status, container), container))
	}

	reports := reportsOf(v, in.ID)
	if !r.Status.Running() {
		return notReady(r.whyNotRunning(reports))
	}
	if v.Lapsed(in.ID) {
		return notReady(waitError(api.NoMajority, fmt.Sprintf(frozenMessage, in.Machine, host.LongestFreeze)))
	}
	if err := r.checkProbes(slices.Sorted(maps.Keys(r.Probed)), reports); err != nil {
		return notReady(err)
	}

	out := readyOutputs{Ready: true, Passed: passedProbes(v, in)}
	out.Opening = recordOpening(v, in)
	return codec.Encode(out), nil
}

// notReady returns the result of the step ready for a pod that is not. The reason may be nil, if the pod has ended well.
func notReady(reason error) (lifecycle.Outputs, error) {
	out := codec.Encode(readyOutputs{})
	if failure, ok := errors.AsType[*lifecycle.Error](reason); ok {
		failure.Outputs = out
		return nil, failure
	}
	return out, reason
}

// finalExit returns the failure of a container that is not restarted.
func finalExit(status api.Fields, container string) error {
	code, message := exitReason(status, container)
	if code == api.OutOfMemory { // that code is for a container that restarts
		code = api.ContainerExited
	}
	return waitError(code, message+", and won't be restarted")
}

// withKill returns the status that the step ready reads with [fieldOutOfMemory], which is written together with the exit. As a read,
// that field would make the step look outdated to earlier releases.
func withKill(v lifecycle.View, pod api.Key, read fields.PodStatus, container string) api.Fields {
	status := api.Fields(read).Clone()
	if o, known := peek(v, pod); known {
		maps.Copy(status, o.Select(api.Child(fieldOutOfMemory, container), api.Child(fieldStalled, container)))
	}
	return status
}

// probeReports returns the last report on a container of one pod, if there is one.
type probeReports func(container string) (Health, bool)

func reportsOf(v lifecycle.View, podID string) probeReports {
	return func(container string) (Health, bool) {
		if prober, ok := v.(Prober); ok {
			return prober.Health(podID, container)
		}
		return Health{}, false
	}
}

// whyNotRunning returns why the containers of a pod wait, or nil if they have ended.
func (r readyReads) whyNotRunning(reports probeReports) error {
	roleOf := func(container string) string { return r.Spec.Containers().Get(container).Role() }
	sidecars := slices.DeleteFunc(slices.Sorted(maps.Keys(r.Probed)), func(name string) bool {
		return roleOf(name) != host.RoleSidecar || r.Status.Containers().Get(name).HasExit()
	})
	if err := r.checkProbes(sidecars, reports); err != nil {
		return err
	}

	if name := initializing(api.Fields(r.Spec)); name != "" {
		return &lifecycle.Pending{Message: fmt.Sprintf("init container %s has not ended yet", name)}
	}
	mainHasExited := slices.ContainsFunc(r.Status.Containers().Keys(), func(name string) bool { return roleOf(name) == "" })
	if len(sidecars) > 0 && !mainHasExited {
		return &lifecycle.Pending{Message: "the containers after the sidecars are about to start"}
	}
	return nil
}

// checkProbes returns nil if the startup and readiness probes of some containers pass. Reports about an older run are ignored.
func (r readyReads) checkProbes(containers []string, reports probeReports) error {
	var undecided []string
	var patience time.Duration
	for _, container := range containers {
		health, known := reports(container)
		switch {
		case !known || health.Generation != r.Probed[container]:
			undecided = append(undecided, container)
		case health.Undecided > 0:
			undecided, patience = append(undecided, container), max(patience, health.Undecided)
		case !health.Ready:
			return waitError(health.Code, health.Message)
		}
	}

	if len(undecided) == 0 {
		return nil
	}
	message := fmt.Sprintf("the probes of container %s have not passed yet", strings.Join(undecided, ", "))
	return &lifecycle.Pending{Message: message, Patience: patience}
}
