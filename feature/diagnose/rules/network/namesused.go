package network

import (
	"maps"
	"slices"
	"strings"
	"time"

	"starling.dev/starling/feature/diagnose/rules"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle/finding"
)

var namesUsed = rules.Rule[Lookups]{
	Kind: "Pod", Code: pod.NamesUsed,
	Judge: func(l Lookups) []finding.Finding {
		const recent = 2 * time.Minute
		if len(l.Servers) == 0 {
			return nil
		}

		f := finding.Finding{Object: l.Pod, Layer: finding.Fact}
		f.Names = slices.Sorted(maps.Keys(l.Servers))
		f.RecentNames = slices.DeleteFunc(slices.Clone(f.Names), func(name string) bool { return l.Servers[name] >= recent })
		f.Sentence = "it has looked up " + strings.Join(f.Names, ", ")
		return []finding.Finding{f}
	},
}
