package linux

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"

	"github.com/vishvananda/netlink"

	"starling.dev/starling/netstack"
)

// machineState is the state of the machine's network before its plan is applied.
type machineState struct {
	links     map[int]*netlink.LinkAttrs
	byName    map[string]int
	addresses []netstack.Address
	routes    []netstack.Route            // ours, except those of pods
	pods      map[string][]netstack.Route // routes to local pods, by link
	defaults  []netlink.Route
}

func (n *Network) observe() (machineState, error) {
	var m machineState
	var err error
	if m.links, err = n.host.links(); err != nil {
		return m, err
	}
	m.byName = indexes(m.links)
	if m.addresses, err = n.host.addresses(nil, m.links); err != nil {
		return m, err
	}
	if m.defaults, err = n.host.defaultRoutes(); err != nil {
		return m, err
	}
	all, err := n.host.ourRoutes(0, m.links)
	m.pods = map[string][]netstack.Route{}
	for _, r := range all {
		switch {
		case netstack.IsHostLink(r.Link):
			m.pods[r.Link] = append(m.pods[r.Link], r)
		case r.Link != netstack.TranslatorLink: // package clat manages the NAT64's routes
			m.routes = append(m.routes, r)
		}
	}
	return m, err
}

// local returns the addresses of the pods that are attached to this machine.
func (m machineState) local() map[netip.Prefix]bool {
	local := map[netip.Prefix]bool{}
	for _, routes := range m.pods {
		for _, r := range routes {
			local[r.Prefix] = true
		}
	}
	return local
}

// applyMachineLocked makes the kernel match the machine's plan. It applies as much as possible, and
// its error names the rest.
func (n *Network) applyMachineLocked(ctx context.Context) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	if n.mtu == 0 {
		if err := n.saveForwarding(); err != nil {
			return err
		}
	}
	state, err := n.observe()
	if err != nil {
		return err
	}
	machine, unreached, err := n.planMachineLocked(state)
	if err != nil {
		return err
	}
	plan := netstack.MachinePlan(machine)
	if n.plan == nil {
		plan.Routes = keepRoutes(plan.Routes, state.routes)
	}
	before := n.writes.Load()
	if err := n.applyMachinePlan(plan, state); err != nil {
		return err
	}
	// From here on pods can be attached, even if some machines have no route.
	n.mtu, n.links = smallestMTU(machine, state), machine.Uplinks
	had, hadOptional := splitOptional(n.plan, state.routes)
	want, wantOptional := splitOptional(n.plan, plan.Routes)
	err = n.host.syncRoutes(had, want, state.byName)
	_ = n.host.syncRoutes(hadOptional, wantOptional, state.byName) // the kernel refuses some next hops, such as its own address
	if n.writes.Load() != before {
		err = errors.Join(err, n.checkDefaults(state.defaults))
	}
	return errors.Join(unreached, err)
}

// splitOptional separates the routes that are optional in a plan, which may be nil.
func splitOptional(plan *netstack.RoutePlan, routes []netstack.Route) (required, optional []netstack.Route) {
	if plan == nil {
		return routes, nil
	}

	isOptional := map[netip.Prefix]bool{}
	for _, r := range plan.Routes {
		isOptional[r.Prefix] = r.Optional
	}
	for _, r := range routes {
		if isOptional[r.Prefix] {
			optional = append(optional, r)
		} else {
			required = append(required, r)
		}
	}
	return required, optional
}

// applyMachinePlan applies all of the plan but its routes.
func (n *Network) applyMachinePlan(plan netstack.Plan, state machineState) error {
	if err := n.host.syncTable(plan.Table); err != nil {
		return err
	}
	if err := n.host.setSysctls(plan.Sysctls); err != nil {
		return err
	}
	if err := n.host.setLoopbackUp(); err != nil {
		return err
	}
	return n.host.syncAddresses(state.addresses, plan.Addresses, n.oursOnMachine, state.byName)
}

