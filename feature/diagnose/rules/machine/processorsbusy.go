package machine

import (
	"fmt"

	"starling.dev/starling/feature/diagnose/rules"
	"starling.dev/starling/kinds/machine"
	"starling.dev/starling/lifecycle/finding"
)

var processorsBusy = rules.Rule[Load]{
	Kind: "Machine", Code: machine.ProcessorsBusy,
	Means: "Nine tenths of the machine's processors work. Only `why` shows that, and names a workload that takes a third of them.",
	Judge: func(l Load) []finding.Finding {
		cores := float64(l.Cores)
		if l.Cores == 0 || l.Used < 0.9*cores {
			return nil
		}

		f := finding.Finding{Topic: "load", Layer: finding.Evidence, Sentence: "its processors are all busy: "}
		switch {
		case l.ByBusiest >= cores/3:
			f.Sentence += fmt.Sprintf("%s takes the largest share", l.Busiest) // no figure, since readers of all namespaces see this
		case l.ByPods >= l.Used/2:
			f.Sentence += fmt.Sprintf("its pods take %.1f of its %d cores", min(l.ByPods, cores), l.Cores)
		default:
			f.Sentence += fmt.Sprintf("programs outside of its pods take %.1f of its %d cores", min(l.Used-l.ByPods, cores), l.Cores)
		}
		return []finding.Finding{f}
	},
}
