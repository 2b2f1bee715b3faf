package network

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"starling.dev/starling/feature/diagnose/rules"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle/finding"
)

var connectionsHeld = rules.Rule[Connections]{
	Kind: "Pod", Code: pod.ConnectionsHeld,
	Means: "The clients of a server with 20 or more open connections. Only `why` shows that.",
	Judge: func(c Connections) []finding.Finding {
		const many = 20
		var shares []string
		sum := 0
		largerFirst := func(a, b string) int { return cmp.Or(c.Clients[b]-c.Clients[a], strings.Compare(a, b)) }
		for _, name := range slices.SortedFunc(maps.Keys(c.Clients), largerFirst) {
			sum += c.Clients[name]
			shares = append(shares, fmt.Sprintf("%d from %s", c.Clients[name], name))
		}
		if sum < many {
			return nil
		}
		return []finding.Finding{{Object: c.Pod, Layer: finding.Evidence, Sentence: "its open connections are " + finding.List(shares)}}
	},
}
