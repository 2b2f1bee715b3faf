package machine

import (
	"starling.dev/starling/feature/diagnose/rules"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle/finding"
)

var cpuBound = rules.Rule[Load]{
	Kind: "Pod", Code: pod.CPUBound,
	Means: "A pod of a machine's busiest workload takes two thirds of a core or more. Only `why` shows that.",
	Judge: func(l Load) []finding.Finding {
		if l.ByOnePod < 2.0/3 {
			return nil
		}
		return []finding.Finding{{Object: l.Busiest, Layer: finding.Evidence, Sentence: "it keeps a processor busy"}}
	},
}
