package facts

import (
	"context"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/diagnose/observe"
	"starling.dev/starling/lifecycle/finding"
)

// Faults describes the problems of the container runtime and the disks. A text is empty if nothing is.
type Faults struct{ Runtime, Disk string }

// FaultCheck reports the faults of the container runtime and the disks. It only reads the monitor's last result, so it runs in
// every round.
func FaultCheck(latest func() Faults, changed <-chan struct{}, ownContainerd bool) observe.Check {
	run := func(context.Context) ([]finding.Finding, error) {
		return faultFindings(latest(), ownContainerd), nil
	}
	check := observe.NewCheck("the runtime and the disks", 0, run)
	check.Changed = changed
	return check
}

// faultFindings describes faults. ownContainerd says that the peer runs containerd itself.
func faultFindings(found Faults, ownContainerd bool) (out []finding.Finding) {
	if found.Runtime != "" {
		restart := "systemctl restart containerd"
		if ownContainerd {
			restart = "systemctl restart starling"
		}
		out = append(out, finding.Finding{
			Topic: "container runtime", Code: api.RuntimeUnavailable, Severity: finding.Critical, Sentence: found.Runtime,
			Remedy: finding.Run("Run %s, which leaves the containers running. If containerd was removed, install it again.", restart),
		})
	}
	if found.Disk != "" {
		out = append(out, finding.Finding{
			Topic: "disk", Code: api.DiskFull, Severity: finding.Critical, Sentence: found.Disk, Remedy: finding.Advise("Free some space."),
			Explains: finding.Failing,
		})
	}
	return out
}
