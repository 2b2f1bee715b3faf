package compose

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"

	"starling.dev/starling/api"
	"starling.dev/starling/compose/internal/proxy"
	"starling.dev/starling/kinds/pod"
)

// networksOf returns the networks of a service as the files have them. Docker's own bridge counts as one.
func networksOf(s types.ServiceConfig) []string {
	if s.NetworkMode == "bridge" || s.NetworkMode == "default" {
		return []string{"docker-bridge"}
	}
	return slices.Sorted(maps.Keys(s.Networks))
}

// isSeparated reports whether some services have no network in common. Those that are not selected count, since they may run.
func isSeparated(project *types.Project) bool {
	var all [][]string
	for _, s := range project.AllServices() {
		if own := networksOf(s); len(own) > 0 {
			all = append(all, own)
		}
	}

	for i, own := range all {
		for _, theirs := range all[:i] {
			if !slices.ContainsFunc(own, func(name string) bool { return slices.Contains(theirs, name) }) {
				return true
			}
		}
	}
	return false
}

// networkLabel returns the label of the pods in a network.
func networkLabel(network string) string { return nameOf("compose-network-" + network) }

// internalLabel marks the pods that may connect to nothing outside the cluster.
const internalLabel = "compose-internal"

// isInternal reports whether a service has only internal networks.
func isInternal(project *types.Project, s types.ServiceConfig) bool {
	own := networksOf(s)
	return len(own) > 0 && !slices.ContainsFunc(own, func(name string) bool { return !project.Networks[name].Internal })
}

// separation converts the service's networks. If they keep any services apart, each becomes an Allow among its members.
func (s *service) separation() {
	written := s.original()
	own := networksOf(written)
	s.markCopy()

	if isInternal(s.source, written) {
		allow := s.object(s.key("Allow", "internal-networks"), "networks")
		allow["spec.from.labels."+internalLabel], allow["spec.to.outside"] = api.Str("member"), api.List()
		s.out["spec.labels."+internalLabel] = api.Str("member")
	}

	for _, name := range own {
		n := s.source.Networks[name]
		s.refuseIsolatedNetwork(name, n)
		n.DriverOpts = maps.Clone(n.DriverOpts)
		delete(n.DriverOpts, defaultBinding)
		n.Name, n.External, n.Internal = "", false, false // the names, the links and isInternal use them
		n.Attachable, n.EnableIPv6 = false, nil           // any pod can join, and has IPv6
		acceptOn(&n.EnableIPv4)
		accept(&n.Driver, "bridge", "overlay")
		place{s.conversion, "networks"}.rest(name, n)

		if s.separated {
			label := networkLabel(name)
			allow := s.object(s.key("Allow", "network-"+name), "networks."+name)
			for _, at := range []string{"spec.from.labels.", "spec.to.labels."} {
				allow[at+label] = api.Str("member")
			}
			s.out["spec.labels."+label] = api.Str("member")
		}
	}

	if s.separated {
		s.admitClients(s.hostOf(written).Name)
		s.note("the networks keep services apart, so they become Allows; a connection to another project needs one, too")
	}
}

// Options of Docker's bridges.
const (
	bridgeOption   = "com.docker.network.bridge."
	defaultBinding = bridgeOption + "host_binding_ipv4" // the address of published ports that name none
)

// refuseIsolatedNetwork refuses the drivers and options by which a network protects its members.
func (s *service) refuseIsolatedNetwork(name string, n types.NetworkConfig) {
	if n.Driver == "null" || bool(n.External) && n.Name == "none" {
		s.refuse("networks", "%s is no network at all; write `network_mode: none`", name)
	}

	for _, option := range slices.Sorted(maps.Keys(n.DriverOpts)) {
		text := n.DriverOpts[option]
		on, _ := strconv.ParseBool(text)
		switch short := strings.TrimPrefix(option, bridgeOption); {
		case short == "enable_icc" && !on:
			s.refuse("networks", "%s keeps its own members apart, which has no counterpart; give each a network of its own", name)
		case short == "encrypted":
			s.refuse("networks", "%s is encrypted, but here only WireGuard encrypts traffic; if it is on, remove the option", name)
		case n.Internal: // its Allow closes all that the remaining options do
		case short == "enable_ip_masquerade" && !on, short == "inhibit_ipv4" && on,
			strings.HasPrefix(short, "gateway_mode_") && text == "isolated":
			s.refuse("networks", "%s has %s: %s, which has no counterpart here; %s", name, short, text, withoutIsolation)
		}
	}
}

// boundTo returns the address to which a network of a service binds published ports, or "" for all addresses.
func boundTo(project *types.Project, s types.ServiceConfig) string {
	for _, name := range networksOf(s) {
		if address := project.Networks[name].DriverOpts[defaultBinding]; !proxy.IsAllAddresses(address) {
			return address
		}
	}
	return ""
}

// admitClients opens the ports that are published, or that a site leads to, to everyone. owner is the service with the pod.
func (s *service) admitClients(owner string) {
	ports := slices.Clone(s.routed)
	for _, p := range pod.HostPorts(s.out) {
		ports = append(ports, int(p.Pod))
	}
	if len(ports) == 0 {
		return
	}

	allow := s.object(s.key("Allow", "clients-"+s.in.Name), s.path)
	admitEveryone(allow, owner)

	slices.Sort(ports)
	ports = slices.Compact(ports)
	for len(ports) > 0 {
		n := rangeLength(ports)
		for _, protocol := range []string{"tcp", "udp"} {
			at := fmt.Sprint("spec.ports.", protocol, "-", ports[0])
			allow[at+".port"], allow[at+".protocol"] = api.Int(ports[0]), api.Str(protocol)
			if n > 1 {
				allow[at+".lastPort"] = api.Int(ports[n-1])
			}
		}
		ports = ports[n:]
	}
}

// admitEveryone lets an Allow lead from all clients to the pods of a service.
func admitEveryone(allow api.Fields, service string) {
	allow["spec.from.namespace"], allow["spec.to.labels."+serviceLabel] = api.Str("*"), api.Str(nameOf(service))
}

// rangeLength returns the number of consecutive ports with which a sorted list begins, or 1 if they are too few for a range.
func rangeLength(ports []int) int {
	n := 1
	for n < len(ports) && ports[n] == ports[0]+n {
		n++
	}
	if n < minRange {
		return 1
	}
	return n
}
