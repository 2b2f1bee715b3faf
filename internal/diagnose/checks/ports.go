package checks

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/internal/diagnose/finding"
	"starling.dev/starling/internal/diagnose/observe"
	"starling.dev/starling/kinds/pod"
	servicekind "starling.dev/starling/kinds/service"
	"starling.dev/starling/netstack"
	"starling.dev/starling/netstack/linux"
	"starling.dev/starling/netstack/relay"
	"starling.dev/starling/netstack/service"
)

// Pods is a machine's view of its pods.
type Pods struct {
	Directory *service.Directory
	Self      string
	// Listening returns the listeners in a pod's network namespace: those for TCP, and on request also those for UDP.
	Listening func(podID string, withUDP bool) ([]linux.Listener, error)
	// Settled reports whether a pod's programs have had the time to open their ports.
	Settled func(podID string) bool
}

// Ports reports the ports of this machine's ready pods that accept nothing from outside the pod: those that the pod declares,
// and those that a service leads to.
func (c Pods) Ports() (found []*apiv1.Finding) {
	for _, p := range c.Directory.PodsIf(func(p service.Pod) bool { return p.Machine == c.Self && p.Serving }) {
		services := c.Directory.ServicesOf(p.Key)
		if len(p.Ports) == 0 && len(services) == 0 {
			continue
		}

		// Most pods serve only TCP, and reading the UDP sockets as well takes twice as long.
		listeners, err := c.Listening(p.ID, false)
		if err == nil && !sockets(listeners).serveAllByTCP(p, services) {
			listeners, err = c.Listening(p.ID, true)
		}
		if err != nil {
			continue // the pod sleeps, or is being removed
		}
		list := append(declaredPorts(p, listeners), c.targets(p, services, listeners)...)
		if len(list) > 0 && !c.Settled(p.ID) {
			list = slices.DeleteFunc(list, func(f finding.Finding) bool { return f.Code != pod.PortUnreachable })
		}
		for _, f := range list {
			found = append(found, observe.ForDoctor(f))
		}
	}
	return found
}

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

// others names the ports that the pod's programs do listen on, as a clause, or returns "".
func (s sockets) others() string {
	const most = 5
	var ports []int
	for _, l := range s {
		if l.At != relay.At && !l.At.Addr().IsLoopback() {
			ports = append(ports, int(l.At.Port()))
		}
	}
	slices.Sort(ports)
	ports = slices.Compact(ports)
	if len(ports) == 0 {
		return ""
	}

	var names []string
	for _, port := range ports[:min(len(ports), most)] {
		names = append(names, strconv.Itoa(port))
	}
	return "; the pod listens on " + strings.Join(names, ", ")
}

func declaredPorts(p service.Pod, open sockets) (list []finding.Finding) {
	for _, name := range slices.Sorted(maps.Keys(p.Ports)) {
		port := p.Ports[name]
		f := finding.Finding{Object: p.Key, Severity: finding.Warning, Figures: map[string]string{"port": strconv.Itoa(int(port))}}
		switch addresses, reachable := open.at(port); {
		case reachable:
			continue
		case len(addresses) == 0:
			f.Code, f.Sentence = pod.PortClosed, fmt.Sprintf("nothing listens on port %s (%d)%s", name, port, open.others())
			f.Remedy = finding.Run("Correct the port in the spec, or in the program's settings; %s shows its output.", "peer logs "+p.Key.String())
		default:
			f.Code = pod.PortUnreachable
			f.Sentence = fmt.Sprintf("port %s (%d) listens on %s only, so it can't be reached at the pod's IPv6 address",
				name, port, strings.Join(addresses, " and "))
			f.Remedy = finding.Advise("Configure the program to listen on [::], which includes IPv4.")
		}
		list = append(list, f)
	}

	if len(list) == len(p.Ports) {
		for i := range list {
			list[i].Severity = finding.Critical
		}
	}
	return list
}

// targets reports the ports that services lead to, and that the pod neither declares nor listens on, or serves with another protocol.
func (c Pods) targets(p service.Pod, services []service.Service, open sockets) (list []finding.Finding) {
	declared := slices.Collect(maps.Values(p.Ports))
	for _, s := range services {
		var closed []finding.Finding
		naming := "" // the remedy for the first of them, if the pod lacks a port with its name
		for i, port := range s.Endpoint(p).Ports {
			if other := open.otherProtocol(s, p, i); other != "" {
				closed = append(closed, wrongTransport(s.Key, s.Ports[i], p.Key, port, other))
				continue
			}
			if _, reachable := open.at(port); reachable || slices.Contains(declared, port) || s.Parent != "" {
				continue
			}

			f := closedTarget(s.Key, s.Ports[i], p.Key, port, open)
			if s.Ports[i].Target == 0 && len(p.Ports) > 0 {
				f.Remedy = nameThePort(s.Ports[i], p)
				if len(closed) == 0 {
					naming = f.Remedy.Text + " "
				}
			}
			closed = append(closed, f)
		}

		for _, f := range closed {
			f.Figures["open"] = strconv.Itoa(len(s.Ports) - len(closed))
		}
		if len(closed) > 0 && c.hasStrangers(s, p) {
			closed[0].Remedy = finding.Advise(
				"%sThe service also selects pods of other workloads. If it is not meant for %s, narrow its spec.select.",
				naming, cmp.Or(p.Parent, p.Key.String()))
			closed = closed[:1]
		}
		list = append(list, closed...)
	}
	return list
}

// nameThePort is the remedy for a service's port without a target, if the pod's ports have other names.
func nameThePort(port service.Port, p service.Pod) finding.Remedy {
	return finding.Advise("Give the port of %s the name %s (it has %s), or set the service's spec.ports.%[2]s.target.",
		cmp.Or(p.Parent, p.Key.String()), port.Name, strings.Join(slices.Sorted(maps.Keys(p.Ports)), ", "))
}

// hasStrangers reports whether a service has ready pods that are no siblings of the given one.
func (c Pods) hasStrangers(s service.Service, p service.Pod) bool {
	return slices.ContainsFunc(s.Endpoints, func(e service.Endpoint) bool {
		other, ok := c.Directory.Pod(api.Key{Kind: p.Kind, Namespace: p.Namespace, Name: e.Pod})
		return ok && other.Key != p.Key && (p.Parent == "" || other.Parent != p.Parent)
	})
}

func closedTarget(key api.Key, port service.Port, to api.Key, target uint16, open sockets) finding.Finding {
	return finding.Finding{
		Object: key, Code: servicekind.TargetClosed, Severity: finding.Warning,
		Figures: map[string]string{"pod": to.String(), "port": strconv.Itoa(int(target))},
		Sentence: fmt.Sprintf("its port %s (%d) leads to port %d of %s, where nothing listens%s",
			port.Name, port.Port, target, to, open.others()),
		Remedy: finding.Advise("Set spec.ports.%s.target to the port on which the pods listen.", port.Name),
	}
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

func wrongTransport(key api.Key, port service.Port, to api.Key, target uint16, served string) finding.Finding {
	return finding.Finding{
		Object: key, Code: servicekind.TargetClosed, Severity: finding.Warning,
		Figures: map[string]string{"pod": to.String(), "port": strconv.Itoa(int(target)), "protocol": served},
		Sentence: fmt.Sprintf("its port %s (%d) is for %s, but %s listens on port %d only for %s",
			port.Name, port.Port, strings.ToUpper(port.Protocol), to, target, strings.ToUpper(served)),
		Remedy: finding.Advise("Set spec.ports.%s.protocol to %s.", port.Name, served),
	}
}
