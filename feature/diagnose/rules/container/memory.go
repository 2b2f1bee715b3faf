package container

import (
	"fmt"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/diagnose/rules"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle/finding"
)

var thrashing = rules.Rule[Snapshot]{
	Kind: "Pod", Code: pod.MemoryThrashing,
	Means: "A container can't free 85 % of its memory limit, and reads 500 evicted pages a second again. A cause of slowness.",
	Judge: func(c Snapshot) []finding.Finding {
		tight := c.Memory > 0 && c.Kernel.Unreclaimable >= c.Memory/100*85
		if !tight || c.Kernel.Refaults < 500 {
			return nil
		}
		return c.Report(finding.Finding{
			Layer: finding.Cause, Explains: finding.Slow,
			Sentence: fmt.Sprintf("thrashes near its memory limit of %s; it keeps reading its files from disk again", api.FormatBytes(c.Memory)),
			Remedy:   c.Edit("Raise " + c.Field("resources.memory") + " with %s, or make the program use less."),
		})
	},
}
