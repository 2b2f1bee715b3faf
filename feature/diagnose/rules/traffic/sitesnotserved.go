package traffic

import (
	"fmt"

	"starling.dev/starling/feature/diagnose/rules"
	"starling.dev/starling/kinds/site"
	"starling.dev/starling/lifecycle/finding"
)

var sitesNotServed = rules.Rule[Setup]{
	Kind: "Site", Code: site.SitesNotServed,
	Means: "A machine can't serve sites: a pod or another program has port 80 or 443, or a firewall drops the requests.",
	Judge: func(s Setup) []finding.Finding {
		if s.NotServed == "" {
			return nil
		}

		f := finding.Finding{
			Object: s.Site, Topic: "sites", Severity: finding.Warning, Sentence: s.NotServed,
			Remedy: finding.Advise("Find the program that has the port with `ss -lnp 'sport = :80 or sport = :443'`, and stop or move it."),
		}
		if h := s.Holder; h.Pod != "" {
			f.Pod, f.Sentence = h.Pod, fmt.Sprintf("%s has port %d, which sites need", h.Pod, h.Port)
			f.Remedy = finding.Run("Give that pod another port with %s, or put it behind a site.", "peer edit "+h.Owner)
		}
		return []finding.Finding{f}
	},
}
