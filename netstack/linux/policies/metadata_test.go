//go:build system

package policies_test

import (
	"net/netip"
	"slices"
	"strings"
	"testing"

	"starling.dev/starling/netstack/ipv4/clat"
	"starling.dev/starling/netstack/linux/policies"
	"starling.dev/starling/netstack/policy"
)

// These tests send nothing to the address of a real metadata service. The mock has another link-local address.
const mock, mockByNAT64 = "169.254.77.7", "[64:ff9b:1::169.254.77.7]"

func newMock(t *testing.T) *outside {
	w := newOutside(t)
	w.ShIn(w.stranger, "ip addr add "+mock+"/32 dev eth0")
	w.Sh("ip route add " + mock + " via 192.0.2.2")
	return w
}

func (w *outside) closeMetadata() {
	w.T.Helper()
	plan := w.closed(policy.Readers{})
	plan.Metadata = policy.MakeMetadata(w.pods, w.source)
	check(w.T, w.table.Set(w.T.Context(), plan))
}

func TestTheKernelHasARuleForEachMetadataAddress(t *testing.T) {
	w := newOutside(t)
	w.closeMetadata()

	rules := w.Ruleset("inet " + policies.TableName)
	for _, to := range []string{
		"ip daddr 169.254.0.0/16", "ip daddr 100.100.100.200", "ip daddr 168.63.129.16", "ip daddr 192.0.0.192",
		"ip6 daddr fe80::/10", "ip6 daddr fd00:ec2::/112", "ip6 daddr fd20:ce::254", "ip6 daddr 64:ff9b::a9fe:0/112",
	} {
		if !strings.Contains(rules, to+" jump metadata/refused") {
			t.Errorf("no rule refuses %s:\n%s", to, rules)
		}
	}
}

func TestLinkLocalAddressesAreClosed(t *testing.T) {
	w := newMock(t)
	w.reaches(0, true, mock+":80")

	w.pods[1].Metadata = true
	w.pods[2].Nameservers = []string{mock}
	w.closeMetadata()
	w.reaches(0, false, mock+":80", "udp/"+mock+":80")
	w.reaches(0, true, "192.0.2.2:80", "[2001:db8:7::2]:80")
	w.reaches(1, true, mock+":80")
	w.reaches(2, true, mock+":53")
	w.reaches(2, false, mock+":80")
	if _, _, err := w.Ask(w.Machine, netip.MustParseAddrPort(mock+":80")); err != nil {
		t.Errorf("the machine itself is kept out: %v", err)
	}

	refused, err := w.table.RefusedOutside()
	if !slices.ContainsFunc(refused, func(a policy.Attempt) bool { return a.Metadata && a.To.String() == mock }) {
		t.Errorf("the record has %v (%v)", refused, err)
	}

	w.pods[1].Metadata = false
	w.closeMetadata()
	w.reaches(1, false, mock+":80")
}

func TestLinkLocalAddressesAreClosedBehindTheNAT64(t *testing.T) {
	for name, cfg := range map[string]clat.Config{"fast path": {}, "TUN": {TUNOnly: true}} {
		t.Run(name, func(t *testing.T) {
			w := newMock(t)
			w.translate(cfg, 0, 1)
			w.reaches(0, true, mock+":80", mockByNAT64+":80")

			w.pods[1].Metadata = true
			w.closeMetadata()
			w.reaches(0, false, mock+":80", mockByNAT64+":80")
			w.reaches(0, true, "192.0.2.2:80")
			w.reaches(1, true, mock+":80", mockByNAT64+":80")
		})
	}
}
