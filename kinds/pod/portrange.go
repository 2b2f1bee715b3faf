package pod

import (
	"fmt"
	"strconv"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/claims"
	"starling.dev/starling/kinds/fields"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/netstack"
)

const (
	// FieldPortRanges lists ranges of host ports.
	FieldPortRanges = "spec.network.portRanges"
	// connectedRanges is the value of that field which the step network has applied.
	connectedRanges = "status.loops.network.portRanges"
)

// portRange is a run of the machine's ports that leads to an equally long run of the pod's.
type portRange struct{ host, pod, count int }

// parsePortRange parses "10000-20000", or "30000-30999:10000-10999" with the machine's ports first.
func parsePortRange(s string) (portRange, error) {
	outer, inner, mapped := strings.Cut(s, ":")
	if !mapped {
		inner = outer
	}
	first, count := parseRun(outer)
	podFirst, podCount := parseRun(inner)
	if count == 0 || podCount != count {
		return portRange{}, fmt.Errorf("%q is not a range of ports; write it as in 10000-20000, or 30000-30999:10000-10999", s)
	}
	return portRange{first, podFirst, count}, nil
}

// parseRun parses FIRST-LAST. count is 0 if the text is invalid.
func parseRun(s string) (first, count int) {
	from, to, _ := strings.Cut(s, "-")
	a, errA := strconv.ParseUint(from, 10, 16)
	b, errB := strconv.ParseUint(to, 10, 16)
	if errA != nil || errB != nil || a == 0 || b < a {
		return 0, 0
	}
	return int(a), int(b-a) + 1
}

// ClusterUser returns the part of the cluster that has a port by default, or "". A machine may use other ports, or no tunnel.
func ClusterUser(port int) string {
	switch port {
	case claims.GossipPort, claims.StreamPort:
		return host.ByPeer
	case claims.TunnelPort:
		return host.ByTunnel
	}
	return ""
}

const allPorts = 1<<16 - 1

// rangePorts returns each port of a spec's ranges, except the cluster's default ports. They have no names.
func rangePorts(f api.Fields) (list []netstack.PodPort) {
	for _, s := range fields.PodSpecNetwork(f).PortRanges() {
		// Rights are checked before validation, so overlapping ranges must not grow the list.
		if len(list) > allPorts {
			break
		}
		r, _ := parsePortRange(s) // validation reports the error
		for i := range r.count {
			if ClusterUser(r.host+i) == "" {
				list = append(list, netstack.PodPort{Host: uint16(r.host + i), Pod: uint16(r.pod + i)})
			}
		}
	}
	return list
}

// portRangeRules checks the ranges, and that they share no host port with each other or with a container.
func portRangeRules(f api.Fields, add api.Report) {
	total := 0
	for _, s := range fields.PodSpecNetwork(f).PortRanges() {
		r, err := parsePortRange(s)
		if err != nil {
			add(FieldPortRanges, "%v", err)
		}
		total += r.count
	}
	if total > allPorts {
		add(FieldPortRanges, "the ranges overlap")
		return
	}

	ports := HostPorts(f)
	for i := 1; i < len(ports); i++ {
		if a, b := ports[i-1], ports[i]; a.Host == b.Host && (a.Name == "" || b.Name == "") {
			add(FieldPortRanges, "the pod has host port %d twice", a.Host)
			return
		}
	}
}