func (s *space) setLoopbackUp() error {
	lo, err := s.link("lo")
	if err != nil {
		return err
	}
	return s.setUp(lo, netstack.Link{Name: "lo"})
}

// oursOnMachine reports whether we set an address of the machine. Addresses of pods' links belong
// to the pods' plans.
func (n *Network) oursOnMachine(a netstack.Address) bool {
	if netstack.IsHostLink(a.Link) {
		return false
	}
	return a.Prefix.Addr() == netstack.LinkLocal(n.cfg.Own) ||
		(a.Link == "lo" && a.Prefix.IsSingleIP() && (n.cfg.Cluster.Contains(a.Prefix.Addr()) || a.Prefix.Addr() == netstack.MachineIPv4))
}

// keepRoutes adds the routes of an earlier run to the wanted ones.
func keepRoutes(want, have []netstack.Route) []netstack.Route {
	for _, r := range have {
		if !slices.ContainsFunc(want, func(w netstack.Route) bool { return w.Prefix == r.Prefix }) {
			want = append(want, r)
		}
	}
	return want
}

// planMachineLocked collects the input of the machine's plan. Its first error names the machines
// that no link leads to.
func (n *Network) planMachineLocked(state machineState) (m netstack.Machine, unreached, err error) {
	m = netstack.Machine{Cluster: n.cfg.Cluster, Own: n.cfg.Own, IPv4: podIPv4, NamesPort: n.cfg.NamesPort}
	if m.Uplinks, err = n.uplinks(state.links, state.defaults); err != nil && !errors.Is(err, errNoUplink) {
		return m, nil, err
	}
	if n.cfg.Mode == Lan {
		if m.LAN, err = n.LANPrefix(); err != nil {
			return m, nil, err
		}
	}
	lacksIPv6 := n.host.cachedIPv6Check()
	if n.plan != nil {
		m.Peers, unreached = findPeers(*n.plan, state, m.Uplinks, lacksIPv6)
	}
	for _, p := range m.Peers {
		if !slices.Contains(m.Uplinks, p.Link) {
			m.Uplinks = append(m.Uplinks, p.Link)
		}
	}
	for _, r := range state.routes { // of an earlier run: their links keep their addresses, and pods their MTU
		if n.plan == nil && r.Link != "" && !r.Local && !slices.Contains(m.Uplinks, r.Link) {
			m.Uplinks = append(m.Uplinks, r.Link)
		}
	}
	m.WithoutIPv6 = slices.DeleteFunc(slices.Clone(m.Uplinks), func(link string) bool { return !lacksIPv6(link) })
	m.AcceptRA = n.acceptRA(state.links, m.Uplinks)
	m.Transit, err = n.transit(m.Uplinks)
	return m, unreached, err
}

