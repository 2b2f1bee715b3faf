package traffic

import (
	"fmt"
	"slices"
	"strconv"

	"starling.dev/starling/feature/diagnose/rules"
	"starling.dev/starling/feature/sites/traffic"
	"starling.dev/starling/lifecycle/finding"
)

var requestRegressed = rules.Rule[Site]{
	Kind: "Site", Code: "RequestRegressed",
	Means: "A method and path that used to work gets a status of 500 or more, or no answer: at least 5 times, for 3 addresses, and " +
		"for 30 seconds. Other requests don't count. It ends when it works for 2 addresses, with the pod, or 5 minutes after the " +
		"last failure.",
	Judge: func(s Site) (list []finding.Finding) {
		for _, r := range s.Routes {
			broken := r.regressed()
			if len(broken) == 0 || len(r.Verdict().Pods) > 0 {
				continue
			}

			o, result := broken[0], traffic.ServerError
			if o.Status == 0 {
				result = traffic.Closed
			}
			f := r.harm(result)
			f.Figures["request"], f.Figures["failed"] = o.Request, strconv.Itoa(o.Count)
			f.Sentence, f.Effect = fmt.Sprintf("%q used to work, and now fails for every visitor", o.Request), "some "+f.Effect
			f.Remedy = finding.Run("Look for the cause with %s.", r.logs())
			if len(r.Pods) > 0 {
				f.Remedy = finding.Run("Look for the cause with %s.", r.Pods[0].logs())
			}
			list = append(list, f)
		}
		return list
	},
}

// regressed returns the requests that fail for every visitor, first the one that has done so longest.
func (r Route) regressed() []traffic.Outcome {
	list := slices.DeleteFunc(r.outcomes(traffic.Regressed), func(o traffic.Outcome) bool {
		return o.Count < minFailures || o.Visitors < traffic.ManyVisitors || o.Last.Sub(o.First) < stallTime
	})
	slices.SortStableFunc(list, func(a, b traffic.Outcome) int { return a.First.Compare(b.First) })
	return list
}
