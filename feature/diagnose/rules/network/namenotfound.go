package network

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"starling.dev/starling/feature/diagnose/rules"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle/finding"
)

var nameNotFound = rules.Rule[Lookups]{
	Kind: "Pod", Code: pod.NameNotFound,
	Means: "The pod has looked up a name that the cluster does not have: 4 times with no pause of 2 minutes, or once if the pod has " +
		"failed. That explains a failure if a similar name exists, or if the pod has found no other name since. Otherwise only " +
		"`why` shows it.",
	Judge: func(l Lookups) (list []finding.Finding) {
		for _, m := range l.Missing {
			label, _, _ := strings.Cut(m.Name, ".")
			if label == l.Pod.Name || slices.Contains(optionalNames, label) {
				continue
			}

			f := finding.Finding{
				Object: l.Pod, Layer: finding.Evidence, Sentence: fmt.Sprintf("it looks up %s, which does not exist", m.Name),
				Figures: map[string]string{"name": m.Name, "nearest": m.Nearest, "lookups": strconv.Itoa(m.Lookups)},
			}
			switch {
			case m.Namespaces != "":
				f.Sentence += fmt.Sprintf("; the namespaces %s have that name, as NAME.NAMESPACE", finding.List(strings.Fields(m.Namespaces)))
			case m.Nearest != "":
				f.Sentence += fmt.Sprintf("; did you mean %s?", m.Nearest)
			}
			if m.Nearest != "" || m.Final {
				f.Layer, f.Explains = finding.Cause, finding.Failing
				f.Remedy = finding.Advise("Correct the name in the pod's settings, or create a service with that name.")
			}
			list = append(list, f)
		}

		slices.SortStableFunc(list, func(a, b finding.Finding) int { return cmp.Compare(a.Layer, b.Layer) })
		return list[:min(len(list), namesPerPod)]
	},
}

// namesPerPod limits the findings of one pod, so that it can't displace the other findings of its machine.
const namesPerPod = 3

// optionalNames are those that libraries try in order to learn where they run.
var optionalNames = []string{"instance-data", "kubernetes", "localhost", "metadata", "wpad"}
