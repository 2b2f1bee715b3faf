package traffic

import (
	"fmt"
	"slices"

	"starling.dev/starling/feature/diagnose/rules"
	"starling.dev/starling/feature/sites/traffic"
	"starling.dev/starling/kinds/site"
	"starling.dev/starling/lifecycle/finding"
)

var connectionsFail = rules.Rule[Site]{
	Kind: "Site", Code: site.ConnectionsFail,
	Means: "Ready pods of a route refuse the site's connections, close them without an answer, or are unreachable: for half of their" +
		" requests, or as often as in ServerErrors. One answer ends a failure to connect.",
	Judge: func(s Site) []finding.Finding {
		return s.failing(func(r Route, v Verdict) (string, finding.Remedy) {
			p := v.Pods[0]
			switch v.Result {
			case traffic.Refused:
				return fmt.Sprintf("connections to port %d are refused", p.At.Port()),
					finding.Run("See with %s where the program listens. If it starts slowly, give it a readiness probe.", p.logs())
			case traffic.Unreachable:
				machines := finding.List(slices.Compact([]string{p.Machine, s.Machine}))
				return fmt.Sprintf("%s can't connect to port %d", s.Machine, p.At.Port()),
					finding.Run("Packets are lost on the way. Run %s on "+machines+".", "peer doctor")
			}
			return fmt.Sprintf("port %d closes connections without an answer", p.At.Port()),
				finding.Run("See with %s whether the program crashes, or serves no HTTP on that port.", p.logs())
		}, traffic.Refused, traffic.Unreachable, traffic.Closed)
	},
}
