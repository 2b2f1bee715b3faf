package traffic

import (
	"starling.dev/starling/feature/diagnose/rules"
	"starling.dev/starling/feature/sites/traffic"
	"starling.dev/starling/kinds/site"
	"starling.dev/starling/lifecycle/finding"
)

var requestOftenSlow = rules.Rule[Route]{
	Kind: "Site", Code: site.RequestOftenSlow,
	Means: "5 recent requests with the same method and path have each taken a second or more. Only `why` shows that.",
	Judge: func(r Route) (list []finding.Finding) {
		for _, o := range r.frequent(traffic.Slow) {
			list = append(list, r.evidence(o, "%q took a second or more %d times", o.Request, o.Count))
		}
		return list
	},
}
