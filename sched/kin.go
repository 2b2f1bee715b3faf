package sched

import (
	"cmp"
	"slices"
	"strings"
)

// Kin describes the pods that are like the one to place, and are probably members of the same cluster of some program.
// They should not fail together. The zero value says that there are none.
type Kin struct {
	// Seed is the same for all of them.
	Seed string
	// Total is how many there are once all exist, and Rank the pod's position among them.
	Total, Rank int
}

// amongKin returns those of the fitting machines that spread the pod's kin best. Siblings count before other kin.
//
// Peers often place kin at the same moment, and see only some of the others or none. So while some are missing, each pod
// takes the machine at its rank in an order that all share, unless that machine has its share already.
func amongKin(kin Kin, all []Machine, fitting []*Machine) []*Machine {
	if kin.Total == 0 {
		return fitting
	}
	fitting = fewest(fitting, func(m *Machine) int { return m.Siblings })
	best := fewest(fitting, func(m *Machine) int { return m.Kin })

	var ring []string
	placed := 0
	for _, m := range all {
		if m.Standing == "ready" {
			ring, placed = append(ring, m.Name), placed+m.Kin
		}
	}
	if placed >= kin.Total-1 {
		return best
	}

	slices.SortFunc(ring, func(a, b string) int {
		return cmp.Or(cmp.Compare(Score(kin.Seed, a), Score(kin.Seed, b)), strings.Compare(a, b))
	})
	others := max(best[0].Kin, (kin.Total-1)/len(ring)) // that may share a machine with the pod
	for i := range ring {
		name := ring[(kin.Rank+i)%len(ring)]
		if at := slices.IndexFunc(fitting, func(m *Machine) bool { return m.Name == name && m.Kin <= others }); at >= 0 {
			return fitting[at : at+1]
		}
	}
	return best
}

// fewest returns the machines with the lowest count.
func fewest(machines []*Machine, count func(*Machine) int) []*Machine {
	least := count(slices.MinFunc(machines, func(a, b *Machine) int { return cmp.Compare(count(a), count(b)) }))
	return slices.DeleteFunc(slices.Clone(machines), func(m *Machine) bool { return count(m) > least })
}
