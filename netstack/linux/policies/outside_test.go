//go:build system

package policies_test

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"strings"
	"syscall"
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/netstack"
	"starling.dev/starling/netstack/ipv4/clat"
	"starling.dev/starling/netstack/linux/hostports"
	"starling.dev/starling/netstack/linux/linuxtest"
	"starling.dev/starling/netstack/policy"
	"starling.dev/starling/netstack/service"
)

// outside is a world with a computer on its LAN, which answers at 192.0.2.2, .3 and .130, and at 2001:db8:7::2 and ::3.
// That computer and the machine serve TCP ports 53, 80 and 81, and UDP ports 53 and 80.
type outside struct {
	*world
	stranger string
	nat64    *clat.Device // nil until translate
}

func newOutside(t *testing.T) *outside {
	w := &outside{world: newWorld(t)}
	for i := range w.pods {
		w.pods[i].ID = w.Pods[i].Name
	}

	w.stranger = w.Stranger()
	w.ShIn(w.stranger, "ip addr add 192.0.2.3/24 dev eth0; ip addr add 192.0.2.130/24 dev eth0")
	w.ShIn(w.stranger, "ip addr add 2001:db8:7::3/64 dev eth0 nodad preferred_lft 0") // UDP is answered from ::2

	// To forward, the machine needs a link-local address. The one that the kernel adds is usable only after a second.
	w.Sh("ip addr add fe80::7/64 dev lan0 nodad")
	for path, name := range map[string]string{w.stranger: "stranger", w.Machine: "machine"} {
		for _, port := range []uint16{53, 80, 81} {
			w.ServeAs(path, name, port)
		}
		w.ServeUDPAs(path, name, 53)
		w.ServeUDPAs(path, name, 80)
	}
	return w
}

// translate makes some pods reach IPv4 through a NAT64.
func (w *outside) translate(cfg clat.Config, pods ...int) {
	cfg.Machine, cfg.Log = w.Machine, slog.New(slog.DiscardHandler)
	device, err := clat.New(cfg)
	check(w.T, err)

	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- device.Run(ctx) }()
	select {
	case <-device.Ready():
	case err := <-ended:
		w.T.Fatal(err)
	}
	w.T.Cleanup(func() {
		cancel()
		check(w.T, <-ended)
	})

	for _, i := range pods {
		w.SetIPv4(i, netstack.IPv4CLAT)
		check(w.T, device.Add(clat.Pod{ID: w.Pods[i].Name, Space: w.Pods[i].Space, Address: w.Pods[i].Address}))
	}
	w.nat64 = device
}

func (w *outside) source(p service.Pod) policy.Source {
	s := policy.Source{Link: netstack.HostLink(self, p.ID)}
	if w.nat64 != nil {
		s.NAT64 = w.nat64.Addresses(p.ID)
	}
	return s
}

func (w *outside) limits(allows ...policy.Allow) policy.Plan {
	plan := w.plan(allows...)
	plan.Limits = policy.MakeLimits(self, w.pods, allows, w.source)
	return plan
}

func (w *outside) limit(allows ...policy.Allow) {
	w.T.Helper()
	check(w.T, w.table.Set(w.T.Context(), w.limits(allows...)))
}

// clientMay returns an Allow for pod 0. A range that begins with "!" is an exception.
func clientMay(name, ranges string, ports ...policy.Port) policy.Allow {
	a := policy.Allow{Key: api.Key{Kind: "Allow", Namespace: "shop", Name: name}, Ports: ports, Outside: &policy.Outside{}}
	a.From, a.To = policy.Side{Namespace: "shop", Labels: map[string]string{"app": "client"}}, policy.Side{Namespace: "shop"}
	for text := range strings.FieldsSeq(ranges) {
		if except, ok := strings.CutPrefix(text, "!"); ok {
			a.Outside.Except = append(a.Outside.Except, netip.MustParsePrefix(except))
		} else {
			a.Outside.Ranges = append(a.Outside.Ranges, netip.MustParsePrefix(text))
		}
	}
	return a
}

