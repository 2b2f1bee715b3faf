package container

import (
	"fmt"

	"starling.dev/starling/feature/diagnose/rules"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle/finding"
)

var addressStale = rules.Rule[Snapshot]{
	Kind: "Pod", Code: pod.AddressStale,
	Means: "A variable or an argument has an address of the cluster that no pod or service has. A cause of failures and slowness.",
	Judge: func(c Snapshot) []finding.Finding {
		n := c.Network
		if n.Vacant == "" {
			return nil
		}
		return c.Report(finding.Finding{
			Layer: finding.Cause, Explains: finding.Failing | finding.Slow, Figures: map[string]string{"address": n.Vacant},
			Sentence: fmt.Sprintf("has an outdated cluster address in its %s; no pod or service has %s", n.VacantIn, n.Vacant),
			Remedy:   c.Edit("A new pod gets a new address. Put the name of its deployment or service there with %s."),
		})
	},
}
