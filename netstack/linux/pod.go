package linux

import (
	"fmt"
	"net/netip"

	"github.com/vishvananda/netlink"

	"starling.dev/starling/netstack"
)

// ends is one end of a pod's link, and the plan of the namespace that it is in.
type ends struct {
	space *space
	plan  netstack.Plan
	link  netlink.Link
	fresh bool // just created, so it has no state to compare
}

func (e ends) apply() error {
	if err := e.applyLinks(); err != nil {
		return err
	}
	index, names, byName := e.indexes()
	if err := e.syncAddresses(names, byName); err != nil {
		return err
	}
	var have []netstack.Route
	var err error
	if !e.fresh {
		if have, err = e.space.ourRoutes(index, names); err != nil {
			return err
		}
	}
	if err := e.space.syncRoutes(have, e.plan.Routes, byName); err != nil {
		return err
	}
	return e.syncNeighbours()
}

func (e ends) applyLinks() error {
	if err := e.space.setLink(e.link, e.plan.Links[len(e.plan.Links)-1]); err != nil {
		return err
	}
	if err := e.space.setSysctls(e.plan.Sysctls); err != nil {
		return err
	}
	return e.setUp()
}

// indexes returns the link's index, and the maps between that and its name.
func (e ends) indexes() (int, map[int]*netlink.LinkAttrs, map[string]int) {
	a := e.link.Attrs()
	return a.Index, map[int]*netlink.LinkAttrs{a.Index: a}, map[string]int{a.Name: a.Index}
}

func (e ends) setUp() error {
	for _, want := range e.plan.Links {
		have := e.link
		if want.Name != have.Attrs().Name {
			var err error
			if have, err = e.space.needLink(want.Name); err != nil {
				return err
			}
		}
		if err := e.space.setUp(have, want); err != nil {
			return err
		}
	}
	return nil
}

func (e ends) syncAddresses(names map[int]*netlink.LinkAttrs, byName map[string]int) error {
	var have []netstack.Address
	var err error
	if !e.fresh {
		if have, err = e.space.addresses(e.link, names); err != nil {
			return err
		}
	}
	// The kernel adds a link-local address to a pod's link. Every other address that is not in the
	// plan is removed.
	ours := func(a netstack.Address) bool { return !a.Prefix.Addr().IsLinkLocalUnicast() }
	return e.space.syncAddresses(have, e.plan.Addresses, ours, byName)
}

// chooseIPv4Locked returns the pod's IPv4 address. It chooses one if the pod has neither one nor an alias.
func (n *Network) chooseIPv4Locked(podID string, alias netip.Addr) (netip.Addr, error) {
	if err := n.readIPv4Locked(); err != nil {
		return netip.Addr{}, err
	}
	if alias.IsValid() {
		n.ipv4[podID] = alias
		return alias, nil
	}
	if a := n.ipv4[podID]; podIPv4.Contains(a) {
		return a, nil
	}
	used := make(map[netip.Addr]bool, len(n.ipv4))
	for _, a := range n.ipv4 {
		used[a] = true
	}
	a := netstack.PickIPv4(podIPv4, podID, func(a netip.Addr) bool { return used[a] })
	if !a.IsValid() {
		return a, fmt.Errorf("no IPv4 address is free in %s: use `ipv4: clat` or none", podIPv4)
	}
	n.ipv4[podID] = a
	return a, nil
}

// PodIPv4 returns a pod's IPv4 address behind this machine, or the zero Addr if it has none.
func (n *Network) PodIPv4(podID string) netip.Addr {
	n.mu.Lock()
	defer n.mu.Unlock()
	if err := n.readIPv4Locked(); err != nil {
		return netip.Addr{}
	}
	return n.ipv4[podID]
}

func (n *Network) releaseIPv4Locked(podID string) error {
	if err := n.readIPv4Locked(); err != nil {
		return err
	}
	delete(n.ipv4, podID)
	return nil
}

// readIPv4Locked reads the pods' IPv4 addresses from the routes of an earlier run. It does so once.
func (n *Network) readIPv4Locked() error {
	if n.ipv4 != nil {
		return nil
	}
	links, err := n.host.links()
	if err != nil {
		return err
	}
	routes, err := n.host.ourRoutes(0, links)
	if err != nil {
		return err
	}
	pods := map[string]string{} // by link
	for _, l := range links {
		if id, ok := netstack.PodOfName(n.cfg.Scope, l.Alias); ok {
			pods[l.Name] = id
		}
	}
	n.ipv4 = map[string]netip.Addr{}
	for _, r := range routes {
		if id, ok := pods[r.Link]; ok && r.Prefix.Addr().Is4() {
			n.ipv4[id] = r.Prefix.Addr()
		}
	}
	return nil
}
