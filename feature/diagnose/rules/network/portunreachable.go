package network

import (
	"fmt"

	"starling.dev/starling/feature/diagnose/rules"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle/finding"
)

var portUnreachable = rules.Rule[Ports]{
	Kind: "Pod", Code: pod.PortUnreachable,
	Means: "The program listens on a port, but only on the loopback address, or only for IPv4. Its severity is that of PortClosed.",
	Judge: func(p Ports) (list []finding.Finding) {
		for _, port := range p.Declared {
			if len(port.Addresses) == 0 || port.Reachable {
				continue
			}

			f := p.refusing(port)
			f.Sentence = fmt.Sprintf("port %s (%d) listens on %s only; it can't be reached at the pod's IPv6 address",
				port.Name, port.Number, finding.List(port.Addresses))
			f.Remedy = finding.Advise("Configure the program to listen on [::], which includes IPv4.")
			list = append(list, f)
		}
		return list
	},
}
