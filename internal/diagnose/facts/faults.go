package facts

import (
	"context"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/internal/diagnose/finding"
	"starling.dev/starling/internal/diagnose/observe"
)

// Faults describes the problems of the container runtime and the disks. A text is empty if nothing is.
type Faults struct{ Runtime, Disk string }

// FaultCheck reports the faults of the container runtime and the disks. It only reads the monitor's last result, so it runs in
// every round.
func FaultCheck(latest func() Faults, changed <-chan struct{}, ownContainerd bool) observe.Check {
	run := func(context.Context) ([]*apiv1.Finding, error) {
		return faultFindings(latest(), ownContainerd), nil
	}
	return observe.Check{Name: "the runtime and the disks", Changed: changed, Run: run}
}

// faultFindings describes faults. ownContainerd says that the peer runs containerd itself.
func faultFindings(found Faults, ownContainerd bool) (out []*apiv1.Finding) {
	critical := finding.Critical.String()
	if found.Runtime != "" {
		restart := "systemctl restart containerd"
		if ownContainerd {
			restart = "systemctl restart starling"
		}
		out = append(out, &apiv1.Finding{
			What: "container runtime", Code: api.RuntimeUnavailable, Severity: critical, Rule: found.Runtime,
			Remedy: "run `" + restart + "`, which leaves the containers running", Command: restart,
		})
	}
	if found.Disk != "" {
		out = append(out, &apiv1.Finding{
			What: "disk", Code: api.DiskFull, Severity: critical, Rule: found.Disk, Remedy: "free some space",
			Figures: map[string]string{finding.FigureExplains: finding.ExplainsSpace},
		})
	}
	return out
}
