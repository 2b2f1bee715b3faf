package container

import (
	"fmt"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/diagnose/rules"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle/finding"
)

var oomKilled = rules.Rule[Snapshot]{
	Kind: "Pod", Code: pod.ProcessOOMKilled,
	Means: "The kernel killed a process of a running container for lack of memory. The warning ends 5 minutes later.",
	Judge: func(c Snapshot) []finding.Finding {
		if !c.Kernel.Kills.recent() {
			return nil
		}

		f := finding.Finding{
			Severity: finding.Warning, Explains: finding.Failing | finding.Refused, Effect: c.Pod.String() + " loses processes",
			Figures: map[string]string{"kills": fmt.Sprint(c.Kernel.Kills.Count)},
		}
		switch {
		case c.Memory == 0:
			f.Sentence = "had a process killed when the memory for pods ran out; it has no memory limit"
			f.Remedy = c.Edit("Set " + c.Field("resources.memory") + " with %s, which reserves that much for it.")
		case !c.Kernel.AtMemoryLimit:
			f.Sentence = "had a process killed when the machine's memory ran out; it was below its limit of " + api.FormatBytes(c.Memory)
			f.Remedy = finding.Advise("Give the other pods of the machine a resources.memory, or move some of them.")
		default:
			f.Sentence = "had a process killed at its memory limit of " + api.FormatBytes(c.Memory)
			f.Remedy = c.Edit("Raise " + c.Field("resources.memory") + " with %s, or make the program use less.")
		}
		return c.Report(f)
	},
}
