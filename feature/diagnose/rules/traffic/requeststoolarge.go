package traffic

import (
	"starling.dev/starling/api"
	"starling.dev/starling/feature/diagnose/rules"
	"starling.dev/starling/feature/sites/traffic"
	"starling.dev/starling/kinds/site"
	"starling.dev/starling/lifecycle/finding"
)

var requestsTooLarge = rules.Rule[Route]{
	Kind: "Site", Code: site.RequestsTooLarge,
	Means: "A route has lately refused 5 requests, because their bodies exceed its `maxBody`. Only `why` shows that.",
	Judge: func(r Route) (list []finding.Finding) {
		for _, o := range r.frequent(traffic.TooLarge) {
			f := r.evidence(o, "it refused %d requests for %s with 413, at its `maxBody` of %s", o.Count, r.Path, api.FormatBytes(o.Limit))
			f.Remedy = finding.Run("If they should pass, raise `maxBody` with %s.", r.edit())
			list = append(list, f)
		}
		return list
	},
}
