package traffic

import (
	"fmt"

	"starling.dev/starling/feature/diagnose/rules"
	"starling.dev/starling/kinds/site"
	"starling.dev/starling/lifecycle/finding"
)

var errorPage = rules.Rule[Probe]{
	Kind: "Site", Code: site.ErrorPage,
	Means: "The text of the front page of a site with ServerErrors. Only `why` of that site asks a pod for it.",
	Judge: func(p Probe) []finding.Finding {
		if p.Status < 400 || p.Text == "" {
			return nil
		}
		return []finding.Finding{{
			Object: p.Site, Layer: finding.Evidence, Details: finding.Details{Pod: p.Pod},
			Sentence: fmt.Sprintf("its front page has the status %d, and says %.160q", p.Status, p.Text),
		}}
	},
}
