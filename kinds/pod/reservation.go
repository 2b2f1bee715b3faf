package pod

import (
	"cmp"

	"starling.dev/starling/api"
	"starling.dev/starling/lifecycle"
)

var reservationFields = []api.Field{
	{Path: "spec.containers.*.resources.reserve.cpu", Type: api.TypeCPU, Computed: "resources.cpu",
		Doc: "The cores that are reserved for the container. They are also its weight on a busy machine. None, or less than 50m, weighs " +
			"as much as 50m."},
	{Path: "spec.containers.*.resources.reserve.memory", Type: api.TypeBytes, Computed: "resources.memory",
		Doc: "The memory that is reserved for the container. " +
			"When the machine runs out of memory, the kernel prefers to kill it over one that has reserved its whole limit. " +
			"If the pods stall before that, the peer kills the container that is furthest above its reservation."},
}

var reservationGroups = []api.Group{
	{Path: "spec.containers.*.resources.reserve",
		Doc: "Reservations below the limits, so that more pods fit on a machine. A namespace's quota still counts the limits. A " +
			"reservation needs a limit."},
}

// reservationRules checks the resources at a path.
func reservationRules(f api.Fields, at string, add api.Report) {
	check := func(name string, read func(string) int64, format func(int64) string) {
		reserved, limit := at+".reserve."+name, at+"."+name
		switch {
		case !f.Has(reserved):
		case !f.Has(limit):
			add(reserved, "a reservation needs a limit; add resources.%s", name)
		case read(reserved) > read(limit):
			add(reserved, "%s is more than the limit of %s; lower it, or raise resources.%s", format(read(reserved)), format(read(limit)), name)
		}
	}
	check("cpu", f.CPU, api.FormatCPU)
	check("memory", f.Bytes, api.FormatBytes)
	CheckResources(f, at+".reserve", add)
}

// Reservation returns the resources that a pod reserves on its machine: the sum over its
// containers.
func Reservation(f api.Fields) (sum lifecycle.Reservation) {
	for _, container := range containersOf(f).All() {
		limit := container.Resources()
		reserve := limit.Reserve()
		sum.CPU += cmp.Or(reserve.CPU(), limit.CPU())
		sum.Memory += cmp.Or(reserve.Memory(), limit.Memory())
	}
	for _, p := range HostPorts(f) {
		if sum.Ports == nil {
			sum.Ports = map[uint16]int{}
		}
		sum.Ports[p.Host]++
	}
	return sum
}