// reaches asserts that a pod's connections to some addresses with ports succeed, or are refused at once. "udp/" selects UDP.
func (w *outside) reaches(pod int, want bool, targets ...string) {
	w.T.Helper()
	for _, target := range targets {
		err := w.try(pod, target)
		refused := errors.Is(err, syscall.ECONNREFUSED) || errors.Is(err, syscall.EHOSTUNREACH) || errors.Is(err, syscall.EACCES)
		if (want && err != nil) || (!want && !refused) {
			w.T.Errorf("%s to %s: %v, want it to get through: %v", w.name(pod), target, err, want)
		}
	}
}

func (w *outside) try(pod int, target string) error {
	address, isUDP := strings.CutPrefix(target, "udp/")
	to := netip.MustParseAddrPort(address)
	if !isUDP {
		_, _, err := w.Ask(w.Pods[pod].Space, to)
		return err
	}

	conn, err := w.Dial(w.Pods[pod].Space, "udp", to)
	check(w.T, err)
	defer conn.Close()
	_, err = linuxtest.Say(conn)
	return err
}

var tcp80, udp80 = policy.Port{Protocol: "tcp", Port: 80}, policy.Port{Protocol: "udp", Port: 80}

func TestLimitedPodReachesOnlyWhatItsAllowsName(t *testing.T) {
	w := newOutside(t)
	for _, tt := range []struct {
		name    string
		allows  []policy.Allow
		yes, no string
	}{
		{"without a limit", []policy.Allow{allow("shop", "shop", "shop")}, "192.0.2.2:80 [2001:db8:7::2]:80 192.0.2.1:80", ""},
		{"nothing", []policy.Allow{clientMay("a", "")}, "",
			"192.0.2.2:80 [2001:db8:7::2]:80 udp/192.0.2.2:80 udp/[2001:db8:7::2]:80 192.0.2.2:53"},
		{"addresses", []policy.Allow{clientMay("a", "192.0.2.2/32 2001:db8:7::2/128")},
			"192.0.2.2:80 192.0.2.2:81 udp/192.0.2.2:80 [2001:db8:7::2]:80", "192.0.2.3:80 [2001:db8:7::3]:80"},
		{"ranges", []policy.Allow{clientMay("a", "192.0.2.0/25 2001:db8:7::2/127")},
			"192.0.2.3:80 192.0.2.1:80 [2001:db8:7::3]:80", "192.0.2.130:80 [2001:db8:7::1]:80"},
		{"ports", []policy.Allow{clientMay("a", "0.0.0.0/0 ::/0", tcp80)},
			"192.0.2.2:80 [2001:db8:7::2]:80", "192.0.2.2:81 [2001:db8:7::2]:81 udp/192.0.2.2:80"},
		{"one family", []policy.Allow{clientMay("a", "::/0")}, "[2001:db8:7::2]:80", "192.0.2.2:80"},
		{"exceptions", []policy.Allow{clientMay("a", "0.0.0.0/0 ::/0 !192.0.2.0/25 !2001:db8:7::3/128")},
			"192.0.2.130:80 [2001:db8:7::2]:80", "192.0.2.2:80 [2001:db8:7::3]:80"},
		{"Allows add up", []policy.Allow{clientMay("a", "0.0.0.0/0 !192.0.2.0/25"), clientMay("b", "192.0.2.2/32", udp80)},
			"192.0.2.130:80 udp/192.0.2.2:80", "192.0.2.2:80"},
		{"an Allow between pods opens nothing outside", []policy.Allow{clientMay("a", ""), allow("shop", "shop", "*")},
			"", "192.0.2.2:80 [2001:db8:7::2]:80"},
	} {
		t.Log(tt.name)
		w.limit(tt.allows...)
		w.reaches(0, true, strings.Fields(tt.yes)...)
		w.reaches(0, false, strings.Fields(tt.no)...)
		for _, other := range []int{1, 3} { // with other labels, and in another namespace
			w.reaches(other, true, "192.0.2.2:80", "[2001:db8:7::2]:80")
		}
	}
}

