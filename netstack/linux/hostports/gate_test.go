//go:build system

package hostports

import (
	"errors"
	"net/netip"
	"syscall"
	"testing"
	"time"

	"starling.dev/starling/netstack"
	"starling.dev/starling/netstack/linux/linuxtest"
)

// publish returns a machine whose port 80 leads to a pod, and the namespace of a stranger.
func publish(t *testing.T, port netstack.HostPort) (*linuxtest.World, string) {
	w, table := world(t, 2)
	w.Serve(0, 8080)
	w.ServeUDP(0, 8080)
	port.Host, port.Pod, port.IPv4, port.Port = 80, w.Pods[0].Address, w.Pods[0].IPv4, 8080
	linuxtest.Check(t, table.Set(netstack.Entrances{Ports: []netstack.HostPort{port}}))
	return w, w.Stranger()
}

// answered returns the protocols over which port 80 answers at both addresses of the machine. It fails if these differ.
func answered(w *linuxtest.World, from string) string {
	var by [2]string
	for i, a := range []netip.Addr{linuxtest.LAN4, linuxtest.LAN6} {
		if name, _, _ := w.Ask(from, netip.AddrPortFrom(a, 80)); name == "pod0" {
			by[i] = "tcp"
		}

		conn, err := w.Dial(from, "udp", netip.AddrPortFrom(a, 80))
		linuxtest.Check(w.T, err)
		defer conn.Close()
		if name, _ := linuxtest.Say(conn); name == "pod0" {
			by[i] += "udp"
		}
	}
	if by[0] != by[1] {
		w.T.Errorf("IPv4 has %q, and IPv6 %q", by[0], by[1])
	}
	return by[0]
}

func TestHostPortsObeyTheFirewall(t *testing.T) {
	const deny = "policy drop; icmpv6 type { nd-neighbor-solicit, nd-neighbor-advert } accept; "
	for _, c := range []struct {
		name, rules, want string
		port              netstack.HostPort
	}{
		{name: "no rule", want: "tcpudp"},
		{name: "a closed port", rules: "tcp dport 80 reject;", want: "udp"},
		{name: "the pod's port", rules: "th dport 8080 drop;", want: "tcpudp"},
		{name: "a default of deny", rules: deny},
		{name: "an opened port", rules: deny + "iifname lan0 tcp dport 80 accept;", want: "tcp"},
		{name: "a closed source", rules: "th dport 80 ip saddr 192.0.2.2 reject; th dport 80 ip6 saddr 2001:db8:7::2 reject;"},
		{name: "another source", rules: "ip saddr 192.0.2.3 drop; ip6 saddr 2001:db8:7::3 drop;", want: "tcpudp"},
		{name: "an exemption", rules: deny, port: netstack.HostPort{PassesFirewall: true}, want: "tcpudp"},
		{name: "only TCP", port: netstack.HostPort{Only: "tcp"}, want: "tcp"},
		{name: "only UDP", port: netstack.HostPort{Only: "udp"}, want: "udp"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			w, stranger := publish(t, c.port)
			w.Sh("nft 'table inet mine { chain input { type filter hook input priority 10; " + c.rules + " }; }'")
			if got := answered(w, stranger); got != c.want {
				t.Errorf("a stranger gets answers over %q, want %q", got, c.want)
			}
			if got := answered(w, w.Pods[1].Space); c.port.Only == "" && got != "tcpudp" {
				t.Errorf("a pod of the machine gets answers over %q", got)
			}
		})
	}
}

// The copy of a first packet must survive a strict check of reverse paths, and a reassembly.
func TestTheCopyIsLikeTheOriginal(t *testing.T) {
	w, stranger := publish(t, netstack.HostPort{})
	w.Sh("echo 1 >/proc/sys/net/ipv4/conf/all/rp_filter")
	for _, a := range []netip.Addr{linuxtest.LAN4, linuxtest.LAN6} {
		if _, seen, err := w.Ask(stranger, netip.AddrPortFrom(a, 80)); err != nil || seen.Unmap() != a.Next() {
			t.Errorf("the pod sees %s, want %s: %v", seen, a.Next(), err)
		}

		conn, err := w.Dial(stranger, "udp", netip.AddrPortFrom(a, 80))
		linuxtest.Check(t, err)
		defer conn.Close()
		linuxtest.Check(t, conn.SetDeadline(time.Now().Add(linuxtest.Patience)))
		_, err = conn.Write(make([]byte, 4000))
		linuxtest.Check(t, err)
		if _, err := conn.Read(make([]byte, 64)); err != nil {
			t.Errorf("a long first datagram to %s: %v", a, err)
		}
	}
}

// The address behind the NAT64 is local, so a neighbour can send to it.
func TestTheStandInPassesNoFirewall(t *testing.T) {
	w, stranger := publish(t, netstack.HostPort{})
	w.Sh("nft 'table inet mine { chain input { type filter hook input priority 0; tcp dport 80 reject with tcp reset; }; }'")
	if name, _, err := w.Ask(stranger, netip.AddrPortFrom(netstack.MachineStandIn, 80)); !errors.Is(err, syscall.ECONNREFUSED) {
		t.Errorf("%q answers: %v", name, err)
	}
}
