package container

import (
	"fmt"

	"starling.dev/starling/feature/diagnose/rules"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle/finding"
)

var forksFail = rules.Rule[Snapshot]{
	Kind: "Pod", Code: pod.ForksFail,
	Means: "A container could not start a process or thread in the last 5 minutes, or is still at that limit. A cause of failures.",
	Judge: func(c Snapshot) []finding.Finding {
		k := c.Kernel
		stillAtLimit := k.FailedForks.Count > 0 && k.MaxProcesses > 0 && k.Processes >= k.MaxProcesses
		if !k.FailedForks.recent() && !stillAtLimit {
			return nil
		}
		return c.Report(finding.Finding{
			Layer: finding.Cause, Explains: finding.Failing | finding.Slow,
			Figures:  map[string]string{"failures": fmt.Sprint(k.FailedForks.Count), "processes": fmt.Sprint(k.Processes)},
			Sentence: fmt.Sprintf("could not start a process or thread at its limit of %d", k.MaxProcesses),
			Remedy:   c.Edit("Raise " + c.Field("resources.processes") + " with %s, unless the program leaks processes."),
		})
	},
}
