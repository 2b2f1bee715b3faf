//go:build system

package linux_test

import (
	"fmt"
	"net"
	"net/netip"
	"strings"
	"testing"

	"github.com/google/nftables"
	"github.com/mdlayher/netlink"

	"starling.dev/starling/lifecycle/finding"
	"starling.dev/starling/netstack"
	"starling.dev/starling/netstack/linux/firewall"
)

// trouble maps problems to scripts that cause them, and to parts of the doctor's output.
var trouble = map[string]struct {
	script string
	want   []string
}{
	"Docker's policy": {
		`nft 'table ip filter { chain DOCKER-USER { return; }; chain DOCKER-CT { ct state established,related accept; };
			chain FORWARD { type filter hook forward priority 0; policy drop; jump DOCKER-USER; jump DOCKER-CT; iifname "docker0" accept; }; }'`,
		[]string{"firewall: policy drop of chain FORWARD in table ip filter", "iptables -I DOCKER-USER -i slp+ -j ACCEPT && iptables -I DOCKER-USER -o slp+ -j ACCEPT"},
	},
	"a policy for IPv6": {
		`nft 'table ip6 filter { chain FORWARD { type filter hook forward priority 0; policy drop; }; }'`,
		[]string{"policy drop of chain FORWARD in table ip6 filter", "ip6tables -I FORWARD -i slp+"},
	},
	"firewalld's last rule": {
		`nft 'table inet firewalld { chain filter_FORWARD { type filter hook forward priority 10; ct state established accept; jump zones; reject with icmpx admin-prohibited; };
			chain zones { iifname "lo" accept; oifname "eth0" ip daddr 192.0.2.0/24 accept; }; }'`,
		[]string{"rule 3 (handle ", "of chain filter_FORWARD in table inet firewalld", "--zone=starling --change-interface=slp+"},
	},
	"a rule in a chain that is jumped to": {
		`nft 'table inet site { chain fw { type filter hook forward priority 0; goto lan; }; chain lan { iifname != "eth0" drop; }; }'`,
		[]string{"rule 1 (handle ", "of chain lan in table inet site", `nft 'insert rule inet site fw iifname "slp*" accept'`},
	},
	"a policy for what comes in": {
		`nft 'table inet site { chain in { type filter hook input priority 0; policy drop; ct state established,related accept; iifname "lo" accept; tcp dport { 22, 80-90 } accept; }; }'`,
		[]string{
			"policy drop of chain in in table inet site drops packets from other machines to TCP port 7946, packets from other machines to UDP port 7946, packets from other machines to TCP port 7947",
			"neighbour discovery of IPv6, DNS queries of pods (UDP port 53)",
			"nft 'insert rule inet site in tcp dport 7947 accept'",
			`nft 'insert rule inet site in iifname "slp*" udp dport 53 accept'`,
			"# and add these rules to the file that defines table inet site",
		},
	},
	"a policy for what comes in, and a rule for a link by its index": {
		`nft 'table inet filter { chain input { type filter hook input priority 0; policy drop; iif lo accept; ct state established,related accept; tcp dport 22 accept; }; }'`,
		[]string{"policy drop of chain input in table inet filter drops packets from other machines to TCP port 7946"},
	},
	"names closed to pods": {
		`nft 'table ip6 filter { chain INPUT { type filter hook input priority 0; policy drop; meta l4proto ipv6-icmp accept; }; }'`,
		[]string{"firewall: policy drop of chain INPUT in table ip6 filter drops DNS queries of pods (UDP port 53), ", "run: ip6tables -I INPUT -i slp+ -p udp --dport 53 -j ACCEPT && "},
	},
	"IPv6 forwarding off": {
		"sysctl -qw net.ipv6.conf.all.forwarding=0",
		[]string{"forwarding: the machine does not forward IPv6", "sysctl -w net.ipv6.conf.all.forwarding=1"},
	},
	"IPv4 forwarding off": {
		"sysctl -qw net.ipv4.ip_forward=0",
		[]string{"forwarding: the machine does not forward IPv4", "sysctl -w net.ipv4.ip_forward=1"},
	},
	"a rule for the answers of time servers": {
		`iptables -A INPUT -p udp --sport 123 -j ACCEPT; iptables -A INPUT -j REJECT`,
		[]string{"drops packets from other machines to TCP port 7946, packets from other machines to UDP port 7946"},
	},
	"the same for nftables": {
		`nft 'table ip site { chain in { type filter hook input priority 0; policy drop; meta l4proto tcp accept; udp sport 123 accept; }; }'`,
		[]string{"table ip site drops packets from other machines to UDP port 7946;"},
	},
	"a rule that can't be judged": {
		`nft 'table ip site { chain in { type filter hook input priority 0; policy drop; meta mark 7 accept; }; }'`,
		[]string{"drops packets from other machines to TCP port 7946", "of chain in may accept some of them, but can't be judged"},
	},
	"strict reverse path": {
		`ip link add second type veth peer name x; ip link set second up; ip address add 10.2.0.1/24 dev second
			ip route add default via 10.2.0.9; ip route add default via 10.64.0.9 metric 9; sysctl -qw net.ipv4.conf.second.rp_filter=1`,
		[]string{"rp_filter: uplink second", "sysctl -w net.ipv4.conf.second.rp_filter=2"},
	},
	"the pods' range in use": {
		"ip address add 10.63.0.1/24 dev eth0",
		[]string{"range: link eth0 has address 10.63.0.1/24", "outside of this range"},
	},
	"no uplink": {
		"ip link set eth0 down",
		[]string{"uplink: this machine has no active link"},
	},
}