func TestLimitLeavesTheClusterAndIncomingConnectionsAlone(t *testing.T) {
	w := newOutside(t)
	ports, err := hostports.New(hostports.Config{Machine: w.Machine, Cluster: w.Cluster, Source: netstack.MachineAddress(w.Own)})
	check(t, err)
	defer ports.Close()
	published := []netstack.HostPort{{Host: 8080, Pod: w.Pods[0].Address, IPv4: w.Pods[0].IPv4, Port: 80}}
	check(t, ports.Set(netstack.Entrances{Ports: published}))

	plan := w.limits(clientMay("a", ""))
	plan.Close(published)
	plan.Beyond = []netip.Addr{netip.MustParseAddr("2001:db8:7::3")} // a pod of another machine, in mode lan
	check(t, w.table.Set(t.Context(), plan))

	w.may(0, 1, 80, true)
	w.may(0, 3, 80, true)
	w.may(4, 0, 80, true)
	w.reaches(0, true, "[2001:db8:7::3]:80")
	for _, a := range []netip.Addr{linuxtest.LAN4, linuxtest.LAN6} {
		if _, _, err := w.Ask(w.stranger, netip.AddrPortFrom(a, 8080)); err != nil {
			t.Errorf("a stranger to the host port at %s: %v", a, err)
		}
	}

	w.limit(clientMay("a", "::/0"), allow("shop", "shop/client", "shop/db"))
	w.may(0, 1, 80, true)
	w.may(0, 2, 80, false)
}

func TestMachinesAreOutsideButNamesResolve(t *testing.T) {
	w := newOutside(t)
	own := netstack.MachineAddress(w.Own)
	other := netstack.MachineAddress(netstack.MachinePrefix(w.Cluster, []byte("another machine's key, long enough")))
	w.ShIn(w.stranger, "ip addr add "+other.String()+" dev eth0 nodad")
	w.Sh("ip route add " + other.String() + " via 2001:db8:7::2")
	at := func(a netip.Addr, port uint16) string { return netip.AddrPortFrom(a, port).String() }
	machines := []string{at(own, 80), at(other, 80), at(other, 53), at(netstack.MachineIPv4, 80), "192.0.2.1:80", "[2001:db8:7::1]:80"}
	w.reaches(0, true, machines...)

	w.pods[0].Nameservers = []string{"192.0.2.2"}
	plan := w.limits(clientMay("a", ""))
	plan.Machines = []netip.Addr{other}
	check(t, w.table.Set(t.Context(), plan))

	w.reaches(0, false, machines...)
	w.reaches(0, true, at(own, 53), "udp/"+at(own, 53), "192.0.2.2:53", "udp/192.0.2.2:53")
	w.reaches(0, false, "192.0.2.2:80", "192.0.2.3:53")
}

func TestLimitCoversAPodWithAnAlias(t *testing.T) {
	w := newOutside(t)
	w.SetAliases("172.16.4.1", "172.16.4.2")
	w.limit(clientMay("a", "192.0.2.2/32"))

	w.reaches(0, true, "192.0.2.2:80", "172.16.4.2:80")
	w.reaches(0, false, "192.0.2.3:80", "[2001:db8:7::2]:80", netip.AddrPortFrom(linuxtest.MachineAlias, 80).String())
}

func TestLimitHoldsThroughTheNAT64(t *testing.T) {
	for name, cfg := range map[string]clat.Config{"fast path": {}, "TUN links": {TUNOnly: true}} {
		t.Run(name, func(t *testing.T) {
			w := newOutside(t)
			w.translate(cfg, 0, 1)
			permitted := []string{"192.0.2.2:80", "[64:ff9b:1::192.0.2.2]:80", "udp/192.0.2.2:80", "udp/[64:ff9b:1::192.0.2.2]:80"}
			others := []string{"192.0.2.3:80", "[64:ff9b:1::192.0.2.3]:80", "udp/192.0.2.2:53", "[64:ff9b:1::192.0.2.2]:81", "192.0.2.1:80"}

			for _, ranges := range []string{"192.0.2.2/32", "192.0.2.2/32 ::/0"} {
				w.limit(clientMay("a", ranges, tcp80, udp80))
				w.reaches(0, true, permitted...)
				w.reaches(0, false, others...)
				w.reaches(1, true, others...)
			}

			counts, _, err := w.nat64.Fast()
			check(t, err)
			if fast := counts.Out4 > 0 && counts.Out6 > 0; fast == cfg.TUNOnly {
				t.Errorf("the fast path has counted %+v", counts)
			}
		})
	}
}

