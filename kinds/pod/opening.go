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

// OpeningTime is how long after its start a container's ports are awaited. By default, a probe may fail for as long in a rollout.
const OpeningTime = 2 * time.Minute

// AnyPort is the name of the watched port of a deployment's pod that declares none. Every TCP port counts for it.
const AnyPort = "*"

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
	// isProbed is true if a probe covers another container.
	isProbed bool
}

// WatchedPorts returns the ports that a pod's machine watches. A pod that may sleep has none, since its gate holds connections.
func WatchedPorts(o *lifecycle.Object) (w PortWatch) {
	status := o.Results["container"].Outputs
	var portless PortWatch
	isDeclared := false
	for name, state := range containerStatuses(status).All() {
		ports, hasGate := portsOfContainer(o.Fields, status, name), HasGate(o.Fields, name)
		isDeclared = isDeclared || hasGate || len(ports) > 0
		w.isProbed = w.isProbed || hasGate

		switch {
		case state.PID() == 0 || hasGate:
		case len(ports) > 0:
			w.add(ports, Generation(status, name), state.Started())
		default:
			portless.add(map[string]uint16{AnyPort: 0}, Generation(status, name), state.Started())
		}
	}

	if !isDeclared && belongsToDeployment(o.Fields) {
		w = portless
	}
	if w.Run == "" || SleepsAfter(o) > 0 {
		return PortWatch{}
	}
	w.Run = config.Version(w.Run)
	return w
}

// add adds the ports of a container's run. Of two ports with one name, the first counts.
func (w *PortWatch) add(ports map[string]uint16, run string, started time.Time) {
	maps.Copy(ports, w.Ports)
	w.Ports = ports
	w.Run += run
	if started.After(w.Started) {
		w.Started = started
	}
}

// IsDeclared reports whether the watched ports are declared ones, and not [AnyPort].
func (w PortWatch) IsDeclared() bool {
	_, isAny := w.Ports[AnyPort]
	return !isAny
}

// Pause returns the time between two looks at the ports. Those that may never open are looked at ever more rarely.
func (w PortWatch) Pause(now time.Time) time.Duration {
	age := now.Sub(w.Started).Abs()
	if w.IsDeclared() && age < OpeningTime {
		return StartPause(age)
	}
	return max(StartPause(age), age/10)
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

// Report returns the state of the watched ports that follows the last one, if the pod listens on some ports. A port that has opened
// counts as open for the rest of the run. Report also says whether all have.
func (w PortWatch) Report(last OpeningReport, listening []uint16, now time.Time) (r OpeningReport, isFinal bool) {
	var open, closed []string
	wereOpen := strings.Fields(last.Open)
	for _, name := range slices.Sorted(maps.Keys(w.Ports)) {
		switch {
		case slices.Contains(wereOpen, name), slices.Contains(listening, w.Ports[name]), name == AnyPort && len(listening) > 0:
			open = append(open, name)
		case now.Sub(w.Started).Abs() >= OpeningTime:
			closed = append(closed, name)
		}
	}

	r = OpeningReport{Run: w.Run, Open: strings.Join(open, " "), Closed: strings.Join(closed, " ")}
	return r, len(open) == len(w.Ports)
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
	s.Probed = w.isProbed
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

// MayBeDeaf is a quick test for the pods whose [Opening] may have closed ports and no open one.
func MayBeDeaf(o *lifecycle.Object) bool {
	ready := o.Results["ready"].Outputs
	return ready.String(fieldOpening+".closed") != "" && ready.String(fieldOpening+".open") == ""
}
