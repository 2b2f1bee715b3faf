package network

import (
	"cmp"
	"context"
	"net/netip"
	"slices"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/netstack"
	"starling.dev/starling/netstack/service"
)

// hostPortsOf returns the ports of this machine that lead to a pod connected here. Their IPv4 addresses are not set.
func (f *Follower) hostPortsOf(o *lifecycle.Object) []netstack.HostPort {
	if o.Results["network"].Executor != f.cfg.Self {
		return nil
	}
	address, err := netip.ParseAddr(o.Status().String("status.address"))
	if err != nil {
		return nil
	}
	return f.host.kept.portsTo(o, address, pod.ConnectedPorts(o))
}

// hostPorts holds the pods of the cluster that ask for host ports, and what follows from them.
type hostPorts struct {
	pods map[api.Key]*lifecycle.Object
	// wanted lists the ports that any pod asks for. led lists those that lead to a pod here.
	wanted []uint16
	led    []netstack.HostPort
	// onlyIPv6 lists the pods of led that need an IPv4 address from the NAT64.
	onlyIPv6 []netip.Addr
	stale    bool // a pod changed after wanted and led were computed
	// closed holds the configs that keep the ports of their namespaces closed. The pods keep their reservations.
	closed map[api.Key]bool
	kept   keptPorts
	// entrances is the desired content of the kernel's table.
	entrances netstack.Entrances
	looked    time.Time         // when this machine's programs were last checked
	used      map[uint16]string // the wanted ports that they had then
}

// update records a changed pod, or forgets one that is gone.
func (h *hostPorts) update(k api.Key, o *lifecycle.Object) {
	_, had := h.pods[k]
	if o != nil && pod.HasHostPorts(o.Fields) {
		h.pods[k] = o
	} else if had {
		delete(h.pods, k)
	} else {
		return
	}
	h.stale = true
}

// settleHostPorts computes the wanted ports and those that lead here again, if a pod changed.
func (f *Follower) settleHostPorts() {
	h := &f.host
	if !h.stale {
		return
	}
	h.stale, h.looked, h.wanted, h.led, h.onlyIPv6 = false, time.Time{}, nil, nil, nil
	for _, o := range h.pods {
		for _, p := range pod.HostPorts(o.Fields) {
			h.wanted = append(h.wanted, p.Host)
		}
		if h.isOpen(o.Key) {
			f.leadTo(o)
		}
	}
	slices.Sort(h.wanted)
	h.wanted = slices.Compact(h.wanted)
	slices.SortFunc(h.led, func(a, b netstack.HostPort) int {
		return cmp.Or(cmp.Compare(a.Host, b.Host), a.Pod.Compare(b.Pod))
	})
	// While one pod leaves and another comes, both have the port. The table takes it once.
	h.led = slices.CompactFunc(h.led, func(a, b netstack.HostPort) bool { return a.Host == b.Host })
}

// leadTo adds the host ports of a pod to those that lead here.
func (f *Follower) leadTo(o *lifecycle.Object) {
	list := f.hostPortsOf(o)
	if len(list) == 0 {
		return
	}
	ipv4, own := f.cfg.PodIPv4(o.ID, o.Fields.String("spec.network.ipv4"))
	for i := range list {
		list[i].IPv4 = ipv4
	}
	f.host.led = append(f.host.led, list...)
	if !own {
		f.host.onlyIPv6 = append(f.host.onlyIPv6, list[0].Pod)
	}
}

// Relead computes the host ports again, because a pod has got another IPv4 address.
func (f *Follower) Relead() {
	f.mu.Lock()
	f.host.stale = true
	f.mu.Unlock()
	f.Nudge()
}

// lookAgain is how often this machine checks which programs listen, while a pod wants a host port. The kernel
// doesn't report changes.
const lookAgain = 2 * time.Second

// look finds the programs that listen on ports which pods want. It leaves out ports that already lead to a pod here.
func (f *Follower) look(ctx context.Context) error {
	if len(f.host.pods) > 0 && time.Since(f.host.looked) < lookAgain {
		return nil
	}
	f.host.looked = time.Now()
	free := slices.DeleteFunc(slices.Clone(f.host.wanted), func(port uint16) bool {
		return leadsTo(f.host.led, port).IsValid()
	})
	found, err := f.ports.Listeners(free)
	if err != nil {
		return err
	}
	nameCluster(found, f.clusterPorts())
	f.host.used = found
	f.cfg.Listening(ctx, found)
	return nil
}

// clusterPorts returns the ports at which parts of the cluster listen on this machine. The caller holds f.mu.
func (f *Follower) clusterPorts() map[uint16]string {
	by := map[uint16]string{f.cfg.GossipPort: host.ByPeer, f.cfg.StreamPort: host.ByPeer}
	if f.cfg.TunnelPort != nil {
		by[f.cfg.TunnelPort()] = host.ByTunnel
	}
	if report := f.sites.Report(); len(f.served) > 0 && (report.Failed == "" || len(report.Awaited) > 0) {
		by[httpPort], by[httpsPort] = host.BySites, host.BySites
		for _, taken := range report.Awaited {
			delete(by, taken.Port())
		}
	}
	return by
}

