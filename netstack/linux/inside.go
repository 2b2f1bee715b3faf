package linux

import (
	"errors"
	"slices"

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
	return errors.Join(inside.syncNeighbours(), inside.updateMTUs())
}

// wasApplied reports whether the pod's end has been set up for the addresses in its plan, and still has them. The machine's end is
// set up last, so its routes tell. If somebody has removed them, its neighbour entries tell.
func wasApplied(inside, outside ends) (bool, error) {
	if inside.fresh {
		return false, nil
	}

	_, names, _ := inside.indexes()
	addresses, err1 := inside.space.addresses(inside.link, names)
	index, names, _ := outside.indexes()
	routes, err2 := outside.space.ourRoutes(index, names)
	neighbours, err3 := outside.space.neighbours(index, outside.link.Attrs().Name)

	lacks := func(want netstack.Address) bool {
		return !slices.ContainsFunc(addresses, func(a netstack.Address) bool { return a.Prefix.Addr() == want.Prefix.Addr() })
	}
	same := sameElements(routes, outside.plan.Routes) || sameElements(neighbours, outside.plan.Neighbours)
	return same && !slices.ContainsFunc(inside.plan.Addresses, lacks), errors.Join(err1, err2, err3)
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