// A published pod without IPv4 has an address in the NAT64, which is only for its answers.
func TestLimitedPodWithoutIPv4StaysOutOfTheNAT64(t *testing.T) {
	w := newOutside(t)
	w.translate(clat.Config{})
	w.SetIPv4(0, netstack.IPv4None)
	_, err := w.nat64.Lead([]netip.Addr{w.Pods[0].Address})
	check(t, err)

	w.limit(clientMay("a", "::/0"))
	w.reaches(0, false, "[64:ff9b:1::192.0.2.1]:80")
}

// A peer that starts does not know the addresses of its pods in the NAT64 yet, while the fast path continues.
func TestLimitHoldsWhileAddressesAreUnknown(t *testing.T) {
	w := newOutside(t)
	w.translate(clat.Config{}, 0, 1)
	starting := func(p service.Pod) policy.Source {
		if p.ID == w.Pods[0].Name {
			return policy.Source{Link: w.source(p).Link, Pending: true}
		}
		return w.source(p)
	}
	check(t, w.table.Set(t.Context(), policy.Plan{Limits: policy.MakeLimits(self, w.pods, []policy.Allow{clientMay("a", "")}, starting)}))
	w.Reload()

	var timeout net.Error
	if err := w.try(0, "192.0.2.2:80"); !errors.As(err, &timeout) || !timeout.Timeout() {
		t.Errorf("the limited pod got %v, want no answer", err)
	}
	w.reaches(1, true, "192.0.2.2:80", "[64:ff9b:1::192.0.2.2]:80")
}

func TestOpenConnectionsToTheOutsideContinue(t *testing.T) {
	w := newOutside(t)
	w.translate(clat.Config{}, 0)
	w.limit(clientMay("a", "0.0.0.0/0 ::/0"))

	targets := []string{"192.0.2.2:80", "[64:ff9b:1::192.0.2.2]:80", "[2001:db8:7::2]:80"}
	var open []net.Conn
	for _, target := range targets {
		conn, err := w.Dial(w.Pods[0].Space, "udp", netip.MustParseAddrPort(target))
		check(t, err)
		defer conn.Close()
		_, err = linuxtest.Say(conn)
		check(t, err)
		open = append(open, conn)
	}

	w.limit(clientMay("a", ""))
	for _, conn := range open {
		if _, err := linuxtest.Say(conn); err != nil {
			t.Errorf("the open flow to %s was cut: %v", conn.RemoteAddr(), err)
		}
	}
	w.reaches(0, false, targets...)
}

func TestSavedLimitsWorkAndRecordRefusals(t *testing.T) {
	w := newOutside(t)
	plan := w.limits(clientMay("a", "0.0.0.0/0 2001:db8:7::2/127 !192.0.2.0/25 !2001:db8:7::3/128", tcp80))
	check(t, w.table.Set(t.Context(), plan))
	check(t, w.table.Sync(t.Context(), plan))
	if n := w.table.Writes(); n != 1 {
		t.Errorf("a plan that is in force was written again: %d transactions", n)
	}

	refusals := []policy.Attempt{
		{From: w.Pods[0].IPv4, To: netip.MustParseAddr("192.0.2.2"), Port: tcp80, Outside: true},
		{From: w.Pods[0].Address, To: netip.MustParseAddr("2001:db8:7::2"), Port: udp80, Outside: true},
	}
	try := func() {
		w.reaches(0, true, "192.0.2.130:80", "[2001:db8:7::2]:80")
		w.reaches(0, false, "192.0.2.2:80", "udp/[2001:db8:7::2]:80")
	}
	try()
	w.recorded(w.table.RefusedOutside, refusals...)

	w.Reload()
	try()
	repeated := slices.Clone(refusals)
	repeated[0].Repeated, repeated[1].Repeated = true, true
	w.recorded(w.table.RefusedOutside, repeated...)
}
