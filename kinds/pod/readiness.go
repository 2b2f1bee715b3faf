package pod

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/host"
	"starling.dev/starling/lifecycle"
)

// ReadyTimeout is how long the step ready waits beyond the time that the pod's probes may take.
const ReadyTimeout = 10 * time.Minute

// readiness decides when a pod is ready: it runs, and its probes pass.
func readiness() lifecycle.Loop {
	return lifecycle.Loop{
		Name: LoopReadiness,
		Steps: []lifecycle.Step{{
			Name:     "ready",
			Goal:     true,
			Requires: []string{"running"},
			Where:    lifecycle.OnMachine,
			Reads: []string{
				"status.machine", "status.running", "status.containers.*.exit", "status.containers.*.overDisk", "spec.containers.*.role", "probed",
				FieldTicket, derivedShutdown,
			},
			Outputs:  []string{"status.ready", fieldPassed},
			Portable: []string{"status.ready"},
			Timeout:  ReadyTimeout,
			Patience: startTime,
			Decide:   ready,
		}},
	}
}

// startTime returns how long a pod's probes may take until each has passed or failed.
func startTime(f api.Fields) (longest time.Duration) {
	for _, container := range f.Keys("spec.containers") {
		longest = max(longest, StartTime(Probes(f, container)))
	}
	return longest
}

// StartTime returns how long the probes of one container may take until each has passed or failed.
func StartTime(probes []Probe) (sum time.Duration) {
	for _, p := range probes {
		if slices.Contains(gates, p.Name) {
			sum += time.Duration(p.StartFailures()+p.Successes) * (p.Period + p.Timeout)
		}
	}

	return sum
}

// Probe is one check of a container: by HTTP, TCP, gRPC or a command.
type Probe struct {
	Name      string // startup | readiness | liveness
	HTTP      string // ":8080/ready"
	TCP, GRPC uint16
	Exec      []string
	Image     string // see [Probe.With]
	Period    time.Duration
	Timeout   time.Duration
	Failures  int64 // consecutive bad answers until it fails
	Successes int64 // consecutive good answers until it passes
	// StartPeriod is the time in which bad answers don't count, until the first success.
	StartPeriod time.Duration
	// Inherit names the settings that the image's check replaces; see [Probe.With].
	Inherit []string
}

// Probes returns the probes of a container, sorted by name, from a pod's effective fields.
func Probes(f api.Fields, container string) (list []Probe) {
	probes := api.Child("spec.containers", container) + ".probes"
	for _, name := range f.Keys(probes) {
		at := api.Child(probes, name)
		list = append(list, Probe{
			Name: name, HTTP: f.String(at + ".http"), TCP: uint16(f.Int(at + ".tcp")), GRPC: uint16(f.Int(at + ".grpc")), Exec: f.Strings(at + ".exec"),
			Image: f.String(at + ".fromImage"), Period: f.Duration(at + ".period"), Timeout: f.Duration(at + ".timeout"), Failures: f.Int(at + ".failures"), Successes: f.Int(at + ".successes"),
			StartPeriod: f.Duration(at + ".startPeriod"), Inherit: f.Strings(at + ".inherit"),
		})
	}
	return list
}

// ready decides whether a pod is ready: it runs, and the startup and readiness probes of every
// container pass. Reports about an older run are ignored.
func ready(v lifecycle.View, in lifecycle.Inputs) (lifecycle.Outputs, error) {
	if in.Fields.Has(derivedShutdown) {
		return lifecycle.Outputs{"status.ready": "false"}, &lifecycle.Pending{Message: in.Machine + " is shutting down"}
	}
	if container, code := FailedExit(in.Fields); code != 0 && !in.Fields.Has(FieldTicket) { // otherwise its job reports that
		reason, message := exitReason(withKill(v, in, container), container)
		if reason == api.OutOfMemory { // that code is for a container that restarts
			reason = api.ContainerExited
		}
		return nil, &lifecycle.Error{Code: reason, Message: message + ", and won't be restarted", Wait: true, Outputs: lifecycle.Outputs{"status.ready": "false"}}
	}
	if !in.Fields.Bool("status.running") {
		sidecars := slices.DeleteFunc(in.Fields.Keys("probed"), func(name string) bool {
			return roleOf(in.Fields, name) != host.RoleSidecar || in.Fields.Has(api.Child("status.containers", name)+".exit")
		})
		if out, err := passed(v, in, sidecars); err != nil {
			return out, err
		}
		if name := initializing(in.Fields); name != "" {
			return lifecycle.Outputs{"status.ready": "false"}, &lifecycle.Pending{Message: fmt.Sprintf("init container %s has not ended yet", name)}
		}
		ended := func(name string) bool { return roleOf(in.Fields, name) == "" } // the step reads only exits
		if len(sidecars) > 0 && !slices.ContainsFunc(in.Fields.Keys("status.containers"), ended) {
			return lifecycle.Outputs{"status.ready": "false"}, &lifecycle.Pending{Message: "the containers after the sidecars are about to start"}
		}
		return lifecycle.Outputs{"status.ready": "false"}, nil
	}

	out, err := passed(v, in, in.Fields.Keys("probed"))
	if err == nil {
		recordPassed(v, in, out)
	}
	return out, err
}

// withKill returns the reads of the step ready with [fieldOutOfMemory], which is written together with the exit. As a read, that field
// would make the step look outdated to earlier releases.
func withKill(v lifecycle.View, in lifecycle.Inputs, container string) api.Fields {
	fields := in.Fields.Clone()
	if o, known := peek(v, in.Key); known {
		maps.Copy(fields, o.Select(api.Child(fieldOutOfMemory, container)))
	}
	return fields
}

// passed decides by the probes of some containers.
func passed(v lifecycle.View, in lifecycle.Inputs, containers []string) (lifecycle.Outputs, error) {
	prober, _ := v.(Prober)
	var waits []string
	var patience time.Duration
	for _, container := range containers {
		health, known := Health{}, false
		if prober != nil {
			health, known = prober.Health(in.ID, container)
		}
		switch {
		case !known || health.Generation != in.Fields.String(api.Child("probed", container)):
			waits = append(waits, container)
		case health.Undecided > 0:
			waits, patience = append(waits, container), max(patience, health.Undecided)
		case !health.Ready:
			return nil, &lifecycle.Error{Code: health.Code, Message: health.Message, Wait: true, Outputs: lifecycle.Outputs{"status.ready": "false"}}
		}
	}
	if len(waits) > 0 {
		return lifecycle.Outputs{"status.ready": "false"}, &lifecycle.Pending{
			Message:  fmt.Sprintf("the probes of container %s have not passed yet", strings.Join(waits, ", ")),
			Patience: patience,
		}
	}
	return lifecycle.Outputs{"status.ready": "true"}, nil
}
