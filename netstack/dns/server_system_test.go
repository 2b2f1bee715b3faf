//go:build system

package dns

import (
	"context"
	"net"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"
)

// TestOverTheWire shows that an answer that is too long for UDP is complete over TCP.
func TestOverTheWire(t *testing.T) {
	probe, err := net.ListenPacket("udp6", "[::1]:0")
	if err != nil {
		t.Fatal(err)
	}
	port := probe.LocalAddr().(*net.UDPAddr).AddrPort().Port()
	probe.Close()
	s := newServer(t, func(c *Config) { c.Address, c.Port = netip.IPv6Loopback(), port })
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- s.Run(ctx) }()
	select {
	case <-s.Ready():
	case err := <-ended:
		t.Fatal(err)
	}
	ask := func(network string, q *dns.Msg) *dns.Msg {
		t.Helper()
		c := &dns.Client{Net: network, Timeout: 5 * time.Second}
		m, _, err := c.Exchange(q, netip.AddrPortFrom(netip.IPv6Loopback(), port).String())
		if err != nil {
			t.Fatal(err)
		}
		return m
	}
	if got := show(ask("udp", question("web.shop.svc.cluster AAAA"))); !strings.HasPrefix(got, "NOERROR; web") {
		t.Errorf("got %s", got)
	}
	long := question("long.example TXT").SetEdns0(4096, false)
	if m := ask("udp", long); !m.Truncated || m.IsEdns0() == nil {
		t.Errorf("over UDP: truncated %v", m.Truncated)
	}
	if m := ask("tcp", long); m.Truncated || len(m.Answer) != 40 {
		t.Errorf("over TCP: truncated %v, %d records", m.Truncated, len(m.Answer))
	}
	cancel()
	if err := <-ended; err != nil {
		t.Errorf("the server ended with %v", err)
	}
}
