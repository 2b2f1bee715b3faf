package checks

import (
	"fmt"
	"net/netip"
	"slices"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/internal/diagnose/finding"
	"starling.dev/starling/internal/diagnose/observe"
	"starling.dev/starling/kinds/pool"
	"starling.dev/starling/netstack/service"
)

// Pools is a machine's view of the addresses from pools that it should answer for.
type Pools struct {
	Self string
	// InUse describes the other user of each address that has one.
	InUse map[netip.Addr]string
	// OffLink lists the addresses in no subnet of the machine, and Subnets the subnets of its uplink.
	OffLink []netip.Addr
	Subnets []netip.Prefix
}

// Check reports the addresses that clients may not reach, for their services and their pools.
func (c Pools) Check(services []service.Service) (found []*apiv1.Finding) {
	told := map[[2]string]bool{} // by pool and code; a pool names only its first address
	for _, s := range services {
		for _, a := range s.External {
			f, ok := c.explain(a, api.Key{Kind: "Pool", Name: s.Pool})
			if !ok {
				continue
			}

			if id := [2]string{s.Pool, f.Code}; !told[id] {
				told[id] = true
				found = append(found, observe.ForDoctor(f))
			}
			f.Object = s.Key
			found = append(found, observe.ForDoctor(f))
		}
	}
	return found
}

func (c Pools) explain(a netip.Addr, of api.Key) (f finding.Finding, ok bool) {
	f = finding.Finding{Object: of, Figures: map[string]string{"address": a.String()}}
	switch {
	case c.InUse[a] != "":
		f.Code, f.Severity = pool.AddressInUse, finding.Warning
		f.Sentence = fmt.Sprintf("%s does not answer for its address %s, because %s uses it", c.Self, a, c.InUse[a])
		f.Remedy = finding.Run("Take the address out of the pool with %s, or give that computer another one.", "peer edit "+of.String())

	case slices.Contains(c.OffLink, a):
		f.Code, f.Severity = pool.AddressOffLink, finding.Notice
		f.Sentence = fmt.Sprintf("clients reach its address %s only by a route: it is in no subnet of %s, which answers for it", a, c.Self)
		if i := slices.IndexFunc(c.Subnets, func(p netip.Prefix) bool { return p.Addr().Is4() == a.Is4() }); i >= 0 {
			f.Sentence += fmt.Sprintf(" (its LAN is %s)", c.Subnets[i])
		}
		f.Remedy = finding.Run("Unless a router sends the address to the machines, correct spec.prefixes with %s.", "peer edit "+of.String())
	}
	return f, f.Code != ""
}
