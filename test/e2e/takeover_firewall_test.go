//go:build system

package e2e

import (
	"net/netip"
	"testing"
)

// Docker's ports pass the firewall. A takeover keeps them open on its machine, and nowhere else.
func TestTakeoverKeepsPortsOpen(t *testing.T) {
	h := newHomeServer(t, 2, "\n  web: "+mirrorService(homeImage, `ports: ["8080:80", "8081:81"]`))
	answers := func(from, n int, port uint16) bool {
		within := func(f func() error) error { return h.lab.Within(from, f) }
		return mirrored(within, "tcp", netip.AddrPortFrom(h.lab.Address(n), port)).IsValid()
	}
	for n := 1; n <= 2; n++ {
		h.sh(t, n, "nft 'table inet wall { chain input { type filter hook input priority 0; tcp dport 8080 reject; }; }'")
	}
	until(t, "Docker's port answers", func() bool { return answers(2, 1, 8080) })

	says(t, h.takeOver(t).String(), "deployment/home/web 8080 on m1 stays open")
	until(t, "both ports answer", func() bool { return answers(2, 1, 8080) && answers(1, 2, 8081) })
	if answers(1, 2, 8080) {
		t.Error("the port is open past the firewall of m2")
	}

	h.sh(t, 1, "nft add rule inet wall input tcp dport 8081 reject")
	if answers(2, 1, 8081) {
		t.Error("a port that needed no exemption passes the firewall")
	}
	h.must(t, 1, "delete", "exemption/home/past-firewall")
	until(t, "the firewall of m1 holds", func() bool { return !answers(2, 1, 8080) })
}
