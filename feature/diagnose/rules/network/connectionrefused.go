package network

import (
	"starling.dev/starling/feature/diagnose/rules"
	"starling.dev/starling/kinds/allow"
	"starling.dev/starling/lifecycle/finding"
)

var connectionRefused = rules.Rule[Attempt]{
	Kind: "Allow", Code: allow.ConnectionRefused,
	Means: "The Allows, or a closed project, have refused a pod's connection in the last 2 minutes. Both ends have the finding, if " +
		"both are pods. A repeated refusal is a warning within the client's namespace.",
	Judge: func(a Attempt) []finding.Finding {
		switch {
		case a.Refusal != nil:
			return []finding.Finding{a.Refusal.Finding(a.Machine)}
		case a.Outside != nil:
			return []finding.Finding{a.Outside.Finding()}
		}
		return nil
	},
}
