package traffic

import (
	"starling.dev/starling/feature/diagnose/rules"
	"starling.dev/starling/feature/sites/traffic"
	"starling.dev/starling/kinds/site"
	"starling.dev/starling/lifecycle/finding"
)

var redirectLoop = rules.Rule[Site]{
	Kind: "Site", Code: site.RedirectLoop,
	Means: "Ready pods of a route redirect requests to the same URL, as often as in ServerErrors.",
	Judge: func(s Site) []finding.Finding {
		return s.failing(func(r Route, v Verdict) (string, finding.Remedy) {
			return "they are redirected to the same URL",
				finding.Advise("Make the program trust the header X-Forwarded-Proto, or turn off its redirect.")
		}, traffic.Loop)
	},
}
