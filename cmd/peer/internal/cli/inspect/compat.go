package inspect

import (
	"fmt"
	"strings"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client/text"
	"starling.dev/starling/cmd/peer/internal/command"
	"starling.dev/starling/kinds"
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

// appsAmong improvises the summaries that an older peer doesn't send. They have the phase as their state, and no URLs or pods.
func appsAmong(objects []*apiv1.ObjectState) (apps []*apiv1.Summary) {
	for _, state := range objects {
		o := state.GetObject()
		if !command.IsApp(o) {
			continue
		}

		spec, status := api.Fields(o.GetFields()), api.Fields(o.GetStatus())
		app := &apiv1.Summary{
			Object:   &apiv1.Object{Key: o.GetKey(), Rev: o.GetRev(), Verdict: o.GetVerdict(), Phase: o.GetPhase()},
			Severity: state.GetSeverity(), State: text.ObservedPhase(state),
			Ready: uint32(status.Int("status.ready")), Wanted: uint32(status.Int("status.replicas")),
		}
		if o.GetVerdict() != "converged" {
			app.State = o.GetVerdict()
		}
		if kinds.Catalog().Table(o.GetKey().GetKind()).HasContainers {
			app.Wanted = 1
		}
		if status.Bool("status.ready") {
			app.Ready = 1
		}
		for _, name := range spec.Keys("spec.containers") {
			app.Images = append(app.Images, spec.String(api.Join("spec", "containers", name, "image")))
		}
		apps = append(apps, app)
	}
	return apps
}

// isImprovised reports whether a summary comes from [appsAmong]. Those of a peer have fields or pods.
func isImprovised(app *apiv1.Summary) bool {
	return len(app.GetObject().GetFields()) == 0 && len(app.GetPods()) == 0
}
