package sites

import (
	"net/netip"
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/site/routing"
)

func TestInternalSiteServesOnlyCallers(t *testing.T) {
	inner := named("orders", nil, to("/", "web"))
	inner.Internal = true
	f := newFront(t, inner)
	from := func(namespace string, c Caller) {
		c.Key, c.Addresses = api.Key{Namespace: namespace, Name: "cart-0"}, []netip.Addr{netip.MustParseAddr("192.0.2.1")}
		f.callers.Store(newCallers([]Caller{c}))
	}

	f.expect(f.send("GET orders.default/"), 404)

	from("default", Caller{})
	for _, host := range []string{"orders", "orders:80", "orders.default", "orders.default.svc", "ORDERS.default.svc.cluster."} {
		f.expect(f.send("GET "+host+"/", "X-Forwarded-Pod: other/admin"), 200, "X-Forwarded-Pod:[default/cart-0]")
	}

	from("other", Caller{Guarded: true, Permitted: f.endpoints(api.Key{Name: "web"}, "")})
	f.expect(f.send("GET orders/"), 404)
	f.expect(f.send("GET orders.default/"), 200, "other/cart-0")

	from("other", Caller{Guarded: true})
	f.expect(f.send("GET orders.default/"), 403, "no Allow permits")

	from("other", Caller{})
	f.traits = func(api.Key, string) Traits { return Traits{Guarded: true} }
	f.expect(f.send("GET orders.default/"), 403, "no Allow permits")
}

func TestInternalAndPublicSitesKeepTheirRequests(t *testing.T) {
	inner := named("orders", nil)
	inner.Internal = true
	h := newHandler(nil, nil)
	h.table.Store(newTable([]Site{inner, named("rest", nil), named("public", []string{"orders.default"})}))
	known, unknown, visitor := netip.MustParseAddr("fd00::1"), netip.MustParseAddr("fd00::2"), netip.MustParseAddr("192.0.2.1")
	h.cluster = netip.MustParsePrefix("fd00::/48")
	h.callers.Store(newCallers([]Caller{{Key: inner.Key, Addresses: []netip.Addr{known}}}))

	for _, c := range []struct {
		host   string
		sender netip.Addr
		secure bool
		want   string
	}{
		{"orders.default", known, false, "orders"}, {"orders.default", known, true, "public"}, {"orders", visitor, false, "rest"},
		{"orders", unknown, false, ""}, {"gone.default.svc.cluster", known, false, ""}, {"m1.machine.cluster", known, false, "rest"},
		{"node1", known, false, "rest"}, {"orders", unknown, true, "rest"},
	} {
		if s, _, ok := h.siteFor(c.host, c.sender, c.secure); ok != (c.want != "") || (ok && s.Name != c.want) {
			t.Errorf("%+v: got %s, %v", c, s.Name, ok)
		}
	}
}

func TestAClosedProjectAdmitsOnlyItsCallersAndLogins(t *testing.T) {
	pods := []netip.AddrPort{netip.MustParseAddrPort("[fd00::1]:80")}
	visitBy := func(c Caller) visit { return visit{site: api.Key{Namespace: "shop"}, route: &Route{}, caller: &c} }
	own, other := Caller{Key: api.Key{Namespace: "shop"}}, Caller{Key: api.Key{Namespace: "blog"}}

	for name, tt := range map[string]struct {
		visit visit
		want  int
	}{
		"its own pod":     {visitBy(own), 1},
		"another project": {visitBy(other), 0},
		"an admitted one": {visitBy(Caller{Key: other.Key, Admitted: pods}), 1},
		"a login":         {visitBy(own).authentication(routing.Forward{Namespace: "auth"}), 1},
	} {
		if got := tt.visit.reachable(pods, Traits{Closed: true}); len(got) != tt.want {
			t.Errorf("%s reaches %v, want %d pods", name, got, tt.want)
		}
	}
}
