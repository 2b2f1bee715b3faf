package network

import (
	"maps"
	"net/netip"
	"slices"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/exemption"
	"starling.dev/starling/kinds/machine"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/netstack"
	"starling.dev/starling/netstack/policy"
	"starling.dev/starling/netstack/service"
)

// borders holds the state that closes projects to each other. Its plan covers all pods of the cluster, so it is computed again only
// after a change that concerns it.
type borders struct {
	// cluster is valid only during the query of a step. open caches its answers about projects.
	cluster lifecycle.Cluster
	open    map[string]bool
	// upgrading is the last result of [exemption.Upgrading].
	upgrading bool
	readers   policy.Readers

	// current says that the fields below match the state.
	current    bool
	admissions policy.Admissions
	plan       *policy.Borders
	local      []service.Pod // sorted by key

	// established lists the connections that were open at the time listed.
	established []policy.Attempt
	listed      time.Time
}

// outdatedBy makes a subscription's changes count as those of the borders, and returns it.
func (b *borders) outdatedBy(s *subscription) *subscription {
	update := s.update
	s.update = func(k api.Key, o *lifecycle.Object) {
		b.current = false
		update(k, o)
	}
	return s
}

// exemptions follows the Exemptions. changed is called when a pod may have gained or lost one.
func (b *borders) exemptions(changed func()) *subscription {
	s := keep(exemption.KindName, map[api.Key]bool{}, func(*lifecycle.Object) bool { return true })
	update := s.update
	s.update = func(k api.Key, o *lifecycle.Object) {
		update(k, o)
		changed()
	}
	return s
}

// begin starts the query of a step. It reports whether all exemptions have changed, as at the end of an upgrade.
func (b *borders) begin(c lifecycle.Cluster) (changed bool) {
	was := b.upgrading
	b.cluster, b.open = c, map[string]bool{}
	b.upgrading = exemption.Upgrading(c)
	return was != b.upgrading
}

// exempt completes the entry of a pod. self names this machine.
func (b *borders) exempt(p *service.Pod, o *lifecycle.Object, self string) {
	if _, known := b.open[p.Namespace]; !known {
		b.open[p.Namespace] = exemption.IsOpenProject(b.cluster, p.Namespace)
	}
	p.OpenProject = b.open[p.Namespace]

	if isOn(*p, self) {
		p.Metadata = o.Fields.Bool(pod.FieldMetadata) || exemption.KeepsMetadata(b.cluster, o)
	}
}

// isOn reports whether a pod is on a machine, or is moving to or from it.
func isOn(p service.Pod, machine string) bool { return p.Machine == machine || p.Home == machine }

// note records whether a change concerns the borders. The directory must not have it yet.
func (b *borders) note(directory *service.Directory, c service.Change) {
	concernsPod := func(p service.Pod) bool {
		old, _ := directory.Pod(p.Key)
		return !sameForBorders(old, p)
	}
	concernsService := func(s service.Spec) bool {
		old, _ := directory.Service(s.Key)
		return mayOpen(old.Spec) || mayOpen(s)
	}
	concernsMachine := func(m service.Machine) bool {
		old, _ := directory.Machine(m.Name)
		return old.Address != m.Address
	}

	if len(c.GonePods)+len(c.GoneServices) > 0 || slices.ContainsFunc(c.Pods, concernsPod) ||
		slices.ContainsFunc(c.Services, concernsService) || slices.ContainsFunc(c.Machines, concernsMachine) {
		b.current = false
	}
}

func sameForBorders(a, b service.Pod) bool {
	samePlace := a.ID == b.ID && a.Address == b.Address && a.Alias == b.Alias && a.Machine == b.Machine && a.Home == b.Home
	sameRights := a.OpenProject == b.OpenProject && a.Metadata == b.Metadata && a.Fenced == b.Fenced
	return samePlace && sameRights && a.Parent == b.Parent && a.IPv4 == b.IPv4 &&
		maps.Equal(a.Labels, b.Labels) && maps.Equal(a.Ports, b.Ports) && slices.Equal(a.Nameservers, b.Nameservers)
}

func mayOpen(s service.Spec) bool { return len(s.Admit)+len(s.Local.Domains) > 0 || s.Pool != "" }

