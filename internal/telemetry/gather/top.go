package gather

import (
	"cmp"
	"slices"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/internal/spec/wire"
)

// CompleteTop adds the usage of this machine, self, to the answers of the asked machines, and sorts all. machine may be nil.
func CompleteTop(out *apiv1.TopResponse, asked []string, self string, here []*apiv1.ContainerUsage, machine *apiv1.MachineUsage) {
	out.Older = olderIn(out, asked)
	for _, u := range here {
		u.Machine = self
	}
	if machine != nil {
		machine.Machine = self
		out.Machines = append(out.Machines, machine)
	}
	slices.SortFunc(out.Machines, func(a, b *apiv1.MachineUsage) int { return cmp.Compare(a.GetMachine(), b.GetMachine()) })
	out.Containers = append(out.Containers, here...)
	slices.SortFunc(out.Containers, func(a, b *apiv1.ContainerUsage) int {
		return cmp.Or(wire.KeyOf(a.GetKey()).Compare(wire.KeyOf(b.GetKey())), cmp.Compare(a.GetContainer(), b.GetContainer()))
	})
}
