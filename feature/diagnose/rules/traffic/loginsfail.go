package traffic

import (
	"starling.dev/starling/feature/diagnose/rules"
	"starling.dev/starling/feature/sites/traffic"
	"starling.dev/starling/kinds/site"
	"starling.dev/starling/lifecycle/finding"
)

var loginsFail = rules.Rule[Route]{
	Kind: "Site", Code: site.LoginsFail,
	Means: "The authentication of a route has lately refused 5 requests, and the route has served none. Only `why` shows that.",
	Judge: func(r Route) (list []finding.Finding) {
		if r.served() > 0 {
			return nil
		}

		for _, o := range r.frequent(traffic.Denied) {
			list = append(list, r.evidence(o, "its authentication answered %d requests for %s with status %d", o.Count, r.Path, o.Status))
		}
		return list
	},
}
