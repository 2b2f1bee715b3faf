package pod

import (
	"maps"
	"slices"
	"strings"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/config"
	"starling.dev/starling/kinds/internal/codec"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/netstack/service"
)

// A container without a probe is ready from its start, since it may never use its ports. But its machine watches them, so that
// services and rollouts can wait for a program that is slow to open them.

// OpeningTime is how long after its start a container may take to open its ports.
const OpeningTime = time.Minute

// fieldOpening has the [OpeningReport] of a pod.
const fieldOpening = "status.loops." + LoopReadiness + ".ports"

// AllPorts stands for the container in the [Health] that reports on a pod's ports.
const AllPorts = ""

// OpeningReport is the state of a pod's watched ports in one run of their containers.
type OpeningReport struct {
	Run string `path:"run"`
	// Open and Closed have the names of ports, separated by spaces. The other ports are awaited.
	Open   string `path:"open"`
	Closed string `path:"closed"`
}

// openingOutputs are the outputs of the step ready about ports. They are absent if no port is watched.
type openingOutputs struct {
	Opening OpeningReport `path:"status.loops.readiness.ports"`
}

// PortWatch lists the ports of a pod's running containers that no probe covers.
type PortWatch struct {
	// Run identifies the runs of these containers, and Started is when the last one began.
	Run     string
	Started time.Time
	Ports   map[string]uint16 // by name
}

// WatchedPorts returns the ports that a pod's machine watches. A pod that may sleep has none, since its gate holds connections.
func WatchedPorts(o *lifecycle.Object) (w PortWatch) {
	status := o.Results["container"].Outputs
	var runs string
	for name, state := range containerStatuses(status).All() {
		if state.PID() == 0 {
			continue
		}
		ports := portsOfContainer(o.Fields, status, name)
		if len(ports) == 0 || HasGate(o.Fields, name) || SleepsAfter(o) > 0 {
			continue
		}

		maps.Copy(ports, w.Ports) // the first container counts
		w.Ports = ports
		runs += Generation(status, name)
		if state.Started().After(w.Started) {
			w.Started = state.Started()
		}
	}

	if runs != "" {
		w.Run = config.Version(runs)
	}
	return w
}

func portsOfContainer(f, status api.Fields, container string) map[string]uint16 {
	spec, ports := containersOf(f).Get(container), map[string]uint16{}
	if exposed := api.Child(fieldExposed, container); status.Has(exposed) && spec.ImagePort() != "" {
		ports[spec.ImagePort()] = uint16(status.Int(exposed))
	}
	for name, port := range spec.Ports().All() {
		ports[name] = uint16(port)
	}
	return ports
}

// HasGate reports whether a probe keeps a container from being ready while its program doesn't work. An image may have no check of
// its own, so a probe that takes the image's doesn't count.
func HasGate(f api.Fields, container string) bool {
	return slices.ContainsFunc(Probes(f, container), func(p Probe) bool { return p.Name != ProbeLiveness && p.Image == "" })
}

// Report returns the state of the watched ports at a time, if the pod listens on some ports. It also reports whether that is final.
func (w PortWatch) Report(listening []uint16, now time.Time) (r OpeningReport, isFinal bool) {
	var open, closed []string
	for _, name := range slices.Sorted(maps.Keys(w.Ports)) {
		switch {
		case slices.Contains(listening, w.Ports[name]):
			open = append(open, name)
		case now.Sub(w.Started).Abs() >= OpeningTime:
			closed = append(closed, name)
		}
	}

	r = OpeningReport{Run: w.Run, Open: strings.Join(open, " "), Closed: strings.Join(closed, " ")}
	return r, len(open)+len(closed) == len(w.Ports)
}

// recordOpening returns [openingOutputs.Opening]. Like the probes, the ports are no reads of the step ready.
func recordOpening(v lifecycle.View, in lifecycle.Inputs) OpeningReport {
	prober, canProbe := v.(Prober)
	o, known := peek(v, in.Key)
	if !canProbe || !known {
		return OpeningReport{}
	}

	health, _ := prober.Health(in.ID, AllPorts)
	last := codec.Decode[openingOutputs](in.Previous).Opening
	switch run := WatchedPorts(o).Run; run {
	case health.Opening.Run:
		return health.Opening
	case last.Run: // a peer that has restarted has no report yet
		return last
	default:
		return OpeningReport{Run: run}
	}
}

// Opening returns the state of a pod's watched ports. It is empty if the pod's machine runs a release that watches none.
func Opening(o *lifecycle.Object) (s service.Opening) {
	ready := o.Results["ready"].Outputs
	if !ready.Has(fieldOpening + ".run") {
		return s
	}

	r, w := codec.Decode[openingOutputs](ready).Opening, WatchedPorts(o)
	if r.Run == w.Run { // a quick restart doesn't make the step ready decide again
		s.Open, s.Closed = slices.Collect(strings.FieldsSeq(r.Open)), slices.Collect(strings.FieldsSeq(r.Closed))
	}
	for _, name := range slices.Sorted(maps.Keys(w.Ports)) {
		if !slices.Contains(s.Open, name) && !slices.Contains(s.Closed, name) {
			s.Awaited = append(s.Awaited, name)
		}
	}
	return s
}
