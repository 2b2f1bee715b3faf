package linux

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"

	"github.com/vishvananda/netlink"

	"starling.dev/starling/netstack"
	"starling.dev/starling/netstack/linux/internal/dump"
)

// errNoUplink means that the machine has no link to other machines.
var errNoUplink = errors.New("this machine has no active link except loopback: connect it to a network, or specify the link")

// Uplink returns the link to the rest of the world: the configured one, or that of the best default
// route, or the first that is up.
func (n *Network) Uplink() (string, error) {
	up, _, err := n.readUplinks()
	if err != nil {
		return "", err
	}
	return up[0], nil
}

// readUplinks asks the kernel for the names of the uplinks, and for all links.
func (n *Network) readUplinks() (up []string, links map[int]*netlink.LinkAttrs, err error) {
	links, err = n.host.links()
	defaults, failed := n.host.defaultRoutes()
	if err := errors.Join(err, failed); err != nil {
		return nil, nil, err
	}
	up, err = n.uplinks(links, defaults)
	return up, links, err
}

// Underlay returns the largest packet size that fits the way to other machines: the uplinks'
// smallest MTU.
func (n *Network) Underlay() (int, error) {
	up, links, err := n.readUplinks()
	if err != nil && !errors.Is(err, errNoUplink) {
		return 0, err
	}
	return smallestMTU(netstack.Machine{Uplinks: up}, machineState{links: links, byName: indexes(links)}), nil
}

// uplinks returns the links to the rest of the world, best first.
func (n *Network) uplinks(links map[int]*netlink.LinkAttrs, defaults []netlink.Route) ([]string, error) {
	var up []string
	for _, r := range defaults {
		if l := links[r.LinkIndex]; l != nil && !netstack.IsHostLink(l.Name) && !slices.Contains(up, l.Name) {
			up = append(up, l.Name)
		}
	}
	if len(up) > 0 {
		return up, nil
	}
	for _, i := range slices.Sorted(maps.Keys(links)) {
		l := links[i]
		if l.Flags&net.FlagUp != 0 && l.Flags&net.FlagLoopback == 0 && !netstack.IsOurLink(l.Name) {
			return []string{l.Name}, nil
		}
	}
	return nil, errNoUplink
}

// defaultRoutes returns the default routes of both families, IPv6 first, sorted by metric.
func (s *space) defaultRoutes() ([]netlink.Route, error) {
	var routes []netlink.Route
	for _, family := range []int{netlink.FAMILY_V6, netlink.FAMILY_V4} {
		list, err := dump.Consistent(func() ([]netlink.Route, error) { return s.nl.RouteListFiltered(family, &netlink.Route{}, 0) })
		if err != nil {
			return nil, fmt.Errorf("list routes: %w", err)
		}
		list = slices.DeleteFunc(list, func(r netlink.Route) bool {
			ones := 0
			if r.Dst != nil {
				ones, _ = r.Dst.Mask.Size()
			}
			return ones != 0 || r.LinkIndex == 0
		})
		slices.SortStableFunc(list, func(a, b netlink.Route) int { return cmp.Compare(a.Priority, b.Priority) })
		routes = append(routes, list...)
	}
	return routes, nil
}
