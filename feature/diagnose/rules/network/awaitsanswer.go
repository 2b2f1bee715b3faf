package network

import (
	"fmt"

	"starling.dev/starling/feature/diagnose/rules"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle/finding"
)

var awaitsAnswer = rules.Rule[Connections]{
	Kind: "Pod", Code: pod.AwaitsAnswer,
	Means: "A server has not answered a pod's data for 50 ms, or for 5 seconds. A subscriber waits too, so only `why` shows that.",
	Judge: func(c Connections) []finding.Finding {
		f := finding.Finding{Object: c.Pod, Layer: finding.Evidence}
		switch {
		case len(c.LongAwaited) > 0:
			f.Figures = map[string]string{"cause": "wait"}
			f.Sentence = fmt.Sprintf("it has sent data to %s, and has had no answer since", finding.List(c.LongAwaited))
		case len(c.Awaited) > 0:
			f.Figures = map[string]string{"briefly": "true"}
			f.Sentence = "it is waiting for an answer from " + finding.List(c.Awaited)
		default:
			return nil
		}
		return []finding.Finding{f}
	},
}
