//go:build system

package linux_test

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/mdlayher/ndp"

	"starling.dev/starling/netstack"
	"starling.dev/starling/netstack/linux"
)

// damage maps kinds of damage to scripts that cause them on a machine.
var damage = map[string]string{
	"ruleset flushed":       "nft flush ruleset",
	"rules flushed":         "nft flush table inet starling",
	"one rule deleted":      "nft flush chain inet starling postrouting",
	"routes flushed":        "ip -6 route flush proto 83; ip -4 route flush proto 83",
	"forwarding off":        "sysctl -qw net.ipv6.conf.all.forwarding=0 net.ipv4.ip_forward=0",
	"machine address gone":  "ip -6 address flush dev lo scope global",
	"link-local gone":       "ip -6 address flush dev eth0 to fe80::153:0:0:0/80",
	"neighbours flushed":    "ip -6 neighbour flush nud permanent; ip -4 neighbour flush nud permanent",
	"pod links deleted":     "for l in $(ip -o link | grep -o 'slp[0-9a-f]*'); do ip link delete $l; done",
	"pod links down":        "for l in $(ip -o link | grep -o 'slp[0-9a-f]*'); do ip link set $l down; done",
	"pod links' MTU":        "for l in $(ip -o link | grep -o 'slp[0-9a-f]*'); do ip link set $l mtu 1400; done",
	"pod links' addresses":  "for l in $(ip -o link | grep -o 'slp[0-9a-f]*'); do ip address flush dev $l; done",
	"a stray route of ours": "ip -6 route add 2001:db8::/32 dev eth0 proto 83",
}

func TestApplyRepairs(t *testing.T) {
	c := newCluster(t, 2)
	c.routeAll()
	m, far := c.machines[0], c.machines[1].attach(1)
	p := m.attach(1)
	inside := serve(t, far.path, far.Address)
	outside := serve(t, c.machines[1].node.Namespace, c.machines[1].node.IPv4.Addr())
	whole := observe(t, m, p)
	for name, script := range damage {
		t.Run(name, func(t *testing.T) {
			m.sh(t, script)
			if observe(t, m, p) == whole {
				t.Fatal("no damage was done")
			}
			check(t, m.Routes(t.Context(), m.plan()))
			m.attachAs(p.PodNetwork)
			if now := observe(t, m, p); now != whole {
				t.Errorf("repaired:\n%s\nbefore:\n%s", now, whole)
			}
			reaches(t, p.path, inside, p.Address)
			reaches(t, p.path, outside, m.node.IPv4.Addr())
		})
	}
}

func TestApplyRepairsInsideThePod(t *testing.T) {
	c := newCluster(t, 1)
	m := c.machines[0]
	p := m.attach(1)
	whole := observe(t, m, p)
	for name, script := range map[string]string{
		"addresses": "ip address flush dev eth0 scope global",
		"link down": "ip link set eth0 down",
		"lo down":   "ip link set lo down",
		"MAC":       "ip link set eth0 address 02:00:00:00:00:01",
	} {
		t.Run(name, func(t *testing.T) {
			shell(t, p.path, script)
			if observe(t, m, p) == whole {
				t.Fatal("no damage was done")
			}
			m.attachAs(p.PodNetwork)
			if now := observe(t, m, p); now != whole {
				t.Errorf("repaired:\n%s\nbefore:\n%s", now, whole)
			}
		})
	}
}

// A VPN client or keepalived changes its pod's network on purpose.
func TestAPodKeepsItsOwnRoutesAndAddresses(t *testing.T) {
	w, client, _ := aliased(t)
	w.Serve(1, 80)
	w.ShIn(client.Space, `ip tuntap add tun0 mode tun; ip link set tun0 up; ip route replace default dev tun0; ip -6 route delete default
		ip address add 198.51.100.9/32 dev eth0`)
	const look = "ip route show default; ip -6 route show default; ip -br -4 address show eth0"
	before := shell(t, client.Space, look)

	for _, onMachine := range []string{"true", "ip -6 route flush proto 83; ip -4 route flush proto 83"} {
		w.Sh(onMachine)
		w.SetAliases("172.16.7.1", "172.16.200.2")
		if now := shell(t, client.Space, look); now != before {
			t.Errorf("after %q and a repair:\n%s\nbefore:\n%s", onMachine, now, before)
		}
	}
	if _, _, err := w.Ask(client.Space, netip.MustParseAddrPort("172.16.200.2:80")); err != nil {
		t.Errorf("another pod is unreachable: %v", err)
	}
}

