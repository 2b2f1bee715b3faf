package facts

import (
	"maps"
	"slices"

	"starling.dev/starling/netstack"
	"starling.dev/starling/netstack/ipv4/relay"
	"starling.dev/starling/netstack/linux"
	"starling.dev/starling/netstack/service"
)

// sockets are the listeners of one pod.
type sockets []linux.Listener

// at returns the addresses at which a port is open, and whether clients outside the pod reach one of them.
func (s sockets) at(port uint16) (addresses []string, reachable bool) {
	relayed := slices.ContainsFunc(s, func(l linux.Listener) bool { return l.At == relay.At })
	for _, l := range s {
		if a := l.At.Addr(); l.At.Port() == port {
			addresses = append(addresses, a.String())
			reachable = reachable || (a.Is6() && !a.IsLoopback()) || (relayed && (a.IsUnspecified() || a == netstack.SelfIPv4))
		}
	}
	slices.Sort(addresses)
	return slices.Compact(addresses), reachable
}

// serveAllByTCP reports whether these TCP sockets serve all ports of a pod and of its services.
func (s sockets) serveAllByTCP(p service.Pod, services []service.Service) bool {
	ports := slices.Collect(maps.Values(p.Ports))
	for _, of := range services {
		hasUDP := slices.ContainsFunc(of.Ports, func(port service.Port) bool { return port.Protocol != netstack.ProtocolTCP })
		if hasUDP && of.Parent == "" { // a deployment's name has each port with both protocols
			return false
		}
		ports = append(ports, of.Endpoint(p).Ports...)
	}

	return !slices.ContainsFunc(ports, func(port uint16) bool {
		_, reachable := s.at(port)
		return !reachable
	})
}

// otherProtocol returns the protocol with which a pod serves the target of a service's i-th port, if the service does not forward
// that protocol there, and the pod does not serve the forwarded one. Otherwise it returns "".
func (s sockets) otherProtocol(of service.Service, p service.Pod, i int) (protocol string) {
	if !of.Address.IsValid() && len(of.External) == 0 {
		return "" // its name leads to the pods, for all protocols
	}

	targets := of.Endpoint(p).Ports
	for _, l := range s {
		if l.At.Port() != targets[i] || l.At == relay.At {
			continue
		}
		for j, port := range of.Ports {
			if targets[j] == targets[i] && port.Protocol == l.Protocol {
				return ""
			}
		}
		protocol = l.Protocol
	}
	return protocol
}

// ports returns those that the pod's programs have open at more than the loopback address, sorted.
func (s sockets) ports() (ports []uint16) {
	for _, l := range s {
		if l.At != relay.At && !l.At.Addr().IsLoopback() {
			ports = append(ports, l.At.Port())
		}
	}
	slices.Sort(ports)
	return slices.Compact(ports)
}
