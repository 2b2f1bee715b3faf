package compose

import (
	"fmt"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/pod"
)

// nameProtocols lists the ports of the machine that are open for UDP, and those of them that have TCP too. The others are open for
// TCP by default. public holds those of the written ports that are for all addresses.
func nameProtocols(s *service, written, public []types.ServicePortConfig, inRange map[mapping]bool) {
	var udp []uint16
	tcp := map[uint16]bool{}
	name := func(port uint16, protocol string) {
		if port != 0 && strings.EqualFold(protocol, "udp") {
			udp = append(udp, port)
		} else if !strings.EqualFold(protocol, "sctp") {
			tcp[port] = true
		}
	}

	for _, p := range public {
		if m, _ := mappingOf(p); inRange[m] {
			name(uint16(m.host), p.Protocol)
		} else {
			name(machinePort(s.out, "hostPorts", p), p.Protocol)
		}
	}
	for _, p := range written {
		if port := machinePort(s.out, "loopbackPorts", p); s.published[int(port)] == "" { // or all addresses would get its protocol
			name(port, p.Protocol)
		}
	}
	slices.Sort(udp)

	var both []uint16
	for _, port := range udp {
		if tcp[port] {
			both = append(both, port)
		}
	}

	var entries []string
	for _, run := range pod.JoinPorts(both) {
		entries = append(entries, run.String()+"/tcp")
	}
	for _, run := range pod.JoinPorts(udp) {
		entries = append(entries, run.String()+"/udp")
	}
	s.set(pod.FieldProtocols, api.List(entries...))
}

// machinePort returns the number that a port of the file has got in a group of a spec's fields, or 0 if it was left out.
func machinePort(spec api.Fields, group string, p types.ServicePortConfig) uint16 {
	port := spec.Int(fmt.Sprint(app, group, ".p", p.Target))
	if m, numbered := mappingOf(p); numbered && port != int64(m.host) {
		return 0
	}
	return uint16(port)
}

// dropProtocols removes the entries of a spec that name none of its ports any more.
func dropProtocols(spec api.Fields) {
	var kept []string
	for _, entry := range spec.Strings(pod.FieldProtocols) {
		if pod.CheckProtocol(spec, entry) == nil {
			kept = append(kept, entry)
		}
	}

	delete(spec, pod.FieldProtocols)
	if len(kept) > 0 {
		spec[pod.FieldProtocols] = api.List(kept...)
	}
}
