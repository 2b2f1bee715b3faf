package traffic

import (
	"fmt"

	"starling.dev/starling/feature/diagnose/rules"
	"starling.dev/starling/feature/sites/traffic"
	"starling.dev/starling/kinds/site"
	"starling.dev/starling/lifecycle/finding"
)

var requestsTimeOut = rules.Rule[Site]{
	Kind: "Site", Code: site.RequestsTimeOut,
	Means: "Ready pods of a route miss its timeout for half of their requests, or as often as in ServerErrors. Visitors who give up " +
		"after a second count only after 30 seconds without a success, for the front page, 3 paths, or a request other than GET that " +
		"once succeeded.",
	Judge: func(s Site) []finding.Finding {
		return s.failing(func(r Route, v Verdict) (string, finding.Remedy) {
			if v.Result == traffic.Abandoned {
				return "visitors give up before an answer begins",
					finding.Run("See with %s whether the program hangs. A liveness probe with http would restart it.", v.Pods[0].logs())
			}
			return fmt.Sprintf("no answer begins within the timeout of %s", r.Timeout),
				finding.Run("See with %s whether the program hangs. If it is only slow, raise the site's timeout.", v.Pods[0].logs())
		}, traffic.Timeout, traffic.Abandoned)
	},
}