// Some VPN clients remove the IPv6 address. Its repair must not take the IPv4 traffic out of the tunnel.
func TestRepairOfAnAddressReplacesNoRoute(t *testing.T) {
	w, client, _ := aliased(t)
	w.ShIn(client.Space, "ip tuntap add tun0 mode tun; ip link set tun0 up; ip route replace default dev tun0")
	const look = "ip route; ip -6 route show proto 83; ip -br address show eth0 scope global"
	before := shell(t, client.Space, look)

	w.ShIn(client.Space, "ip -6 address flush dev eth0 scope global; ip -6 route flush proto 83")
	w.SetAliases("172.16.7.1", "172.16.200.2")
	if now := shell(t, client.Space, look); now != before {
		t.Errorf("repaired:\n%s\nbefore:\n%s", now, before)
	}
}

// observe prints the state of the machine's and the pod's network, without indexes and lifetimes.
func observe(t *testing.T, m *machine, p pod) string {
	const look = `ip -o link | awk '{ sub(/@.*/, "", $2); match($0, /link.ether [^ ]*/); print $2, $5, ($3 ~ /[<,]UP[,>]/), substr($0, RSTART, RLENGTH) }'
		ip -br address | grep -o '^[a-z]*\|2001:[^ ]*\|fd[^ ]*\|fe80::1/64\|fe80::153[^ ]*\|10[.][^ ]*'
		ip -6 route show proto 83; ip -6 route show type unreachable; ip -4 route show proto 83; ip neighbour show nud permanent`
	return m.sh(t, look+`; nft list ruleset; sysctl net.ipv6.conf.all.forwarding net.ipv4.ip_forward`) + shell(t, p.path, look)
}

// TestRunRepairs shows that Run repairs damage by itself.
func TestRunRepairs(t *testing.T) {
	c := newCluster(t, 2)
	c.routeAll()
	m, far := c.machines[0], c.machines[1].attach(1)
	p := m.attach(1)
	inside := serve(t, far.path, far.Address)
	whole := observe(t, m, p)

	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- m.Run(ctx) }()
	waitFor(t, "Run to watch", func() bool {
		// Changes before Run listens go unnoticed, so the test repeats them.
		m.sh(t, "nft flush table inet starling")
		return strings.Contains(m.log.String(), "repaired the network")
	})
	for _, name := range []string{
		"ruleset flushed", "routes flushed", "pod links deleted", "machine address gone", "pod links down", "pod links' MTU",
		"pod links' addresses",
	} {
		m.sh(t, damage[name])
		waitFor(t, "the repair of: "+name, func() bool { return observe(t, m, p) == whole })
	}
	reaches(t, p.path, inside, p.Address)
	cancel()
	if err := <-done; !errors.Is(err, context.Canceled) {
		t.Fatalf("Run: %v", err)
	}
}

// waitFor calls yes until it returns true or a timeout expires. Each call takes a few milliseconds.
func waitFor(t *testing.T, what string, yes func() bool) {
	t.Helper()
	for end := time.Now().Add(15 * time.Second); time.Now().Before(end); {
		if yes() {
			return
		}
	}
	t.Fatalf("timed out waiting for %s", what)
}

func TestDetachedPodIsNotRepaired(t *testing.T) {
	c := newCluster(t, 1)
	m := c.machines[0]
	p := m.attach(1)
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- m.Run(ctx) }()
	waitFor(t, "Run to watch", func() bool {
		m.sh(t, "nft flush table inet starling")
		return strings.Contains(m.log.String(), "repaired the network")
	})
	check(t, m.Detach(t.Context(), p.ID))
	m.sh(t, damage["machine address gone"])
	waitFor(t, "a repair", func() bool {
		return strings.Contains(m.sh(t, "ip -6 address show dev lo"), c.prefix.Addr().String()[:10])
	})
	cancel()
	<-done
	if _, err := os.Stat(p.path); !errors.Is(err, os.ErrNotExist) {
		t.Fatalf("%s: %v", p.path, err)
	}
}

