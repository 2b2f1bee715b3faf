package traffic

import (
	"fmt"
	"slices"

	"starling.dev/starling/feature/diagnose/rules"
	"starling.dev/starling/feature/sites/traffic"
	"starling.dev/starling/lifecycle/finding"
)

var authDown = rules.Rule[Site]{
	Kind: "Site", Code: "AuthDown",
	Judge: func(s Site) (list []finding.Finding) {
		for _, r := range s.Routes {
			for _, o := range r.Own {
				fails := o.Result == traffic.Denied && o.Status >= 500 && o.Status != 501 && o.Count >= minFailures
				isLater := func(other traffic.Outcome) bool { return other.Result == traffic.Denied && other.Last.After(o.Last) }
				if !fails || slices.ContainsFunc(r.Own, isLater) || !isStalled(r.tally(r.Pods...).lastServed, o.Last) {
					continue
				}

				list = append(list, finding.Finding{
					Object: r.Site, Severity: finding.Warning, Figures: map[string]string{"path": r.Path},
					Sentence: fmt.Sprintf("the authentication for %s fails with status %d", r.Path, o.Status),
					Remedy:   finding.Advise("Ask `peer why` about the service or the secret in the route's auth."),
				})
			}
		}
		return list
	},
}
