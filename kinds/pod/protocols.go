package pod

import (
	"fmt"
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/level"
	"starling.dev/starling/netstack"
)

// FieldProtocols names the protocols of a pod's ports on the machines. No step reads it, so a change restarts nothing.
const FieldProtocols = "spec.protocols"

var protocolFields = []api.Field{
	{Path: FieldProtocols, Type: api.TypeStrings, Since: level.Privacy,
		Doc: "The protocols of host ports and loopback ports, by their numbers on the machine: [53/tcp, 53/udp, 10000-20000/udp]. " +
			"A port that the list doesn't name opens for TCP."},
}

// Protocols holds the entries of [FieldProtocols].
type Protocols []protocolRun

type protocolRun struct {
	PortRun
	protocol string
}

// ProtocolsOf returns the valid entries of a pod's spec.
func ProtocolsOf(f api.Fields) (list Protocols) {
	for _, text := range f.Strings(FieldProtocols) {
		if run, err := parseProtocolRun(text); err == nil {
			list = append(list, run)
		}
	}
	return list
}

// Only returns the protocol of a port of the machine, or "" if it has both.
func (list Protocols) Only(port uint16) string {
	has := func(protocol string) bool {
		return slices.ContainsFunc(list, func(r protocolRun) bool { return r.protocol == protocol && r.Has(port) })
	}
	switch {
	case !has(netstack.ProtocolUDP):
		return netstack.ProtocolTCP
	case !has(netstack.ProtocolTCP):
		return netstack.ProtocolUDP
	}
	return ""
}

func parseProtocolRun(text string) (protocolRun, error) {
	ports, protocol, _ := strings.Cut(text, "/")
	if !strings.Contains(ports, "-") {
		ports += "-" + ports
	}
	first, count := parseRun(ports)
	if count == 0 || (protocol != netstack.ProtocolTCP && protocol != netstack.ProtocolUDP) {
		return protocolRun{}, fmt.Errorf("%q is not a port with its protocol; write it as in 53/tcp or 10000-20000/udp", text)
	}
	return protocolRun{PortRun{uint16(first), uint16(first + count - 1)}, protocol}, nil
}

// CheckProtocol fails unless an entry names a port that a spec has on the machine. A port of the container in its place would leave
// UDP closed.
func CheckProtocol(f api.Fields, entry string) error {
	run, err := parseProtocolRun(entry)
	if err == nil && !slices.ContainsFunc(slices.Concat(HostRuns(f), LoopbackRuns(f)), run.overlaps) {
		return fmt.Errorf("%s names no port of the machine; use a number from hostPorts, loopbackPorts or portRanges", entry)
	}
	return err
}

func protocolRules(f api.Fields, add api.Report) {
	for _, entry := range f.Strings(FieldProtocols) {
		if err := CheckProtocol(f, entry); err != nil {
			add(FieldProtocols, "%v", err)
		}
	}
}

// OpenRuns returns the host ports of a pod's spec that it names for a protocol. Those of a range are joined.
func OpenRuns(f api.Fields, protocol string) (list []PortRun) {
	named := ProtocolsOf(f)
	for _, run := range HostRuns(f) {
		var open []uint16
		for port := int(run.First); port <= int(run.Last); port++ {
			if only := named.Only(uint16(port)); only == "" || only == protocol {
				open = append(open, uint16(port))
			}
		}
		list = append(list, JoinPorts(open)...)
	}
	return list
}
