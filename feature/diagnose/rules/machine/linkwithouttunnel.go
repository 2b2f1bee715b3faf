package machine

import (
	"fmt"

	"starling.dev/starling/feature/diagnose/rules"
	"starling.dev/starling/kinds/machine"
	"starling.dev/starling/lifecycle/finding"
)

var linkWithoutTunnel = rules.Rule[Links]{
	Kind: "Machine", Code: machine.LinkWithoutTunnel,
	Means: "Another machine is behind a NAT and has no tunnel to this one, so their pods can't reach each other.",
	Judge: func(l Links) []finding.Finding {
		if len(l.NoTunnel) == 0 {
			return nil
		}

		f := aboutLinks(l.NoTunnel...)
		f.Severity, f.Explains = finding.Warning, finding.Unreachable
		f.Sentence = fmt.Sprintf("pods on %s can't reach those on %s: a NAT is in between, and there is no tunnel", l.Self, someOf(l.NoTunnel))
		f.Remedy = finding.Advise("Turn WireGuard on at both ends with `peer machine wireguard NAME on`.")
		return []finding.Finding{f}
	},
}
