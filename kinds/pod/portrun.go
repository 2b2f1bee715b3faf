package pod

import (
	"fmt"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/fields"
	"starling.dev/starling/netstack"
)

// PortFirewalled is the code of a finding that any machine with a host port of the workload can have.
const PortFirewalled = "PortFirewalled"

// PortRun is a port of the machine, or a range of them.
type PortRun struct{ First, Last uint16 }

// String prints "5432" or "10000-20000".
func (r PortRun) String() string {
	if r.First == r.Last {
		return fmt.Sprint(r.First)
	}
	return fmt.Sprint(r.First, "-", r.Last)
}

// Has reports whether a port is in the run.
func (r PortRun) Has(port uint16) bool { return r.First <= port && port <= r.Last }

func (r PortRun) overlaps(other PortRun) bool { return r.First <= other.Last && other.First <= r.Last }

// HostRuns returns the host ports and the ranges of a pod's spec, as it lists them.
func HostRuns(f api.Fields) []PortRun {
	if !HasHostPorts(f) {
		return nil
	}

	list := singleRuns(mappedPorts(f, "hostPorts"))
	for _, text := range fields.PodSpecNetwork(f).PortRanges() {
		if r, err := parsePortRange(text); err == nil {
			list = append(list, PortRun{uint16(r.host), uint16(r.host + r.count - 1)})
		}
	}
	return list
}

// LoopbackRuns returns the ports at 127.0.0.1 of a pod's spec.
func LoopbackRuns(f api.Fields) []PortRun { return singleRuns(LoopbackPorts(f)) }

func singleRuns(ports []netstack.PodPort) (list []PortRun) {
	for _, p := range ports {
		list = append(list, PortRun{p.Host, p.Host})
	}
	return list
}

// JoinPorts returns the fewest runs that hold some ports, which are sorted and may repeat.
func JoinPorts(ports []uint16) (list []PortRun) {
	for _, port := range ports {
		if n := len(list); n > 0 && port-list[n-1].Last <= 1 {
			list[n-1].Last = port
		} else {
			list = append(list, PortRun{port, port})
		}
	}
	return list
}
