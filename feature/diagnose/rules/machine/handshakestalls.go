package machine

import (
	"fmt"

	"starling.dev/starling/feature/diagnose/rules"
	"starling.dev/starling/lifecycle/finding"
)

var handshakeStalls = rules.Rule[Links]{
	Kind: "Machine", Code: finding.MachineCheck,
	Judge: func(l Links) []finding.Finding {
		if len(l.Stalled) == 0 {
			return nil
		}

		return []finding.Finding{{
			Details:  finding.Details{Check: "handshake", Advice: true}, // the silence is reported too
			Sentence: fmt.Sprintf("TCP connects from %s to %s, but the handshake times out", l.Self, someOf(l.Stalled)),
			Remedy:   finding.Remedy{Text: l.StallRemedy},
		}}
	},
}
