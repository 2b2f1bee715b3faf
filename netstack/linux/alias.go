package linux

import (
	"errors"
	"fmt"
	"net/netip"

	"github.com/vishvananda/netlink"

	"starling.dev/starling/netstack"
	"starling.dev/starling/netstack/linux/internal/dump"
)

// SetAliases sets the second address of each IPv4 alias of the cluster, and the range of new aliases. The caller must not change
// the map afterwards.
func (n *Network) SetAliases(seconds map[netip.Addr]netip.Addr, within netip.Prefix) error {
	if err := n.aliases.Set(seconds, within); err != nil || n.adopted.Load() {
		return err
	}

	err := n.adoptAliases()
	n.adopted.Store(err == nil)
	return err
}

// adoptAliases takes over the translation for the pods of an earlier run. A pod that is blocked is not attached again, but runs on.
func (n *Network) adoptAliases() error {
	links, err := n.host.links()
	if err != nil {
		return err
	}

	return Within(n.host.fd, func() (err error) {
		for index, l := range links {
			if _, ours := netstack.PodOfName(n.cfg.Scope, l.Alias); ours && netstack.IsHostLink(l.Name) {
				err = errors.Join(err, n.aliases.Adopt(index))
			}
		}
		return err
	})
}

// translate makes the machine's end of a pod's link translate aliases if the pod has one, and not otherwise.
func (n *Network) translate(link netlink.Link, alias netip.Addr, fresh bool) error {
	index := link.Attrs().Index
	switch {
	case alias.IsValid():
		return Within(n.host.fd, func() error { return n.aliases.Attach(index) })
	case fresh:
		return nil
	}
	return Within(n.host.fd, func() error { return n.aliases.Detach(index) })
}

// widestNetwork is the length of the shortest prefix that counts as a network. Shorter ones are default routes, such as a VPN's.
const widestNetwork = 8

// IPv4Networks returns the IPv4 networks to which others have given the machine a route.
func (n *Network) IPv4Networks() (list []netip.Prefix, err error) {
	routes, err := dump.Consistent(func() ([]netlink.Route, error) { return n.host.nl.RouteList(nil, netlink.FAMILY_V4) })
	if err != nil {
		return nil, fmt.Errorf("list routes: %w", err)
	}

	for _, r := range routes {
		if p, ok := prefixOf(r.Dst); ok && p.Bits() >= widestNetwork && r.Protocol != netstack.RouteProtocol {
			list = append(list, p)
		}
	}
	return list, nil
}
