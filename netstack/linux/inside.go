package linux

import (
	"errors"
	"slices"

	"github.com/vishvananda/netlink"

	"starling.dev/starling/netstack"
)

// applyInside makes the pod's end of its link match the plan. Once that was done, the routes and further addresses there belong
// to the containers: a VPN client replaces the default route, and a repair would send its traffic past the tunnel.
func applyInside(inside, outside ends) error {
	done, err := wasApplied(inside, outside)
	switch {
	case err != nil:
		return err
	case !done:
		return inside.apply()
	}

	if err := inside.applyLinks(); err != nil {
		return err
	}
	return errors.Join(inside.restoreAddresses(), inside.syncNeighbours(), inside.updateMTUs())
}

// wasApplied reports whether the pod's end has been set up for the addresses in its plan. The machine's end is
// set up last, so its routes tell. If somebody has removed them, its neighbour entries tell.
func wasApplied(inside, outside ends) (bool, error) {
	if inside.fresh {
		return false, nil
	}

	index, names, _ := outside.indexes()
	routes, err1 := outside.space.ourRoutes(index, names)
	neighbours, err2 := outside.space.neighbours(index, outside.link.Attrs().Name)
	return sameElements(routes, outside.plan.Routes) || sameElements(neighbours, outside.plan.Neighbours), errors.Join(err1, err2)
}

// restoreAddresses adds the plan's missing addresses. Routes go with an address, so it then adds those of the plan to destinations
// that have none left. It replaces no route.
func (e ends) restoreAddresses() error {
	_, names, byName := e.indexes()
	addresses, err := e.space.addresses(e.link, names)
	if err != nil {
		return err
	}
	missing := slices.DeleteFunc(slices.Clone(e.plan.Addresses), func(want netstack.Address) bool {
		return slices.ContainsFunc(addresses, func(a netstack.Address) bool { return a.Prefix.Addr() == want.Prefix.Addr() })
	})
	if len(missing) == 0 {
		return nil
	}
	if err := e.space.syncAddresses(nil, missing, nil, byName); err != nil {
		return err
	}

	routes, err := e.space.listRoutes(&netlink.Route{}, 0, names)
	if err != nil {
		return err
	}
	unrouted := slices.DeleteFunc(slices.Clone(e.plan.Routes), func(want netstack.Route) bool {
		return slices.ContainsFunc(routes, func(r netstack.Route) bool { return r.Prefix == want.Prefix })
	})
	return e.space.syncRoutes(nil, unrouted, byName)
}

func sameElements[T comparable](a, b []T) bool {
	return len(a) == len(b) && !slices.ContainsFunc(a, func(x T) bool { return !slices.Contains(b, x) })
}

// updateMTUs gives those of our routes that are still there the MTU of the plan. It adds and removes none.
func (e ends) updateMTUs() error {
	index, names, byName := e.indexes()
	have, err := e.space.ourRoutes(index, names)
	if err != nil {
		return err
	}

	want := slices.Clone(have)
	for i, r := range want {
		if j := slices.IndexFunc(e.plan.Routes, func(planned netstack.Route) bool { return planned.Prefix == r.Prefix }); j >= 0 {
			want[i].MTU = e.plan.Routes[j].MTU
		}
	}
	return e.space.syncRoutes(have, want, byName)
}
