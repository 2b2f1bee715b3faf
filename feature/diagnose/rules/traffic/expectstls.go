package traffic

import (
	"fmt"

	"starling.dev/starling/feature/diagnose/rules"
	"starling.dev/starling/kinds/site"
	"starling.dev/starling/lifecycle/finding"
)

var expectsTLS = rules.Rule[Probe]{
	Kind: "Site", Code: site.ProtocolWrong,
	Judge: func(p Probe) []finding.Finding {
		if !p.SpeaksTLS {
			return nil
		}
		return []finding.Finding{{
			Object: p.Site, Layer: finding.Cause, Explains: finding.Failing, Details: finding.Details{Pod: p.Pod},
			Sentence: fmt.Sprintf("port %d expects TLS, and the site sends plain HTTP", p.Port),
			Remedy:   finding.Run("Set `https: {enabled: true}` for the route with %s, or name another port.", "peer edit "+p.Site.String()),
		}}
	},
}
