package traffic

import (
	"fmt"
	"slices"

	"starling.dev/starling/feature/diagnose/rules"
	"starling.dev/starling/feature/sites/traffic"
	"starling.dev/starling/kinds/site"
	"starling.dev/starling/lifecycle/finding"
)

var requestKeepsFailing = rules.Rule[Route]{
	Kind: "Site", Code: site.RequestKeepsFailing,
	Means: "One method and path has lately got the same error 5 times, or no answer. A 4xx counts if the request has also succeeded. " +
		"Only `why` shows that.",
	Judge: func(r Route) (list []finding.Finding) {
		frequent := r.frequent(traffic.ServerError, traffic.Closed, traffic.Abandoned, traffic.Loop)
		if r.served() > 0 { // see requestsRejected
			neverWorked := func(o traffic.Outcome) bool { return !o.AlsoServed }
			frequent = append(frequent, mostFrequent(slices.DeleteFunc(r.outcomes(traffic.Rejected), neverWorked))...)
		}

		for _, o := range frequent {
			answer := "no answer"
			if o.Status != 0 {
				answer = fmt.Sprint("status ", o.Status)
			}
			list = append(list, r.evidence(o, "%q got %s %d times", o.Request, answer, o.Count))
		}
		return list
	},
}
