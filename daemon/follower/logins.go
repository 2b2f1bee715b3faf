package follower

import (
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/exemption"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/netstack/site"
)

// passingLogins returns the sites that pass their basic login on to their pods by an exemption.
func passingLogins(c lifecycle.Cluster, sites map[api.Key]site.Site) map[api.Key]bool {
	passing := map[api.Key]bool{}
	hasBasic := func(r site.Route) bool { return r.Options != nil && r.Options.Basic != nil }
	for key, s := range sites {
		if slices.ContainsFunc(s.Routes, hasBasic) && exemption.Covers(c, exemption.PassedLogin, exemption.Use{Object: key}) {
			passing[key] = true
		}
	}
	return passing
}