// TestForeignThingsAreNotTouched shows that no operation changes objects that are not ours.
func TestForeignThingsAreNotTouched(t *testing.T) {
	c := newCluster(t, 2)
	m := c.machines[0]
	m.sh(t, `ip link add slpretend type veth peer name other; ip link set slpretend up; ip link set other up
		ip address add fd77::1/64 dev eth0 nodad; ip address add 10.63.0.1/24 dev other
		ip -6 route add fd78::/64 dev eth0; ip -6 route add fd79::/64 via fd77::2 proto static; ip -4 route add 10.99.0.0/24 dev eth0 proto 84
		ip -6 rule add from fd77::/64 table 99; ip -6 route add default dev eth0 table 99 proto 83
		nft add table inet starlings; nft add chain inet starlings forward '{ type filter hook forward priority 0; }'
		nft add table ip starling; nft add chain ip starling x`)
	look := func() string {
		return m.sh(t, `ip -br link | grep -v '^slp[0-9a-f]\{12\}'
			ip -br -4 address | sed 's, 192.0.0.7/32,,'; ip -6 address show dev eth0 to fd77::/64
			ip -6 route show table all | grep -v 'proto 83\|slp[0-9a-f]\{12\}\|fd[0-9a-f]*:[0-9a-f]*:[0-9a-f]*:[0-9a-f]*:\|fe80\|multicast\|anycast'; ip -6 route show table 99; ip -4 route | grep -v 'proto 83'
			ip -6 rule; nft list table inet starlings; nft list table ip starling`)
	}
	before := look()
	halfMadeNamespace(t)
	for range 2 {
		c.routeAll()
		p := m.attach(1)
		check(t, m.Routes(t.Context(), m.plan()))
		if now := look(); now != before {
			t.Fatalf("before:\n%s\nwhile pods run:\n%s", before, now)
		}
		check(t, m.Detach(t.Context(), p.ID))
		check(t, m.Purge(t.Context()))
		if now := look(); now != before {
			t.Fatalf("before:\n%s\nafter:\n%s", before, now)
		}
	}
	for _, ours := range []string{
		"ip -6 route show proto 83", "ip -6 address show dev lo scope global", "ip address show to 192.0.0.7",
		"nft list tables | grep 'inet starling$' || true",
	} {
		if out := m.sh(t, ours); strings.TrimSpace(out) != "" {
			t.Errorf("%s, after the purge: %s", ours, out)
		}
	}
}

// TestPurgeEndsForwarding shows that Purge restores the forwarding setting, except on a machine
// with a bridge.
func TestPurgeEndsForwarding(t *testing.T) {
	for before, want := range map[string]string{"echo 0": "0", "echo 1": "1", "ip link add br0 type bridge; echo 0": "1"} {
		t.Run(before, func(t *testing.T) {
			m := newCluster(t, 1).machines[0]
			m.sh(t, before+" >/proc/sys/net/ipv4/ip_forward")
			m.cfg.Forwarding = filepath.Join(t.TempDir(), "forwarding")
			m.restart()
			m.attach(1)
			m.restart()
			m.attach(1)
			if now := m.sh(t, "cat /proc/sys/net/ipv4/ip_forward"); strings.TrimSpace(now) != "1" {
				t.Fatalf("ip_forward is %s while a pod runs", now)
			}
			m.sh(t, "sysctl -qw net.ipv4.conf.all.accept_redirects=0") // as firewalls do
			check(t, m.Purge(t.Context()))
			if now := m.sh(t, "cat /proc/sys/net/ipv4/ip_forward"); strings.TrimSpace(now) != want {
				t.Errorf("ip_forward is %s after the purge", now)
			}
			if now := m.sh(t, "sysctl -n net.ipv4.conf.all.accept_redirects"); strings.TrimSpace(now) != "0" {
				t.Errorf("accept_redirects is %s after the purge", now)
			}
		})
	}
}

func TestSweepRemovesWhatIsNotKept(t *testing.T) {
	c := newCluster(t, 2)
	m, neighbour := c.machines[0], c.machines[1]
	keep, drop, half := m.attach(1), m.attach(2), m.attach(3)
	theirs := neighbour.attach(1)
	m.sh(t, "ip link delete "+netstack.HostLink(m.name, half.ID)) // only its namespace remains
	m.sh(t, "ip link add slp0123456789ab type veth peer name x")  // has no alias yet
	linkOnly := m.attach(4)
	check(t, linux.RemoveNamespace(linkOnly.path))

	m.restart()
	removed, err := m.Sweep(t.Context(), func(id string) bool { return id == keep.ID })
	check(t, err)
	want := []string{drop.ID, half.ID}
	if !slices.Contains(removed, drop.ID) || !slices.Contains(removed, half.ID) || slices.Contains(removed, keep.ID) {
		t.Errorf("removed %v, want %v", removed, want)
	}
	links := m.sh(t, "ip -br link")
	if n := strings.Count(links, "slp"); n != 1 || !strings.Contains(links, netstack.HostLink(m.name, keep.ID)) {
		t.Errorf("links that are left:\n%s", links)
	}
	for path, there := range map[string]bool{keep.path: true, drop.path: false, half.path: false, theirs.path: true} {
		if _, err := os.Stat(path); (err == nil) != there {
			t.Errorf("%s: %v", filepath.Base(path), err)
		}
	}
	reaches(t, m.node.Namespace, serve(t, keep.path, keep.Address), netstack.MachineAddress(m.own))
}

