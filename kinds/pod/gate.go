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

// Health is the last report of this machine's probes about one run of a container.
type Health struct {
	// Generation identifies the run; see [Generation].
	Generation string
	Report
	// Undecided is how long the probes may take, if they have neither passed nor failed yet. The report is empty then.
	// Only the machine knows that time for a check that the image declares.
	Undecided time.Duration
	// Passed is the [ProbesID] of the container's probes, once each of them has passed in this run. Until then it is empty.
	Passed string
}

// Prober is the part of the core's view that has the reports of probes. They are local to the
// machine. Only the outputs of the step ready are replicated.
type Prober interface {
	// Health returns the last report on a container of the object with this identity.
	Health(id, container string) (Health, bool)
}

// Generation identifies one run of a container. It changes with each start.
func Generation(status api.Fields, container string) string {
	at := api.Child("status.containers", container)
	return generation(status.String(at+".id"), status.Int(at+".pid"))
}

func generation(id string, pid int64) string { return fmt.Sprintf("%s %d", id, pid) }

// gates are the probes that determine a pod's readiness.
var gates = []string{ProbeStartup, ProbeReadiness}

// deriveProbed adds, below "probed.", the current run of each container with a startup or readiness
// probe. When such a container is restarted, the step ready runs again.
func deriveProbed(o *lifecycle.Object, fields api.Fields) {
	if !gated(o.Fields) {
		return
	}
	var status api.Fields
	for _, container := range o.Fields.Keys("spec.containers") {
		probes := o.Fields.Keys(api.Child("spec.containers", container) + ".probes")
		if !slices.ContainsFunc(probes, func(p string) bool { return slices.Contains(gates, p) }) {
			continue
		}
		if status == nil {
			status = o.Status()
		}
		fields[api.Child("probed", container)] = api.Str(Generation(status, container))
		if roleOf(o.Fields, container) == host.RoleSidecar {
			fields[api.Child(derivedAwaited, container)] = "true"
		}
	}
}

// withAwaited returns a pod with the derived fields that the step container reads. Only a pod that the engine evaluates has them already.
func withAwaited(o *lifecycle.Object) *lifecycle.Object {
	if o.Derived != nil || !gated(o.Fields) {
		return o
	}

	derived := *o
	derived.Derived = api.Fields{}
	deriveProbed(o, derived.Derived)
	return &derived
}

// gated reports whether any probe determines the pod's readiness. It is a fast check, since most
// pods have no probe.
func gated(f api.Fields) bool {
	for path := range f {
		if _, probe, ok := strings.Cut(path, ".probes."); ok && slices.ContainsFunc(gates, func(gate string) bool { return strings.HasPrefix(probe, gate) }) {
			return true
		}
	}
	return false
}

// mentions reports whether any path contains the part. It is a fast check, since most pods have no
// host port.
func mentions(f api.Fields, part string) bool {
	for path := range f {
		if strings.Contains(path, part) {
			return true
		}
	}
	return false
}

// FailedExit returns a container that exited with a code other than 0 and is not restarted.
func FailedExit(status api.Fields) (container string, code int64) {
	for _, name := range status.Keys("status.containers") {
		if code := status.Int(api.Child("status.containers", name) + ".exit"); code != 0 {
			return name, code
		}
	}
	return "", 0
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
