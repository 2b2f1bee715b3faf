package network

import (
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/sites"
	"starling.dev/starling/kinds/exemption"
	"starling.dev/starling/lifecycle"
)

// passingLogins returns the sites that pass their basic login on to their pods by an exemption.
func passingLogins(c lifecycle.Cluster, served map[api.Key]sites.Site) map[api.Key]bool {
	passing := map[api.Key]bool{}
	hasBasic := func(r sites.Route) bool { return r.Options != nil && r.Options.Basic != nil }
	for key, s := range served {
		if slices.ContainsFunc(s.Routes, hasBasic) && exemption.Covers(c, exemption.PassedLogin, exemption.Use{Object: key}) {
			passing[key] = true
		}
	}
	return passing
}
