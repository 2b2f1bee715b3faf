package traffic

import (
	"starling.dev/starling/api"
	"starling.dev/starling/feature/diagnose/rules"
	"starling.dev/starling/feature/sites/traffic"
	"starling.dev/starling/kinds/site"
	"starling.dev/starling/lifecycle/finding"
)

var requestsTooSlow = rules.Rule[Route]{
	Kind: "Site", Code: site.RequestsTooSlow,
	Means: "A route has lately ended one request 5 times at its `timeout`. Only `why` shows that.",
	Judge: func(r Route) (list []finding.Finding) {
		for _, o := range r.frequent(traffic.Timeout) {
			f := r.evidence(o, "it ended %q %d times with 504, at its `timeout` of %s", o.Request, o.Count, api.FormatDuration(r.Timeout))
			f.Figures["cause"] = string(o.Result)
			f.Remedy = finding.Run("If that request may take longer, raise `timeout` with %s.", r.edit())
			list = append(list, f)
		}
		return list
	},
}