// nameCluster replaces the programs that hold the cluster's ports with the parts of the cluster.
func nameCluster(programs, cluster map[uint16]string) {
	for port, part := range cluster {
		if programs[port] != "" {
			programs[port] = part
		}
	}
}

// leadsTo returns the pod to which a port leads, or the zero Addr. The list is sorted by port.
func leadsTo(led []netstack.HostPort, port uint16) netip.Addr {
	i, found := slices.BinarySearchFunc(led, port, func(p netstack.HostPort, port uint16) int { return cmp.Compare(p.Host, port) })
	if !found {
		return netip.Addr{}
	}
	return led[i].Pod
}

// published returns the free ports of this machine that lead to ready pods of other machines.
func (f *Follower) published() (list []netstack.HostPort) {
	taken := map[uint16]bool{}
	for _, p := range f.host.led {
		taken[p.Host] = true
	}
	for _, to := range f.publishers() {
		o := f.host.pods[to.Key]
		for _, p := range f.host.kept.portsTo(o, to.Address, pod.HostPorts(o.Fields)) {
			if !taken[p.Host] && f.host.used[p.Host] == "" {
				taken[p.Host] = true
				p.Remote = true
				list = append(list, p)
			}
		}
	}
	return list
}

// publishers returns the pods of other machines that publish ports and can serve them, the best first.
func (f *Follower) publishers() (list []service.Pod) {
	for k, o := range f.host.pods {
		p, _ := f.directory.Pod(k)
		if o.Fields.Bool("spec.network.publish") && f.host.isOpen(k) && p.Home != f.cfg.Self && f.directory.Rank(p) != service.Unfit {
			list = append(list, p)
		}
	}
	slices.SortFunc(list, func(a, b service.Pod) int {
		return cmp.Or(cmp.Compare(f.directory.Rank(a), f.directory.Rank(b)), a.Compare(b.Key))
	})
	return list
}

// findEntrances computes where each port of the machine leads. Targets without an IPv4 address get one from the NAT64.
func (f *Follower) findEntrances() {
	b := &f.balancer
	targets := slices.Clone(f.host.onlyIPv6)
	remote := f.published()
	if len(remote) > 0 {
		targets = append(targets, netstack.MachineStandIn)
	}
	for _, front := range b.fronts {
		targets = append(targets, netstack.StandIn(front.At.Addr()))
	}
	slices.SortFunc(targets, netip.Addr.Compare)
	var by map[netip.Addr]netip.Addr
	by, b.failed = f.cfg.LeadIPv4(slices.Compact(targets))
	var all netstack.Entrances
	for _, p := range slices.Concat(f.host.led, remote) {
		if p.Remote {
			p.IPv4 = by[netstack.MachineStandIn]
		} else if !p.IPv4.IsValid() {
			p.IPv4 = by[p.Pod]
		}
		all.Ports = append(all.Ports, p)
	}
	for _, front := range b.fronts {
		if front.To = by[netstack.StandIn(front.At.Addr())]; front.To.IsValid() {
			all.Fronts = append(all.Fronts, front)
		}
	}
	f.host.entrances = all
}

// lead updates the kernel's table of entrances.
func (f *Follower) lead() error {
	if !f.settled() {
		return nil // the entrances of an earlier run stay
	}
	if f.inStep {
		return f.ports.Set(f.host.entrances)
	}
	return f.ports.Sync(f.host.entrances)
}

// AdmitPorts fails if another program on the machine uses a host port of the pod, unless that port already
// leads to the pod.
func (f *Follower) AdmitPorts(pod netstack.PodNetwork) error {
	if len(pod.HostPorts) == 0 {
		return nil
	}
	f.mu.Lock()
	leads, cluster := f.host.led, f.clusterPorts()
	f.mu.Unlock()
	var fresh []uint16
	for _, p := range pod.HostPorts {
		if leadsTo(leads, p.Host) != pod.Address {
			fresh = append(fresh, p.Host)
		}
	}
	used, err := f.ports.Listeners(fresh)
	if err != nil {
		return err
	}
	nameCluster(used, cluster)
	for _, port := range fresh {
		if by, ok := used[port]; ok {
			return &host.PortInUse{Port: port, By: by}
		}
	}
	return nil
}

// UsesPort reports whether the cluster, its sites or a host port need a port of this machine.
func (f *Follower) UsesPort(port uint16) bool {
	if pod.ClusterUser(int(port)) != "" {
		return true
	}

	f.mu.Lock()
	defer f.mu.Unlock()

	forSites := len(f.served) > 0 && (port == httpPort || port == httpsPort)
	return forSites || slices.ContainsFunc(f.host.entrances.Ports, func(p netstack.HostPort) bool { return p.Host == port })
}
