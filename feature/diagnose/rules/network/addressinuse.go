package network

import (
	"fmt"

	"starling.dev/starling/feature/diagnose/rules"
	"starling.dev/starling/kinds/pool"
	"starling.dev/starling/lifecycle/finding"
)

var addressInUse = rules.Rule[PoolAddress]{
	Kind: "Pool", Code: pool.AddressInUse,
	Means: "Another computer on the LAN uses an address that a service has from the pool.",
	Judge: func(a PoolAddress) []finding.Finding {
		if a.UsedBy == "" {
			return nil
		}
		return []finding.Finding{{
			Object: a.Object, Severity: finding.Warning, Figures: map[string]string{"address": a.Address.String()},
			Sentence: fmt.Sprintf("%s does not answer for its address %s, because %s uses it", a.Machine, a.Address, a.UsedBy),
			Remedy:   finding.Run("Take the address out of the pool with %s, or give that computer another one.", "peer edit "+a.Pool.String()),
		}}
	},
}
