package gather

import (
	"slices"

	apiv1 "starling.dev/starling/api/v1"
)

// olderIn returns those of the asked machines that have answered without their own usage.
func olderIn(answer *apiv1.TopResponse, asked []string) []string {
	return slices.DeleteFunc(asked, func(name string) bool {
		return slices.Contains(answer.GetView().GetUnreachable(), name) ||
			slices.ContainsFunc(answer.GetMachines(), func(m *apiv1.MachineUsage) bool { return m.GetMachine() == name })
	})
}
