package container

import (
	"fmt"

	"starling.dev/starling/feature/diagnose/rules"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle/finding"
)

var valueSuspect = rules.Rule[Snapshot]{
	Kind: "Pod", Code: pod.ValueSuspect,
	Means: "A variable from a config or secret is empty, or is one line that ends in a newline. Only `why` shows that, for 3 at " +
		"most.",
	Judge: func(c Snapshot) (list []finding.Finding) {
		for _, v := range c.Values {
			f := finding.Finding{
				Layer: finding.Evidence, Figures: map[string]string{"variable": v.Variable},
				Sentence: fmt.Sprintf("gets the variable %s from %s, and it ", v.Variable, finding.List(v.Sources)),
			}
			switch {
			case v.Lines == 0:
				f.Sentence += "is empty"
			case v.Lines == 1 && v.FinalBreak:
				f.Sentence += "ends in a newline"
			default:
				continue
			}
			list = append(list, c.Report(f)...)
		}
		return list[:min(len(list), 3)]
	},
}