// settleBorders computes the borders again, if they are out of date. It must precede [Follower.settleHostPorts].
func (f *Follower) settleBorders() {
	b, readers := &f.borders, f.roster.readers
	sameReaders := slices.Equal(readers.Namespaces, b.readers.Namespaces) && slices.Equal(readers.Ranges, b.readers.Ranges)
	if b.current && sameReaders && !f.host.stale {
		return
	}
	b.current, b.readers = true, readers
	b.admissions = f.admissions()

	b.plan, b.local = nil, f.directory.PodsIf(func(p service.Pod) bool { return isOn(p, f.cfg.Self) })
	if len(b.local) > 0 {
		b.plan = policy.MakeBorders(f.addressed(), b.admissions)
		b.plan.Published = f.publishedHere()
	}
}

// admissions returns those of the Allows, the services, the forks and the readers of metrics.
func (f *Follower) admissions() policy.Admissions {
	var openings, links []policy.Allow
	for _, s := range f.directory.Services() {
		openings = append(openings, policy.Openings(s.Spec)...)
	}
	for _, pair := range f.directory.LinkedPairs() {
		a, b := policy.SideOf(pair[0]), policy.SideOf(pair[1])
		links = append(links, link(a, b), link(b, a))
	}

	links = append(links, f.fences.exits(slices.Concat(openings, links))...)
	return policy.NewAdmissions(append(sorted(f.allows), openings...), links, f.borders.readers)
}

func link(from, to policy.Side) policy.Allow {
	return policy.Allow{Key: api.Key{Namespace: to.Namespace}, From: from, To: to}
}

// exits returns the links by which forks reach the projects that their fences permit. A fork gets no further than its source, so
// some admissions of that decide. The fence limits the ports.
func (s *fences) exits(admissions []policy.Allow) (links []policy.Allow) {
	for name, f := range s.forks {
		for _, exit := range f.Exits {
			if exit.Project == f.Source {
				links = append(links, link(policy.Side{Namespace: name}, policy.Side{Namespace: f.Source}))
			}
			for _, a := range admissions {
				if a.Namespace == exit.Project && a.From.Namespace == f.Source {
					links = append(links, link(policy.Side{Namespace: name, Labels: a.From.Labels}, a.To))
				}
			}
		}
	}
	return links
}

// addressed returns all pods with their addresses. A pod has its second address on a machine before the state says that it is
// connected there. No pod has the address of a machine, whatever a member reports.
func (f *Follower) addressed() (list []policy.Member) {
	machines, ofMachine := map[string]netip.Addr{}, map[netip.Addr]bool{{}: true}
	for _, m := range f.directory.Machines() {
		machines[m.Name], ofMachine[m.Address] = m.Address, true
	}

	pods := f.directory.Pods()
	for i, p := range pods {
		addresses := []netip.Addr{p.Address, netstack.SecondAddress(machines[p.Machine], p.Alias)}
		if p.Home != p.Machine {
			addresses = append(addresses, netstack.SecondAddress(machines[p.Home], p.Alias))
		}
		addresses = slices.DeleteFunc(addresses, func(a netip.Addr) bool { return ofMachine[a] })
		list = append(list, policy.Member{Pod: &pods[i], Addresses: addresses, Local: isOn(p, f.cfg.Self)})
	}
	return list
}

// publishedHere returns the ports of local pods to which host ports and pools lead.
func (f *Follower) publishedHere() (list []policy.Entrance) {
	for _, p := range f.borders.local {
		if !p.Address.IsValid() {
			continue
		}
		add := func(protocol string, port uint16) {
			list = append(list, policy.Entrance{Address: p.Address, Port: policy.Port{Protocol: protocol, Port: port}})
		}

		if o := f.host.pods[p.Key]; o != nil {
			for _, port := range slices.Concat(pod.HostPorts(o.Fields), pod.ConnectedPorts(o)) {
				add(netstack.ProtocolTCP, port.Pod)
				add(netstack.ProtocolUDP, port.Pod)
			}
		}
		for _, s := range f.directory.ServicesOf(p.Key) {
			for i, port := range s.Endpoint(p).Ports {
				if s.Pool != "" {
					add(s.Ports[i].Protocol, port)
				}
			}
		}
	}
	return list
}

// readersOf returns the readers of metrics that some machines name, sorted. Pods have no IPv4 address that a reader could use.
func readersOf(machines []*lifecycle.Object) (r policy.Readers) {
	for _, o := range machines {
		m, _ := machine.MetricsOf(o.Fields)
		r.Namespaces = append(r.Namespaces, m.Namespaces...)
		for _, p := range m.Ranges {
			if p.Addr().Is6() {
				r.Ranges = append(r.Ranges, p)
			}
		}
	}

	slices.Sort(r.Namespaces)
	return policy.Readers{Namespaces: slices.Compact(r.Namespaces), Ranges: sortedRanges(r.Ranges)}
}
