package facts

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/diagnose/rules/network"
	"starling.dev/starling/feature/sites"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle/finding"
	"starling.dev/starling/netstack/linux"
	"starling.dev/starling/netstack/policy"
	"starling.dev/starling/netstack/service"
)

// timeToListen is how long a program may take to open its ports, in a pod that has no probe to tell.
const timeToListen = 5 * time.Second

// checkPorts reports the ports of this machine's ready pods that accept nothing from outside the pod.
func (n *Network) checkPorts(ctx context.Context) (list []finding.Finding, _ error) {
	self := n.Self()
	resets := sync.OnceValue(func() []policy.Attempt {
		c, _ := n.FailedConnections() // checkConnections reports the error
		return c.Reset
	})
	routes := sync.OnceValue(func() routedPorts { return routedPortsOf(n.Proxy.Sites()) })

	for _, p := range n.Directory.PodsIf(func(p service.Pod) bool { return p.Machine == self && p.Serving }) {
		services := n.Directory.ServicesOf(p.Key)
		if (len(p.Ports) == 0 && len(services) == 0) || !n.Awake(p.ID) {
			continue
		}

		// Most pods serve only TCP, and reading the UDP sockets as well takes twice as long.
		open, err := listenersIn(n.Kernel.NamespacePath(p.ID), false)
		if err != nil || open.serveAllByTCP(p, services) {
			continue
		}
		open, err = listenersIn(n.Kernel.NamespacePath(p.ID), true)
		_, fields, known := n.Pod(ctx, p.ID)
		if err == nil && known { // otherwise the pod is being removed
			called := n.calledPorts(p, fields, resets(), routes())
			list = append(list, network.PortsRules.Judge(n.portsOf(p, fields, open, called))...)
		}
	}
	return list, nil
}

// listenersIn returns the listeners in the network namespace at a path.
func listenersIn(path string, withUDP bool) (sockets, error) {
	fd, err := linux.OpenNamespace(path)
	if err != nil {
		return nil, err
	}
	defer unix.Close(fd)

	if withUDP {
		return linux.Listening(fd)
	}
	return linux.ListeningTCP(fd)
}

func (n *Network) portsOf(p service.Pod, fields api.Fields, open sockets, called []uint16) network.Ports {
	facts := network.Ports{Pod: p.Key, Owner: cmp.Or(p.Parent, p.Key.String()), Listening: open.ports()}
	facts.Settled = !slices.ContainsFunc(fields.Keys("status.containers"), func(name string) bool {
		return time.Since(fields.Time(api.Child("status.containers", name)+".started")) < timeToListen
	})

	for _, name := range slices.Sorted(maps.Keys(p.Ports)) {
		port := network.Port{Name: name, Number: p.Ports[name], Called: slices.Contains(called, p.Ports[name])}
		port.Addresses, port.Reachable = open.at(port.Number)
		facts.Declared = append(facts.Declared, port)
	}

	for _, s := range n.Directory.ServicesOf(p.Key) {
		of := network.Service{Key: s.Key, Implicit: s.Parent != "", Mixed: n.hasStrangers(s, p)}
		for i, to := range s.Endpoint(p).Ports {
			port := s.Ports[i]
			_, reachable := open.at(to)
			of.Targets = append(of.Targets, network.Target{
				Name: port.Name, Protocol: port.Protocol, Port: port.Port, To: to, ByName: port.Target == 0,
				Reachable: reachable, OtherProtocol: open.otherProtocol(s, p, i),
			})
		}
		facts.Services = append(facts.Services, of)
	}
	return facts
}

// calledPorts returns the ports of a pod that a host port, a Service or a site leads to, or that keep refusing connections.
func (n *Network) calledPorts(p service.Pod, fields api.Fields, resets []policy.Attempt, routes routedPorts) (called []uint16) {
	for _, port := range pod.HostPorts(fields) {
		called = append(called, port.Pod)
	}

	owner := owners(n.Directory)
	for _, a := range resets {
		if to := owner(a.To).Pod; a.Repeated && to != nil && to.Key == p.Key {
			called = append(called, a.Port.Port)
		}
	}

	for _, s := range n.Directory.ServicesOf(p.Key) {
		if s.Parent == "" { // a deployment's name has all ports of its pods
			called = append(called, s.Endpoint(p).Ports...)
		}
		for _, name := range routes[backendName{s.Namespace, s.Name}] {
			routed := s.ForSite(name)
			if i := slices.IndexFunc(routed.Ports, func(port service.Port) bool { return port.Is(name) }); i >= 0 {
				called = append(called, routed.Endpoint(p).Ports[i])
			}
		}
	}
	return called
}

// backendName names a service or a deployment, as sites do.
type backendName struct{ namespace, name string }

// routedPorts holds the names or numbers of the ports that get requests from sites.
type routedPorts map[backendName][]string

func routedPortsOf(sites []sites.Site) routedPorts {
	ports := routedPorts{}
	add := func(to backendName, port string) { ports[to] = append(ports[to], port) }
	for _, s := range sites {
		for _, r := range s.Routes {
			for _, b := range r.Backends {
				if b.Weight > 0 {
					add(backendName{s.Namespace, b.Service}, r.Port)
				}
			}
			for _, to := range r.Options.Forwards() {
				add(backendName{to.Namespace, to.Service}, to.Port)
			}
		}
	}
	return ports
}

// hasStrangers reports whether a service has ready pods that are no siblings of the given one.
func (n *Network) hasStrangers(s service.Service, p service.Pod) bool {
	return slices.ContainsFunc(s.Endpoints, func(e service.Endpoint) bool {
		other, ok := n.Directory.Pod(api.Key{Kind: p.Kind, Namespace: p.Namespace, Name: e.Pod})
		return ok && other.Key != p.Key && (p.Parent == "" || other.Parent != p.Parent)
	})
}
