package machine

import (
	"fmt"

	"starling.dev/starling/internal/diagnose/finding"
	"starling.dev/starling/internal/diagnose/rules"
	"starling.dev/starling/kinds/machine"
)

var linkUnencrypted = rules.Rule[Links]{
	Kind: "Machine", Code: machine.LinkUnencrypted,
	Means: "WireGuard is off by accident, for lack of the kernel's module or of a free port, so the pods' traffic is not encrypted.",
	Judge: func(l Links) []finding.Finding {
		if len(l.Unencrypted) == 0 {
			return nil
		}

		f := aboutLinks(l.Unencrypted...)
		f.Severity = finding.Warning
		f.Sentence = fmt.Sprintf("pod traffic from %s to %s is not encrypted: %s", l.Self, someOf(l.Unencrypted), l.NoWireGuard)
		f.Remedy = finding.Advise("Run `peer machine wireguard %s on`, which works on any kernel, or `peer machine wireguard %[1]s off` "+
			"if you trust the network.", l.Self)
		if l.IsPortTaken {
			f.Remedy = finding.Advise("Free the port and restart the peer, or give it another one with --wireguard-port.")
		}
		return []finding.Finding{f}
	},
}
