package network

import (
	"net/netip"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/exemption"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/netstack"
	"starling.dev/starling/netstack/service"
)

// keptPorts holds the earlier defaults that host ports and the addresses of pools keep by exemptions.
type keptPorts struct {
	// byPod has an entry for each pod that asks for host ports.
	byPod map[api.Key]exemption.Ports
	// local holds the services whose pods see clients from outside under the address of a machine.
	local map[api.Key]bool

	upgrading bool
	changed   bool // an exemption has, since the last read
	untold    bool // the relays of pods don't know that yet
}

func (k *keptPorts) subscribe() *subscription {
	note := func(api.Key, *lifecycle.Object) { k.changed = true }
	anyKey := func() []api.Key { return []api.Key{exemption.Upgrade()} } // so that a whole read counts, even if it finds none
	return &subscription{kind: exemption.KindName, update: note, known: anyKey}
}

// readKeptPorts reads the exemptions again if they, the pods with host ports or a service have changed. It follows the subscriptions.
func (f *Follower) readKeptPorts(c lifecycle.Cluster) {
	k := &f.host.kept
	upgrading := exemption.Upgrading(c)
	changed := k.changed || upgrading != k.upgrading
	k.changed, k.upgrading = false, upgrading

	services := slices.Clone(f.change.Services)
	if changed || k.local == nil {
		k.local, k.untold = map[api.Key]bool{}, true
		f.host.stale = true
		for _, s := range f.directory.Services() {
			services = append(services, s.Spec)
		}
	}
	for _, s := range services {
		if s.Pool != "" && exemption.Covers(c, exemption.LocalVisitors, exemption.Use{Object: s.Key}) {
			k.local[s.Key] = true
		}
	}

	if f.host.stale {
		k.byPod = map[api.Key]exemption.Ports{}
		for key, o := range f.host.pods {
			k.byPod[key] = exemption.PortsOf(c, o, f.cfg.Self)
		}
	}
}

// portsTo returns the ports of the machine for some host ports of a pod at an address. Their IPv4 addresses are not set.
func (k *keptPorts) portsTo(o *lifecycle.Object, address netip.Addr, ports []netstack.PodPort) (list []netstack.HostPort) {
	kept, named := k.byPod[o.Key], pod.ProtocolsOf(o.Fields)
	for _, p := range ports {
		list = append(list, netstack.HostPort{
			Host: p.Host, Pod: address, Port: p.Pod, InRange: p.Name == "", Only: kept.Only(named, p.Host),
			PassesFirewall: kept.Of(p.Host).PastFirewall, LooksLocal: kept.Of(p.Host).LocalVisitors,
		})
	}
	return list
}

// lookingLocal returns the addresses from pools whose clients look like this machine, as the table of services knows them.
func (f *Follower) lookingLocal() (list []netip.Addr) {
	for _, s := range f.directory.Services() {
		for _, a := range s.External {
			if a.Is4() {
				a = netstack.StandIn(a)
			}
			if f.host.kept.local[s.Key] {
				list = append(list, a)
			}
		}
	}
	return list
}

// SeparatesVisitors reports whether the relay of a pod must show clients from outside under another address than pods. Pods with
// public addresses look like such clients, so among them it does so only in those with host ports.
func (f *Follower) SeparatesVisitors(p netstack.PodNetwork) bool {
	f.mu.Lock()
	defer f.mu.Unlock()

	var key api.Key
	for _, known := range f.directory.PodsIf(func(other service.Pod) bool { return other.ID == p.ID }) {
		key = known.Key
	}
	return f.separates(key, p.Address)
}

func (f *Follower) separates(key api.Key, address netip.Addr) bool {
	kept := &f.host.kept
	byPort := slices.ContainsFunc(kept.byPod[key], func(port exemption.Port) bool { return port.LocalVisitors })
	byPool := slices.ContainsFunc(f.directory.ServicesOf(key), func(s service.Service) bool { return kept.local[s.Key] })
	return !byPort && !byPool && (address.IsPrivate() || len(kept.byPod[key]) > 0)
}

// tellRelays passes changed exemptions on to the pods that are connected here.
func (f *Follower) tellRelays() {
	if !f.host.kept.untold || !f.synced || f.cfg.SeparateVisitors == nil {
		return
	}
	f.host.kept.untold = false
	for _, p := range f.directory.PodsIf(func(p service.Pod) bool { return p.Home == f.cfg.Self }) {
		f.cfg.SeparateVisitors(p.ID, f.separates(p.Key, p.Address))
	}
}
