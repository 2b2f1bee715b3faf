package network

import (
	"fmt"
	"net/netip"
	"slices"

	"starling.dev/starling/feature/diagnose/rules"
	"starling.dev/starling/kinds/pool"
	"starling.dev/starling/lifecycle/finding"
)

var addressOffLink = rules.Rule[PoolAddress]{
	Kind: "Pool", Code: pool.AddressOffLink,
	Means: "An address from the pool is in no subnet of the machine that answers for it, so it needs a route.",
	Judge: func(a PoolAddress) []finding.Finding {
		if !a.OffLink || a.UsedBy != "" {
			return nil
		}

		f := finding.Finding{Object: a.Object, Figures: map[string]string{"address": a.Address.String()}}
		f.Sentence = fmt.Sprintf("clients reach its address %s only by a route; it is in no subnet of %s, which answers for it",
			a.Address, a.Machine)
		if i := slices.IndexFunc(a.Subnets, func(p netip.Prefix) bool { return p.Addr().Is4() == a.Address.Is4() }); i >= 0 {
			f.Sentence += fmt.Sprintf(" (its LAN is %s)", a.Subnets[i])
		}
		f.Remedy = finding.Run("Unless a router sends the address to the machines, correct spec.prefixes with %s.", "peer edit "+a.Pool.String())
		return []finding.Finding{f}
	},
}
