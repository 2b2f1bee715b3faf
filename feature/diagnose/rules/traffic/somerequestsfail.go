package traffic

import (
	"fmt"

	"starling.dev/starling/feature/diagnose/rules"
	"starling.dev/starling/kinds/site"
	"starling.dev/starling/lifecycle/finding"
)

var someRequestsFail = rules.Rule[Site]{
	Kind: "Site", Code: site.SomeRequestsFail,
	Means: "A tenth of a route's requests fail between successes, and at least 5. It covers each pod's last 30 to 60 seconds, and at" +
		" least 20 requests. Failures count as in ServerErrors. It ends when the successes in a row are 8 times their usual " +
		"number. A 503 between successes may be a rate limit, and counts only from 3 addresses.",
	Judge: func(s Site) (list []finding.Finding) {
		for _, r := range s.Routes {
			t := r.tally(r.Pods...)
			isShare := t.failed >= minFailures && t.failed*10 >= t.failed+t.served
			isIntermittent := t.relapses >= 2*len(r.Pods) || t.relapses >= minFailures // unlike an outage that begins or ends
			hasEnded := t.hasRecovered() && t.servedSince*t.failed >= 8*(t.served-t.servedSince)
			if !isShare || !isIntermittent || hasEnded || len(r.Verdict().Pods) > 0 || len(r.regressed()) > 0 {
				continue
			}

			f := r.harm(t.mostFrequent())
			f.Sentence, f.Effect = fmt.Sprintf("its pods fail a tenth or more of the requests for %s", r.Path), "some "+f.Effect
			f.Remedy = finding.Run("See which requests with %s.", r.logs())
			list = append(list, f)
		}
		return list
	},
}
