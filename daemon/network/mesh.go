package network

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/sites"
	"starling.dev/starling/internal/labels"
	"starling.dev/starling/netstack"
	"starling.dev/starling/netstack/policy"
	"starling.dev/starling/netstack/service"
)

// A pod calls an internal site on its own machine, which connects to the site's pods from its [netstack.MeshAddress]. So the Allows are
// enforced in two halves: the caller's machine refuses forbidden calls, and the other end admits the machines of permitted callers.
// The caller's machine alone closes projects to each other, since every project admits the machines.

// mesh is a view of the internal sites. It is zero if there is none.
type mesh struct {
	directory *service.Directory
	pods      []service.Pod
	// guarded holds the namespaces with Allows between pods.
	guarded map[string]bool
	// open holds the projects that an exemption keeps open.
	open map[string]bool
	// targets lists the pods behind the sites, sorted by the address that sites know.
	targets []meshTarget
	// first holds the own address of each pod, by its second.
	first map[netip.Addr]netip.Addr
}

// meshTarget is a port of a pod behind an internal site.
type meshTarget struct {
	pod service.Pod
	at  netip.AddrPort
	// allows includes all Allows between pods that lead to the pod.
	allows []policy.Allow
	// admissions lists those of the pod.
	admissions []policy.Admission
}

func (t meshTarget) port() policy.Port {
	return policy.Port{Protocol: netstack.ProtocolTCP, Port: t.at.Port()}
}

// servicePort is a port of a deployment or service, by name or number.
type servicePort struct {
	api.Key
	port string
}

// portsBehind returns the ports to which a site connects. It may repeat them.
func portsBehind(s sites.Site) (list []servicePort) {
	add := func(namespace, name, port string) {
		list = append(list, servicePort{api.Key{Kind: "Service", Namespace: namespace, Name: name}, port})
	}
	for _, r := range s.Routes {
		for _, b := range r.Backends {
			add(s.Namespace, b.Service, r.Port)
		}
		for _, to := range r.Options.Forwards() {
			add(to.Namespace, to.Service, to.Port)
		}
	}
	return list
}

// meshOf returns the current view. The caller holds f.mu.
func meshOf(f *Follower) (m mesh) {
	behind := map[netip.AddrPort]bool{}
	for _, s := range f.served {
		if !s.Internal {
			continue
		}

		m.directory = f.directory
		for _, p := range portsBehind(s) {
			pods := sitePods(f.directory, f.cfg.Self, p.Key, p.port)
			for _, at := range slices.Concat(pods.At, pods.Traits.Fallback) {
				behind[at] = true
			}
		}
	}
	if m.directory == nil {
		return m
	}

	m.pods, m.guarded, m.first = f.directory.Pods(), map[string]bool{}, map[netip.Addr]netip.Addr{}
	allows, destinations := f.borders.admissions.Allows, labels.Index[int]{}
	for i, a := range allows {
		if a.Outside == nil {
			m.guarded[a.Namespace] = m.guarded[a.Namespace] || a.Guards()
			destinations.AddSelector(i, labels.Terms(a.To.Namespace, a.To.Labels))
		}
	}

	m.open = map[string]bool{}
	owners := map[netip.Addr]service.Pod{}
	for _, p := range m.pods {
		m.open[p.Namespace] = p.OpenProject
		owners[p.Address] = p
		if second := f.directory.Second(p); second.IsValid() {
			owners[second], m.first[second] = p, p.Address
		}
	}
	for _, at := range slices.SortedFunc(maps.Keys(behind), netip.AddrPort.Compare) {
		p, ok := owners[at.Addr()]
		if !ok {
			continue
		}

		t := meshTarget{pod: p, at: at, admissions: f.borders.admissions.Of(p)}
		for _, namespace := range []string{p.Namespace, policy.AnyNamespace} {
			for _, i := range destinations.Selecting(labels.Terms(namespace, p.Labels)) {
				t.allows = append(t.allows, allows[i])
			}
		}
		m.targets = append(m.targets, t)
	}
	return m
}

func (m mesh) guards(namespace string) bool { return m.guarded[namespace] }

func (m mesh) permits(from service.Pod, to meshTarget) bool {
	refuses := func(namespace string) bool {
		return m.guards(namespace) && !slices.ContainsFunc(to.allows, func(a policy.Allow) bool {
			return a.Namespace == namespace && a.Permits(from, to.pod, to.port())
		})
	}
	return from.Key == to.pod.Key || (!refuses(from.Namespace) && !refuses(to.pod.Namespace))
}

// describe sets the traits that internal sites need for a service's pods.
func (m mesh) describe(pods *sites.Pods) {
	pods.Traits.Guarded = m.guards(pods.Service.Namespace)
	pods.Traits.Closed = m.directory != nil && !m.open[pods.Service.Namespace]
	for _, at := range slices.Concat(pods.At, pods.Traits.Fallback) {
		if first, ok := m.first[at.Addr()]; ok {
			if pods.Traits.First == nil {
				pods.Traits.First = map[netip.Addr]netip.Addr{}
			}
			pods.Traits.First[at.Addr()] = first
		}
	}
}

// callers returns the pods of the machine with a name and a prefix, each with its permitted targets.
func (m mesh) callers(machine string, own netip.Prefix) (list []sites.Caller) {
	for _, p := range m.pods {
		if (p.Machine != machine && p.Home != machine) || !p.Address.IsValid() {
			continue
		}

		c := sites.Caller{Key: p.Key, Addresses: []netip.Addr{p.Address}, Source: netstack.MeshAddress(own), Guarded: m.guards(p.Namespace)}
		c.Fenced = p.Fenced
		if second := m.directory.Second(p); second.IsValid() {
			c.Addresses = append(c.Addresses, second)
		}
		for _, t := range m.targets {
			if (c.Guarded || m.guards(t.pod.Namespace)) && m.permits(p, t) {
				c.Permitted = append(c.Permitted, t.at)
			}
			if t.pod.Namespace != p.Namespace && policy.Admits(t.admissions, p, t.port()) {
				c.Admitted = append(c.Admitted, t.at)
			}
		}
		list = append(list, c)
	}
	return list
}

// admit adds rules to a machine's plan that open its targets to the machines with permitted callers.
func (m mesh) admit(plan *policy.Plan, machine string) {
	for _, t := range m.targets {
		n := slices.IndexFunc(plan.Namespaces, func(n policy.Namespace) bool { return n.Name == t.pod.Namespace })
		if n < 0 || t.pod.Machine != machine {
			continue
		}

		if sources := m.sources(t); len(sources) > 0 {
			plan.Namespaces[n].Rules = append(plan.Namespaces[n].Rules, policy.Rule{
				Name: fmt.Sprintf("internal.site.%s.%d", t.pod.Name, t.at.Port()), // no Allow has a dot in its name
				From: sources, To: []netip.Addr{t.pod.Address}, Ports: []policy.Port{t.port()},
			})
		}
	}
}

// sources returns the addresses from which permitted callers reach a target, sorted. A pod that moves may call from both machines.
func (m mesh) sources(t meshTarget) (list []netip.Addr) {
	machines := map[string]bool{}
	for _, p := range m.pods {
		if !(machines[p.Machine] && machines[p.Home]) && m.permits(p, t) {
			machines[p.Machine], machines[p.Home] = true, true
		}
	}

	for name := range machines {
		if from, ok := m.directory.Machine(name); ok && from.Address.IsValid() {
			list = append(list, netstack.MeshAddress(netip.PrefixFrom(from.Address, netstack.MachineBits)))
		}
	}
	slices.SortFunc(list, netip.Addr.Compare)
	return list
}
