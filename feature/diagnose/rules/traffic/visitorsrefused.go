package traffic

import (
	"starling.dev/starling/feature/diagnose/rules"
	"starling.dev/starling/feature/sites/traffic"
	"starling.dev/starling/kinds/site"
	"starling.dev/starling/lifecycle/finding"
)

var visitorsRefused = rules.Rule[Route]{
	Kind: "Site", Code: site.VisitorsRefused,
	Means: "The `allow` of a route has lately refused 5 requests, and the route has served none. Only `why` shows that.",
	Judge: func(r Route) (list []finding.Finding) {
		if r.served() > 0 {
			return nil
		}

		for _, o := range r.frequent(traffic.Forbidden) {
			f := r.evidence(o, "it refused %d requests for %s, because `allow` lacks their addresses, such as %s", o.Count, r.Path, o.Visitor)
			f.Figures["visitor"] = o.Visitor.String()
			f.Remedy = finding.Run("If they should get in, add their range with %s. A proxy belongs in `trustedProxies`.", r.edit())
			list = append(list, f)
		}
		return list
	},
}
