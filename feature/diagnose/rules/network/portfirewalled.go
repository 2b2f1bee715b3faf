package network

import (
	"fmt"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/diagnose/rules"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle/finding"
)

// Firewalled describes the host ports of a workload that a machine's firewall closes.
type Firewalled struct {
	Workload api.Key
	Machine  string
	// Ports lists them, as in 5432/tcp. Commands open them, in their order.
	Ports, Commands []string
}

var portFirewalled = rules.Rule[Firewalled]{
	Kind: "Deployment", Code: pod.PortFirewalled,
	Means: "A machine's firewall closes a host port to all other computers. That may be intended, so `peer doctor --fix` leaves it.",
	Judge: func(f Firewalled) []finding.Finding {
		if len(f.Ports) == 0 {
			return nil
		}
		return []finding.Finding{{
			Object: f.Workload, Topic: f.Workload.String(), Details: finding.Details{Advice: true, Check: f.Machine},
			Sentence: fmt.Sprintf("the firewall of %s closes %s", f.Machine, finding.List(f.Ports)),
			Remedy:   finding.Run("To admit everybody, run %s as root on "+f.Machine+".", strings.Join(f.Commands, " && ")),
		}}
	},
}
