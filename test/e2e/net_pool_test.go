//go:build system

package e2e

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"starling.dev/starling/api"
)

// serveFromPool starts three pods behind a service of a pool, and returns its IPv6 and IPv4 address on the LAN.
func (c *cluster) serveFromPool(t testing.TB) (external []string) {
	t.Helper()
	l := c.lan(t)
	if err := l.Up(t.Context()); err != nil {
		t.Fatal(err)
	}
	six, four := l.Node(1).IPv6.Addr().As16(), l.Node(1).IPv4.Addr().As4()
	six[15], six[14], four[3], four[2] = 0x10, 0xee, 16, 0xee
	pool := fmt.Sprintf("kind: Pool\nname: lan\nspec: {prefixes: [\"%s/124\", %s/28]}\n", netip.AddrFrom16(six), netip.AddrFrom4(four))
	c.remove(t, "pod/web1", "pod/web2", "pod/web3", "service/web", "pool/lan")
	c.apply(t, 1, "alice", join(pool, web("web1"), web("web2"), web("web3"), service("web", "  pool: lan\n")))
	for _, name := range []string{"web1", "web2", "web3"} {
		c.awaitReady(t, 1, name)
	}
	s := c.await(t, 1, "service/web", "ready", func(s seen) bool { return s.GetObject().GetVerdict() == "converged" })
	external = api.Fields(s.GetObject().GetStatus()).Strings("status.external")
	if len(external) != 2 {
		t.Fatalf("the service has addresses %v, want one of each family", external)
	}
	return external
}

// A service has an IPv6 and an IPv4 address of the LAN. A client outside of the cluster reaches its pods there.
// One machine answers for each address. If it is lost, another one does. BenchmarkLoadBalancer measures how soon.
func TestLoadBalancer(t *testing.T) {
	c := need(t)
	l := c.lan(t)
	external := c.serveFromPool(t)
	stranger := lanClient(l, guestNumber, time.Second)
	holders := map[string]int{}
	t.Cleanup(func() {
		for n := 1; n <= machines && t.Failed(); n++ {
			t.Logf("m%d: %s", n, c.ask(t, n, "", "status", fmt.Sprintf("machine/m%d", n), "--net").out)
		}
	})
	for _, address := range external {
		url := "http://" + netip.AddrPortFrom(netip.MustParseAddr(address), 80).String() + "/"
		until(t, "a client on the LAN gets an answer from "+url, func() bool {
			_, err := get(stranger, url)
			return err == nil
		})
		by := map[string]bool{}
		until(t, "all pods answer at "+url, func() bool {
			answer, err := get(lanClient(l, guestNumber, busy), url)
			if err != nil {
				t.Fatalf("from %s: %v", url, err)
			}
			by[answer] = true
			return len(by) == 3
		})
		if _, err := get(stranger, strings.Replace(url, ":80/", ":81/", 1)); err == nil {
			t.Errorf("a port that the service does not have answers at %s", address)
		}
		holders[address] = c.holderOf(t, address)
		if _, err := get(lanClient(l, holders[address], busy), url); err != nil {
			t.Errorf("from the machine that answers for %s: %v", address, err)
		}
	}

	c.whole(t)
	for _, address := range external {
		url := "http://" + netip.AddrPortFrom(netip.MustParseAddr(address), 80).String() + "/"
		for _, loss := range [][]string{{"kill"}, {"kill", "--peer"}} {
			c.losesHolder(t, loss, holders[address], address)
			until(t, "a client on the LAN gets an answer from "+url, func() bool {
				_, err := get(stranger, url)
				return err == nil
			})
		}
	}
}

// losesHolder kills the machine that answers for an address, or only its peer, and waits until another machine
// answers. To detect that, it connects to a port that the service doesn't have, which the machine refuses. A
// port of the service could lead to a pod that was lost, too, until gossip reports it.
// It returns how long no machine answered.
func (c *cluster) losesHolder(t testing.TB, loss []string, lost int, address string) (unheld time.Duration) {
	t.Helper()
	l := c.lan(t)
	refuses := func() bool {
		return errors.Is(l.Within(guestNumber, func() error {
			conn, err := net.DialTimeout("tcp", netip.AddrPortFrom(netip.MustParseAddr(address), 81).String(), 500*time.Millisecond)
			if err == nil {
				conn.Close()
			}
			return err
		}), unix.ECONNREFUSED)
	}
	until(t, address+" refuses what is no port of the service", refuses)
	begin := time.Now()
	c.laboratory(t, loss[0], append(loss[1:], fmt.Sprint(lost))...)
	until(t, "another machine answers for "+address, func() bool {
		return slices.ContainsFunc(others(lost), func(n int) bool { return c.holds(t, n, address) }) && refuses()
	})
	unheld = time.Since(begin)
	c.laboratory(t, "start", fmt.Sprint(lost))
	for n := 1; n <= machines; n++ {
		c.awaitPhase(t, n, fmt.Sprintf("m%d", lost), "ready")
	}
	until(t, "the first machine alone answers again", func() bool {
		return c.holds(t, lost, address) && !slices.ContainsFunc(others(lost), func(n int) bool { return c.holds(t, n, address) })
	})
	return unheld
}

// others returns all machines but one.
func others(but int) (list []int) {
	for n := 1; n <= machines; n++ {
		if n != but {
			list = append(list, n)
		}
	}
	return list
}

// holderOf returns the only machine that answers for an address.
func (c *cluster) holderOf(t testing.TB, address string) (holder int) {
	t.Helper()
	list := c.holdersOf(t, address)
	if len(list) != 1 {
		t.Fatalf("the machines %v answer for %s, want one", list, address)
	}
	return list[0]
}

// holdersOf returns the machines that answer for an address. There may briefly be none or two after a machine
// was lost or is back.
func (c *cluster) holdersOf(t testing.TB, address string) (list []int) {
	t.Helper()
	for n := 1; n <= machines; n++ {
		if c.holds(t, n, address) {
			list = append(list, n)
		}
	}
	return list
}

func (c *cluster) holds(t testing.TB, n int, address string) bool {
	t.Helper()
	return strings.Contains(c.ask(t, n, "", "status", fmt.Sprintf("machine/m%d", n), "--net").out, "load balancer "+address)
}
