package firewall

import (
	"net/netip"
	"testing"

	"github.com/google/nftables"

	"starling.dev/starling/lifecycle/finding"
)

func TestAFaultOfTheNetworkExplainsItsEffects(t *testing.T) {
	uplink, ports := Link{Name: "eth0"}, []Port{{Protocol: "tcp", Number: 80, Address: netip.IPv4Unspecified(), Site: true}}
	isVisit := func(n need) bool { return n.isVisit(uplink, ports) }
	for name, c := range map[string]struct {
		drops    func(need) bool
		family   nftables.TableFamily
		severity finding.Severity
		explains finding.Symptoms
	}{
		"pods":         {need.isForOwnPods, nftables.TableFamilyINet, finding.Critical, finding.Unreachable | finding.Slow},
		"IPv4 of pods": {need.isForOwnPods, nftables.TableFamilyIPv4, finding.Critical, 0},
		"lookups":      {need.isLookup, nftables.TableFamilyINet, finding.Warning, finding.Failing},
		"visitors":     {isVisit, nftables.TableFamilyINet, finding.Warning, 0},
	} {
		var list []blocked
		for _, n := range needs([]Link{uplink}, ports) {
			if c.drops(n) {
				list = append(list, blocked{need: n})
			}
		}

		f := newRuleset(&nftables.Table{Name: "site", Family: c.family}, nil).fault(list, uplink, ports)
		if f.Severity != c.severity || f.Explains != c.explains || f.DropsVisitors != (name == "visitors") {
			t.Errorf("%s: got %+v, want a %s that explains %q", name, f, c.severity, c.explains)
		}
	}
}
