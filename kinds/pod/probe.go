package pod

import (
	"slices"
	"time"

	"starling.dev/starling/api"
)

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
	for name, p := range containersOf(f).Get(container).Probes().All() {
		list = append(list, Probe{
			Name: name, HTTP: p.HTTP(), TCP: uint16(p.TCP()), GRPC: uint16(p.GRPC()), Exec: p.Exec(), Image: p.FromImage(),
			Period: p.Period(), Timeout: p.Timeout(), Failures: p.Failures(), Successes: p.Successes(),
			StartPeriod: p.StartPeriod(), Inherit: p.Inherit(),
		})
	}
	return list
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
