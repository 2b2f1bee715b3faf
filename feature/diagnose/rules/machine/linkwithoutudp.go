package machine

import (
	"fmt"

	"starling.dev/starling/feature/diagnose/rules"
	"starling.dev/starling/kinds/machine"
	"starling.dev/starling/lifecycle/finding"
)

var linkWithoutUDP = rules.Rule[Links]{
	Kind: "Machine", Code: machine.LinkWithoutUDP,
	Means: "The machine's probes don't arrive at another by UDP, so they use the connection.",
	Judge: func(l Links) (list []finding.Finding) {
		if len(l.NoUDP) > 0 {
			f := aboutLinks(l.NoUDP...)
			f.Sentence = fmt.Sprintf("UDP packets from %s don't arrive at %s, so its probes use the connection", l.Self, someOf(l.NoUDP))
			f.Remedy = finding.Advise("Allow UDP port %d on the way.", l.GossipPort)
			list = append(list, f)
		}

		for _, m := range l.Misdirected {
			f := aboutLinks(m.To)
			f.Sentence = fmt.Sprintf("UDP packets from %s don't arrive at %s; it advertises %s but answers at %s",
				l.Self, m.To, m.Advertised, m.Found)
			f.Remedy = finding.Advise("If other machines can't reach %s, start the peer of %s with --advertise %s; also allow UDP port %d.",
				m.Advertised, m.To, m.Found, l.GossipPort)
			list = append(list, f)
		}
		return list
	},
}
