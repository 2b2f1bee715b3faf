package traffic

import (
	"starling.dev/starling/feature/diagnose/rules"
	"starling.dev/starling/feature/sites/traffic"
	"starling.dev/starling/kinds/site"
	"starling.dev/starling/lifecycle/finding"
)

var serverErrors = rules.Rule[Site]{
	Kind: "Site", Code: site.ServerErrors,
	Means: "Ready pods of a route answer with a status of 500 or more: 18 times in a row, 5 times with no success for 30 seconds, or" +
		" nine times in ten. It is critical after 18 in a row on every route. 4xx and 501 are neither failure nor success. A " +
		"failure counts for the front page, a GET that succeeds at other times, or a request from 3 addresses. After 30 seconds " +
		"without a success, so does any request that once succeeded, and all do if 3 paths fail. It ends after 5 successes, with " +
		"the pod, or 5 minutes after the last failure.",
	Judge: func(s Site) []finding.Finding {
		return s.failing(func(r Route, v Verdict) (string, finding.Remedy) {
			return "the answers have a status of 500 or more",
				finding.Run("The program sends these errors itself. Look for their cause with %s.", v.Pods[0].logs())
		}, traffic.ServerError)
	},
}
