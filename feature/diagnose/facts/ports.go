package facts

import (
	"net/netip"
	"slices"

	"starling.dev/starling/kinds/machine"
	"starling.dev/starling/netstack/linux/firewall"
	"starling.dev/starling/netstack/service"
	"starling.dev/starling/netstack/wireguard"
)

// Ports knows the ports that this machine's firewall must leave open.
type Ports struct {
	GossipPort, StreamPort uint16
	Tunnels                *wireguard.Device
	Directory              *service.Directory
	Self                   func() string      // this machine's name
	Address                func() *netip.Addr // this machine's; nil if it is unknown
	PodPrefix              func() netip.Prefix
	Metrics                func() machine.Metrics
	// CheckSync returns nil if the machine can keep synchronous volumes.
	CheckSync func() error
	// Open returns the ports of sites, and whether the machine forwards other ports to pods.
	Open func() (sites []uint16, forwards bool)
	// Guards reports whether a host port obeys the firewall.
	Guards func() bool
}

// list returns the ports at which other machines and visitors reach this machine.
func (p *Ports) list() (list []firewall.Port) {
	var at netip.Addr
	if a := p.Address(); a != nil {
		at = *a
	}
	own := []firewall.Port{{Protocol: "udp", Number: p.GossipPort, Address: at}, {Protocol: "tcp", Number: p.StreamPort, Address: at}}
	if facts, on := p.Tunnels.Facts(); on {
		own = append(own, firewall.Port{Protocol: "udp", Number: facts.Port, Address: at})
	}
	list = slices.Clone(own)
	for _, m := range p.Directory.Machines() {
		for _, port := range own {
			if m.Name != p.Self() && m.Address.IsValid() {
				port.From = m.Address
				list = append(list, port)
			}
		}
	}

	if p.CheckSync() == nil {
		list = append(list, firewall.Port{Sync: true})
	}

	pods := p.PodPrefix()
	sites, forwards := p.Open()
	for _, number := range sites {
		list = append(list, firewall.Port{Protocol: "tcp", Number: number, Address: at, Site: true, Pods: pods})
	}
	if forwards {
		list = append(list, firewall.Port{Protocol: "tcp", Pods: pods})
	}
	if p.Guards() {
		list = append(list, firewall.Port{Guarded: true})
	}
	return append(list, metricsPorts(p.Metrics())...)
}

// metricsPorts returns the ports that a firewall must open for the readers of metrics. A range stands for any one of its addresses.
func metricsPorts(settings machine.Metrics) (list []firewall.Port) {
	for _, r := range settings.Ranges {
		port := firewall.Port{Protocol: "tcp", Number: settings.Port, Address: netip.IPv6Unspecified(), Readers: firewall.Outside}
		if r.Addr().Is4() {
			port.Address = netip.IPv4Unspecified()
		}
		if r.IsSingleIP() {
			port.From = r.Addr()
		}
		if !r.Addr().IsLoopback() {
			list = append(list, port)
		}
	}

	if len(settings.Namespaces) > 0 {
		list = append(list, firewall.Port{Protocol: "tcp", Number: settings.Port, Readers: firewall.Pods})
	}
	return list
}
