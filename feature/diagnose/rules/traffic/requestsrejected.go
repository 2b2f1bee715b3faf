package traffic

import (
	"strconv"

	"starling.dev/starling/feature/diagnose/rules"
	"starling.dev/starling/feature/sites/traffic"
	"starling.dev/starling/kinds/site"
	"starling.dev/starling/lifecycle/finding"
)

var requestsRejected = rules.Rule[Route]{
	Kind: "Site", Code: site.RequestsRejected,
	Means: "A route has served nothing lately, and its pods have answered one request 5 times with the same 4xx. Only `why` shows " +
		"that.",
	Judge: func(r Route) (list []finding.Finding) {
		if r.served() > 0 {
			return nil
		}

		for _, o := range r.frequent(traffic.Rejected) {
			f := r.evidence(o, "no recent request for %s has succeeded: %q got status %d %d times", r.Path, o.Request, o.Status, o.Count)
			f.Figures["persistent"] = strconv.FormatBool(o.Count >= 2*minFailures && r.tally(r.Pods...).lastServed.IsZero())
			if r.Path != "/" && !r.Strips {
				f.Sentence += "; without `stripPath`, the pods get the whole path"
			}
			list = append(list, f)
		}
		return list
	},
}
