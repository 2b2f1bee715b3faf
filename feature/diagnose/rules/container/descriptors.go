package container

import (
	"fmt"

	"starling.dev/starling/feature/diagnose/rules"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle/finding"
)

var outOfDescriptors = rules.Rule[Snapshot]{
	Kind: "Pod", Code: pod.OpenFilesExhausted,
	Means: "A process has 95 % of the open files that its limit permits. A cause of failures and slowness.",
	Judge: func(c Snapshot) []finding.Finding {
		files := c.Kernel.OpenFiles
		if !files.Exhausted() {
			return nil
		}
		return c.Report(finding.Finding{
			Layer: finding.Cause, Explains: finding.Failing | finding.Slow,
			Figures:  map[string]string{"open": fmt.Sprint(files.Total - files.Free), "limit": fmt.Sprint(files.Total)},
			Sentence: fmt.Sprintf("has a process at or near its limit of %d open files", files.Total),
			Remedy:   c.Edit("Raise " + c.Field("ulimits.nofile") + " with %s, unless the program leaks files or connections."),
		})
	},
}
