package container

import (
	"fmt"
	"time"

	"starling.dev/starling/feature/diagnose/rules"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle/finding"
)

var leaseLapsed = rules.Rule[Snapshot]{
	Kind: "Pod", Code: pod.LeaseLapsed,
	Means: "In the last 24 hours, a pod was frozen because its lease had run out. Only `why` shows that, with the count on its machine.",
	Judge: func(c Snapshot) []finding.Finding {
		f := c.Freezes
		if f.Count == 0 || f.Age >= 24*time.Hour {
			return nil
		}

		times := "once,"
		if f.Count > 1 {
			times = fmt.Sprintf("%d times, last", f.Count)
		}
		ago, lasted := f.Age.Round(time.Second), f.Lasted.Round(10*time.Millisecond)
		return []finding.Finding{{
			Object: c.Pod, Layer: finding.Evidence, Figures: map[string]string{"freezes": fmt.Sprint(f.Count)},
			Sentence: fmt.Sprintf("it was frozen %s %s ago for %s, since its machine could not renew its lease in time", times, ago, lasted),
			Remedy: finding.Run("Check the machine's load and its connection to the voters with %s. "+
				"If the pod or its volume has a grace below 9s, raise that for a longer lease.", "peer doctor"),
		}}
	},
}
