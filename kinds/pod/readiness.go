package pod

import (
	"slices"
	"time"

	"starling.dev/starling/api"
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
