//go:build system

package e2e

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"

	"starling.dev/starling/api"
)

// podOn returns a pod that serves HTTP on a machine.
func podOn(name, machine, more string) string {
	return podSpec{name: name, args: serve}.String() +
		fmt.Sprintf("  labels: {app: %s}\n  require: {node.hostname: %s}\n%s", name, machine, more)
}

// Pods call an internal site by its name, also with IPv4. Allows apply to the caller, on the pod's machine and on another.
func TestInternalSite(t *testing.T) {
	c := need(t)
	const alias = "  network: {alias: true}\n"
	c.remove(t, "allow/cart-to-web", "site/orders", "site/open", "service/web", "pod/web", "pod/cart", "pod/stranger", "pod/neighbour")
	c.apply(t, 1, "alice", join(
		podOn("web", "m1", alias), podOn("cart", "m2", alias), podOn("stranger", "m2", ""), podOn("neighbour", "m1", ""),
		service("web", ""), "kind: Site\nname: orders\nspec: {internal: true, to: \"web:http\"}\n"))
	for _, name := range []string{"web", "cart", "stranger", "neighbour"} {
		c.awaitReady(t, 1, name)
	}
	c.awaitFetch(t, "cart", "http://orders/", "hello from web")
	c.awaitFetch(t, "stranger", "http://orders.default/", "hello from web")

	machine := clientAt(func(f func() error) error { return c.lab.Within(3, f) }, netip.AddrPortFrom(c.lab.Address(2), 80))
	if answer, err := get(machine, "http://orders.default/"); err == nil {
		t.Errorf("a client that is no pod gets %q", answer)
	}

	c.apply(t, 1, "alice", "kind: Allow\nname: cart-to-web\nspec: {from: {labels: {app: cart}}, to: {labels: {app: web}}}\n")
	c.awaitFetch(t, "stranger", "http://orders/", "403")
	c.awaitFetch(t, "neighbour", "http://orders/", "403")
	c.awaitSaid(t, 1, "internal.site", "status", "machine/m1", "--net")

	// The site's open connections stay in any case, so end them.
	before := c.current(t, 1, "web").number("containers.app.pid")
	c.must(t, 1, "restart", "pod/web")
	c.await(t, 1, "web", "restarted", func(s seen) bool { return s.ready() && s.number("containers.app.pid") != before })
	c.awaitFetch(t, "cart", "http://orders/", "hello from web")

	// The caller's machine is admitted for internal sites only.
	c.apply(t, 1, "alice", "kind: Site\nname: open\nspec: {hosts: [open.test], to: \"web:http\"}\n")
	until(t, "a visitor of m2 is refused by the pod's machine", func() bool {
		answer, err := get(machine, "http://open.test/")
		if err == nil {
			t.Fatalf("a visitor gets %q", answer)
		}
		return strings.Contains(err.Error(), "502")
	})
}

// A site has addresses from a pool, at which it knows each visitor's own address, and which lead to no other port of the machine.
func TestSiteWithAPool(t *testing.T) {
	c := need(t)
	l := c.lan(t)
	ofService := c.serveFromPool(t)
	guest := l.Node(guestNumber)
	c.remove(t, "site/shop")
	c.apply(t, 1, "alice", fmt.Sprintf("kind: Site\nname: shop\nspec: {to: \"web:http\", pool: lan, allow: [%s, \"%s\"]}\n",
		guest.IPv4.Addr(), guest.IPv6.Addr()))
	s := c.await(t, 1, "site/shop", "ready", func(s seen) bool { return s.GetObject().GetVerdict() == "converged" })

	external := api.Fields(s.GetObject().GetStatus()).Strings("status.loops.sites.external")
	if len(external) != 2 || external[0] == ofService[0] || external[1] == ofService[1] {
		t.Fatalf("the site has the addresses %v, and a service has %v", external, ofService)
	}
	within := func(f func() error) error { return l.Within(guestNumber, f) }
	for _, address := range external {
		at := netip.MustParseAddr(address)
		until(t, "the site answers at "+address, func() bool {
			answer, _ := get(clientAt(within, netip.AddrPortFrom(at, 80)), "http://shop.example.com/")
			return strings.Contains(answer, "hello from web")
		})
		if _, err := get(clientAt(within, netip.AddrPortFrom(at, 7947)), "http://peer/"); err == nil || !strings.Contains(err.Error(), "dial") {
			t.Errorf("the peer's port at %s: %v", address, err)
		}
	}

	c.apply(t, 1, "alice", "kind: Site\nname: shop\nspec: {to: \"web:http\"}\n")
	c.await(t, 1, "site/shop", "without addresses", func(s seen) bool {
		return !api.Fields(s.GetObject().GetStatus()).Has("status.loops.sites.external")
	})
}