func TestDoctorNamesTheTroubleAndTheRemedy(t *testing.T) {
	for name, c := range trouble {
		t.Run(name, func(t *testing.T) {
			m := newCluster(t, 1).machines[0]
			check(t, m.Routes(t.Context(), m.plan()))
			if found := doctor(t, m); found != "" {
				t.Fatalf("healthy, but:\n%s", found)
			}
			m.sh(t, c.script)
			found := doctor(t, m)
			for _, want := range c.want {
				if !strings.Contains(found, want) {
					t.Errorf("%q is not in:\n%s", want, found)
				}
			}
		})
	}
}

// TestDoctorAcceptsFirewallsThatLetPodsThrough shows that the doctor reports no firewall that
// accepts pods' packets.
func TestDoctorAcceptsFirewallsThatLetPodsThrough(t *testing.T) {
	m := newCluster(t, 1).machines[0]
	check(t, m.Routes(t.Context(), m.plan()))
	for name, script := range map[string]string{
		"Docker with the remedy": `table ip filter { chain DOCKER-USER { iifname "slp*" counter accept; oifname "slp*" counter accept;
			iifname "slnat64" accept; oifname "slnat64" accept; };
			chain FORWARD { type filter hook forward priority 0; policy drop; jump DOCKER-USER; }; }`,
		"drops others only": `table inet site { chain fw { type filter hook forward priority 0; iifname "eth7" drop; ip saddr 192.0.2.0/24 drop; meta nfproto ipv4 iifname "docker*" drop; }; }`,
		"input with all that is needed": `table inet site { set peers { type ipv4_addr; elements = { 192.0.2.7 }; }; chain in { type filter hook input priority 0; policy drop;
			ct state vmap { established : accept, related : accept }; tcp dport { 7940-7946, 7947 } accept; ip saddr @peers udp dport 7946 accept;
			icmpv6 type { nd-neighbor-solicit, nd-neighbor-advert } accept; iifname "slp*" meta l4proto { tcp, udp } th dport 53 accept; }; }`,
		"input with flags, limits and hop limits": `table inet site { chain in { type filter hook input priority 0; policy drop;
			fib daddr type local tcp flags syn / fin,syn,rst,ack limit rate 50/second accept; udp sport 1024-65535 accept;
			icmpv6 type nd-neighbor-solicit ip6 hoplimit 255 accept; }; }`,
		"the ports of gossip at both ends": `table ip site { chain in { type filter hook input priority 0; policy drop;
			meta l4proto tcp accept; udp sport 7946 udp dport 7946 accept; }; }`,
		"a bridge's": `table bridge site { chain fw { type filter hook forward priority 0; policy drop; }; }`,
	} {
		t.Run(name, func(t *testing.T) {
			m.sh(t, "nft '"+script+"'")
			if found := doctor(t, m); found != "" {
				t.Error(found)
			}
			for _, table := range []string{"ip filter", "ip site", "inet site", "bridge site"} {
				m.sh(t, "nft delete table "+table+" 2>/dev/null || true")
			}
		})
	}
}

// TestRemedyWorks shows that the remedies of the doctor make blocked traffic flow.
func TestRemedyWorks(t *testing.T) {
	c := newCluster(t, 2)
	c.routeAll()
	m, far := c.machines[0], c.machines[1].attach(1)
	p := m.attach(1)
	server := serve(t, far.path, far.Address)
	names := netip.AddrPortFrom(netstack.MachineAddress(m.own), 53)
	check(t, in(t, m.node.Namespace, func() error {
		l, err := net.Listen("tcp", names.String())
		if err == nil {
			t.Cleanup(func() { l.Close() })
		}
		return err
	}))
	closed := func(to netip.AddrPort) bool {
		return in(t, p.path, func() error {
			conn, err := net.DialTimeout("tcp", to.String(), patience/2)
			if err == nil {
				conn.Close()
			}
			return err
		}) != nil
	}
	m.sh(t, `nft 'table inet site { chain fw { type filter hook forward priority 0; policy drop; };
		chain in { type filter hook input priority 0; policy drop; ct state established accept; }; }'`)
	if !closed(server) || !closed(names) {
		t.Fatal("the firewall lets pods through")
	}
	found, err := m.Doctor(t.Context(), peerPorts)
	check(t, err)
	if len(found) != 1 {
		t.Fatalf("found %v", found)
	}
	for _, f := range found {
		m.sh(t, strings.TrimPrefix(f.Remedy.Text, "run: "))
	}
	if closed(server) || closed(names) {
		t.Error("the firewall still drops what pods send")
	}
	if found := doctor(t, m); found != "" {
		t.Fatal(found)
	}
}

