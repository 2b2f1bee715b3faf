package traffic

import (
	"starling.dev/starling/feature/diagnose/rules"
	"starling.dev/starling/feature/sites/traffic"
	"starling.dev/starling/kinds/site"
	"starling.dev/starling/lifecycle/finding"
)

var answersSlow = rules.Rule[Route]{
	Kind: "Site", Code: site.AnswersSlow,
	Means: "Half of a route's recent answers, and at least 5, have taken a second or more. Only `why` shows that.",
	Judge: func(r Route) []finding.Finding {
		slow := 0
		for _, o := range r.outcomes(traffic.Slow) {
			slow += o.Count
		}
		if slow < minFailures || 2*slow < r.served() {
			return nil
		}
		return []finding.Finding{r.evidence(traffic.Outcome{}, "its pods take a second or more for most requests for %s", r.Path)}
	},
}
