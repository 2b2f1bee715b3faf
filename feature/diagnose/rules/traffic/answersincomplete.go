package traffic

import (
	"starling.dev/starling/feature/diagnose/rules"
	"starling.dev/starling/feature/sites/traffic"
	"starling.dev/starling/kinds/site"
	"starling.dev/starling/lifecycle/finding"
)

var answersIncomplete = rules.Rule[Route]{
	Kind: "Site", Code: site.AnswersIncomplete,
	Means: "The pods of a route have lately broken off 5 answers, or exceeded their Content-Length. Only `why` shows that.",
	Judge: func(r Route) (list []finding.Finding) {
		for _, o := range r.frequent(traffic.Truncated, traffic.Overlong) {
			defect := "broke off before their end"
			if o.Result == traffic.Overlong {
				defect = "exceeded their Content-Length"
			}
			f := r.evidence(o, "%d answers for %s %s", o.Count, r.Path, defect)
			f.Figures["defect"] = string(o.Result)
			list = append(list, f)
		}
		return list
	},
}