// The link by which other machines reach this one counts, even if the default route uses another.
func TestDoctorJudgesTheLinkToOtherMachines(t *testing.T) {
	m := newCluster(t, 1).machines[0]
	check(t, m.Routes(t.Context(), m.plan()))
	m.sh(t, `ip link add private type veth peer name x; ip link set private up; ip address add 192.0.2.5/24 dev private
		nft 'table inet site { chain in { type filter hook input priority 0; policy drop; iif private accept; iifname "slp*" accept; }; }' `)
	for link, address := range map[string]netip.Addr{"private": netip.MustParseAddr("192.0.2.5"), "eth0": m.node.IPv4.Addr()} {
		found, err := m.Doctor(t.Context(), []firewall.Port{{Protocol: "tcp", Number: 7947, Address: address}})
		if open := link == "private"; err != nil || open != (len(found) == 0) {
			t.Errorf("peers use %s: %v, %v", link, found, err)
		}
	}
}

func TestDoctorJudgesTheReadersOfMetrics(t *testing.T) {
	m := newCluster(t, 1).machines[0]
	check(t, m.Routes(t.Context(), m.plan()))
	m.sh(t, `nft 'table inet site { chain in { type filter hook input priority 0; ip saddr 192.0.2.50 accept; tcp dport 7948 drop; }; }'`)

	outside := func(from string) firewall.Port {
		return firewall.Port{Address: netip.IPv4Unspecified(), From: netip.MustParseAddr(from), Readers: firewall.Outside}
	}
	ports := map[firewall.Port]bool{outside("192.0.2.50"): true, outside("192.0.2.51"): false, {Readers: firewall.Pods}: false}
	for port, open := range ports {
		port.Protocol, port.Number = "tcp", 7948
		found, err := m.Doctor(t.Context(), []firewall.Port{port})
		if err != nil || open == strings.Contains(fmt.Sprint(found), "requests for metrics at TCP port 7948") {
			t.Errorf("%+v: %v, %v", port, found, err)
		}
	}
}

var peerPorts = []firewall.Port{
	{Protocol: "tcp", Number: 7946, Address: netip.IPv4Unspecified()},
	{Protocol: "udp", Number: 7946, Address: netip.IPv4Unspecified()},
	{Protocol: "tcp", Number: 7947, Address: netip.IPv4Unspecified()},
}

func doctor(t *testing.T, m *machine) string {
	found, err := m.Doctor(t.Context(), peerPorts)
	check(t, err)
	var b strings.Builder
	for _, f := range found {
		b.WriteString(f.Check + ": " + f.Sentence + "; " + f.Remedy.Text + "\n")
	}
	return b.String()
}

// A rule for some addresses opens a port only to those machines.
func TestDoctorKnowsWhichMachinesARuleAccepts(t *testing.T) {
	m := newCluster(t, 1).machines[0]
	check(t, m.Routes(t.Context(), m.plan()))
	m.sh(t, `nft 'table ip site { chain in { type filter hook input priority 0; policy drop; ip saddr 192.0.2.0/24 accept; }; }'`)
	for from, open := range map[string]bool{"192.0.2.7": true, "198.51.100.7": false} {
		port := firewall.Port{Protocol: "tcp", Number: 7947, Address: m.node.IPv4.Addr(), From: netip.MustParseAddr(from)}
		if found, err := m.Doctor(t.Context(), []firewall.Port{port}); err != nil || open != (len(found) == 0) {
			t.Errorf("from %s: %v, %v", from, found, err)
		}
	}
}

// Each ruleset lets pods through, but the policy of the first with the rules of the second would not.
func TestDoctorIsNotMisledByAFirewallThatChanges(t *testing.T) {
	m := newCluster(t, 1).machines[0]
	m.sh(t, "nft 'table inet site { chain fw { type filter hook forward priority 0; policy drop; accept; }; }'")

	dumps := 0 // each has a socket of its own
	changeAfterChains := nftables.WithSockOptions(func(*netlink.Conn) error {
		dumps++
		if dumps == 2 {
			m.sh(t, "nft 'chain inet site fw { policy accept; }; flush chain inet site fw'")
		}
		return nil
	})
	conn, err := nftables.New(changeAfterChains)
	check(t, err)

	var found []finding.Finding
	check(t, in(t, m.node.Namespace, func() (err error) {
		found, err = firewall.Check(conn, nil, nil)
		return err
	}))
	if len(found) > 0 || dumps < 2 {
		t.Errorf("after %d dumps: %v", dumps, found)
	}
}