// TestAttachAfterAReboot shows that Attach replaces the plain file that a reboot leaves of a bound
// namespace.
func TestAttachAfterAReboot(t *testing.T) {
	c := newCluster(t, 1)
	m := c.machines[0]
	p := m.attach(1)
	check(t, m.Detach(t.Context(), p.ID))
	check(t, os.WriteFile(p.path, nil, 0o444))
	p = m.attachAs(p.PodNetwork)
	reaches(t, m.node.Namespace, serve(t, p.path, p.Address), netstack.MachineAddress(m.own))
}

// TestForwardingKeepsRouterAdvertisements shows that an advertised default route survives when
// forwarding starts, and that the machine still accepts router advertisements.
func TestForwardingKeepsRouterAdvertisements(t *testing.T) {
	c := newCluster(t, 2)
	m, router := c.machines[0], c.machines[1].node
	m.sh(t, "sysctl -qw net.ipv6.conf.eth0.accept_ra=1")
	learnt := func() bool { return strings.Contains(m.sh(t, "ip -6 route show default"), "proto ra") }
	waitFor(t, "the first advertisement", func() bool { advertise(t, router.Namespace); return learnt() })
	check(t, m.Routes(t.Context(), m.plan()))
	if !learnt() {
		t.Fatal("the default route was lost")
	}
	m.sh(t, "ip -6 route flush default")
	waitFor(t, "an advertisement while forwarding", func() bool { advertise(t, router.Namespace); return learnt() })
}

// advertise multicasts one router advertisement.
func advertise(t *testing.T, path string) {
	check(t, in(t, path, func() error {
		link, err := net.InterfaceByName("eth0")
		if err != nil {
			return err
		}
		link.Name = strconv.Itoa(link.Index) // package net caches the indexes of names across namespaces
		conn, _, err := ndp.Listen(link, ndp.LinkLocal)
		if err != nil {
			return err
		}
		defer conn.Close()
		return conn.WriteTo(&ndp.RouterAdvertisement{RouterLifetime: time.Hour}, nil, netip.IPv6LinkLocalAllNodes())
	}))
}

func TestStateTellsWhatIsMissing(t *testing.T) {
	c := newCluster(t, 2)
	c.routeAll()
	m := c.machines[0]
	p := m.attach(1)
	state, err := m.State(t.Context())
	check(t, err)
	for _, want := range []string{
		"uplinks eth0\n", "table inet starling\n", "sysctl net.ipv6.conf.all.forwarding=1\n",
		"route " + c.machines[1].own.String() + " via ", "pod " + p.ID + " (m1-1)\n", "  route " + netip.PrefixFrom(p.Address, 128).String() + " dev slp",
	} {
		if !strings.Contains(state, want) {
			t.Errorf("%q is not in\n%s", want, state)
		}
	}
	if strings.Contains(state, "missing") || strings.Contains(state, "left over") {
		t.Errorf("whole, but:\n%s", state)
	}
	m.sh(t, damage["ruleset flushed"]+";"+damage["routes flushed"]+";"+damage["a stray route of ours"])
	state, err = m.State(t.Context())
	check(t, err)
	for _, want := range []string{"missing: table inet starling\n", "missing: route " + c.machines[1].own.String(), "left over: route 2001:db8::/32"} {
		if !strings.Contains(state, want) {
			t.Errorf("%q is not in\n%s", want, state)
		}
	}
}

func TestPodsThatComeAndGoAreNoRepair(t *testing.T) {
	m := newCluster(t, 1).machines[0]
	m.attach(1)

	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan struct{})
	go func() {
		defer close(done)
		for ctx.Err() == nil {
			m.Repair(t.Context())
		}
	}()
	for n := 2; n < 8; n++ {
		check(t, m.Detach(t.Context(), m.attach(n).ID))
	}
	cancel()
	<-done

	if log := m.log.String(); strings.Contains(log, "repaired the network") {
		t.Errorf("nothing was damaged, but the log says:\n%s", log)
	}
}
