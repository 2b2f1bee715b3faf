package container

import (
	"fmt"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/diagnose/rules"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle/finding"
)

var cpuThrottled = rules.Rule[Snapshot]{
	Kind: "Pod", Code: pod.CPUThrottled,
	Means: "A container was throttled at its CPU limit for 25 % of the last minute. A cause of slowness.",
	Judge: func(c Snapshot) []finding.Finding {
		if c.Kernel.Throttled < 0.25 {
			return nil
		}
		return c.Report(finding.Finding{
			Layer: finding.Cause, Explains: finding.Slow,
			Figures:  map[string]string{"percent": fmt.Sprintf("%.0f", 100*c.Kernel.Throttled)},
			Sentence: "is throttled at its CPU limit of " + api.FormatCPU(c.CPU),
			Remedy:   c.Edit("If it is too slow, raise " + c.Field("resources.cpu") + " with %s."),
		})
	},
}
