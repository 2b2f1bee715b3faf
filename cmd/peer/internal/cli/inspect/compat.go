package inspect

import (
	"fmt"
	"strings"

	apiv1 "starling.dev/starling/api/v1"
)

// withoutRates returns the machines whose containers have no figures for network and disk. An older peer lists no machines, and can't
// tell which of the others measure them.
func withoutRates(got *apiv1.TopResponse) (machines []string) {
	if len(got.GetMachines()) > 0 {
		return got.GetOlder()
	}
	for _, u := range got.GetContainers() {
		machines = append(machines, u.GetMachine())
	}
	return machines
}

// olderNote returns a line about the figures that older releases leave out, or "".
func olderNote(got *apiv1.TopResponse) string {
	older := got.GetOlder()
	if len(got.GetMachines()) == 0 {
		older = []string{got.GetView().GetMachine()}
	}
	if len(older) == 0 {
		return ""
	}
	return fmt.Sprintf("the older release on %s measures neither machines nor the network and disk of pods; run `peer upgrade`\n",
		strings.Join(older, ", "))
}