// findPeers looks up the link to the machine of each route in the plan. It skips the addresses of
// pods that are attached to this machine.
func findPeers(plan netstack.RoutePlan, state machineState, uplinks []string, lacksIPv6 func(link string) bool) ([]netstack.Peer, error) {
	homes := map[string]netip.Prefix{}
	for _, r := range plan.Routes {
		if r.Prefix.Bits() == netstack.MachineBits {
			homes[r.Machine] = r.Prefix
		}
	}
	var peers []netstack.Peer
	var errs []error
	local := state.local()
	for _, r := range plan.Routes {
		if local[r.Prefix] || r.Prefix == plan.Own {
			continue
		}
		if _, up := state.byName[netstack.TunnelLink]; r.Tunnel && up {
			peers = append(peers, netstack.Peer{Prefix: r.Prefix, Link: netstack.TunnelLink, Home: homes[r.Machine]})
			continue
		} else if r.Tunnel {
			errs = append(errs, fmt.Errorf("route %s: the WireGuard device %s to machine %s is gone", r.Prefix, netstack.TunnelLink, r.Machine))
			continue
		}
		link := onLink(r.Via, state, uplinks)
		home := homes[r.Machine]
		isReachable := link != "" && (r.Via.Is6() || home.IsValid())
		if r.Optional && (!isReachable || netstack.IsOurLink(link) || lacksIPv6(link)) {
			continue
		}
		if !isReachable {
			errs = append(errs, fmt.Errorf("route %s: machine %s at %s is not on a link of this machine, and there is no tunnel to it: "+
				"turn WireGuard on for both with `peer machine wireguard NAME on`, or connect both to the same network; "+
				"if both have new addresses, `peer join` reunites them, as `peer why machine/%[2]s` shows", r.Prefix, r.Machine, r.Via))
			continue
		}
		if lacksIPv6(link) {
			errs = append(errs, fmt.Errorf("route %s: IPv6 is disabled on link %s, and there is no tunnel to machine %s: "+
				"turn WireGuard on for both with `peer machine wireguard NAME on`, or see `peer doctor`", r.Prefix, link, r.Machine))
			continue
		}
		peers = append(peers, netstack.Peer{Prefix: r.Prefix, Via: r.Via.Unmap(), Link: link, Home: home})
	}
	return peers, errors.Join(errs...)
}

// onLink returns the link by which an address can be reached directly. For a link-local address
// that is the link in its zone, or else the first uplink. For others it is the link with the
// longest prefix that contains the address. It returns "" if there is none.
func onLink(via netip.Addr, state machineState, uplinks []string) string {
	via = via.Unmap()
	if via.IsLinkLocalUnicast() && via.Is6() {
		if _, ok := state.byName[via.Zone()]; ok {
			return via.Zone()
		}
		if len(uplinks) > 0 {
			return uplinks[0]
		}
		return ""
	}
	link, bits := "", -1
	for _, a := range state.addresses {
		if a.Link != "lo" && a.Prefix.Bits() > bits && a.Prefix.Contains(via) {
			link, bits = a.Link, a.Prefix.Bits()
		}
	}
	return link
}

// acceptRA returns the links that would stop accepting router advertisements when the machine
// forwards. Before it forwards, these are all links that accept them now; afterwards, only uplinks.
func (n *Network) acceptRA(links map[int]*netlink.LinkAttrs, uplinks []string) []string {
	keys := []string{forwarding6}
	key := func(link string) string { return "net/ipv6/conf/" + link + "/accept_ra" }
	for _, l := range links {
		keys = append(keys, key(l.Name))
	}
	now := n.host.sysctls(keys)
	var keep []string
	for _, l := range links {
		if l.Flags&net.FlagLoopback != 0 || netstack.IsOurLink(l.Name) {
			continue
		}
		if now[key(l.Name)] == "1" && (now[forwarding6] == "0" || slices.Contains(uplinks, l.Name)) {
			keep = append(keep, l.Name)
		}
	}
	slices.Sort(keep)
	return keep
}

// defaultMTU is the MTU of pods' links while the machine has no uplink.
const defaultMTU = 1500

func smallestMTU(m netstack.Machine, state machineState) int {
	mtu := 0
	for _, name := range m.Uplinks {
		if l := state.links[state.byName[name]]; mtu == 0 || l.MTU < mtu {
			mtu = l.MTU
		}
	}
	if mtu == 0 {
		return defaultMTU
	}
	return mtu
}

// checkDefaults returns an error if the machine has lost one of the default routes in before.
func (n *Network) checkDefaults(before []netlink.Route) error {
	after, err := n.host.defaultRoutes()
	if err != nil {
		return err
	}
	for _, b := range before {
		kept := slices.ContainsFunc(after, func(a netlink.Route) bool {
			return a.Family == b.Family && a.LinkIndex == b.LinkIndex
		})
		if !kept {
			return fmt.Errorf("the default route through %s was lost when forwarding was enabled: set sysctl accept_ra=2 on that link, and renew it", b.Gw)
		}
	}
	return nil
}
