package network

import (
	"fmt"
	"strconv"

	"starling.dev/starling/feature/diagnose/rules"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle/finding"
)

var nameLacksIPv4 = rules.Rule[Lookups]{
	Kind: "Pod", Code: pod.NameLacksIPv4,
	Means: "The pod has asked 4 times only for the IPv4 address of a name of the cluster that has only IPv6. Unless that explains a " +
		"failure, only `why` shows it.",
	Judge: func(l Lookups) (list []finding.Finding) {
		for _, n := range l.IPv6Only[:min(len(l.IPv6Only), namesPerPod)] {
			remedy := "Let the program use IPv6, or set spec.network.alias to true with %s, and give the server an alias too."
			if n.Relayable {
				remedy = "If the program can't use IPv6, set spec.network.ipv4Names to true with %s."
			}
			list = append(list, finding.Finding{
				Object: l.Pod, Layer: finding.Cause, Explains: finding.Failing,
				Figures:  map[string]string{"name": n.Name, "lookups": strconv.Itoa(n.Lookups)},
				Sentence: fmt.Sprintf("it keeps asking only for the IPv4 address of %s, which exists but has only IPv6", n.Name),
				Remedy:   finding.Run(remedy, "peer edit "+l.Owner),
			})
		}
		return list
	},
}
