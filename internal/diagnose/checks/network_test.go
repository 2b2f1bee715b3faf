package checks

import (
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/internal/spec/routing"
	"starling.dev/starling/netstack/service"
	"starling.dev/starling/netstack/site"
)

// begin asserts that each finding, with its severity and its object, begins with the wanted text.
func begin(t *testing.T, found []*apiv1.Finding, want ...string) {
	t.Helper()
	var got []string
	for _, f := range found {
		got = append(got, f.GetSeverity()+" "+f.GetWhat()+": "+f.GetRule())
	}
	if !slices.EqualFunc(got, want, strings.HasPrefix) {
		t.Errorf("got  %q\nwant %q", got, want)
	}
}

func TestWordsForRoutesThatServeNothing(t *testing.T) {
	web := api.Key{Kind: "Site", Namespace: "default", Name: "web"}
	begin(t, Rejections(site.Report{Rejecting: []site.RejectingRoute{
		{Site: web, Path: "/api", Status: 404, Persistent: true},
		{Site: web, Path: "/", Status: 404, Persistent: true},
		{Site: web, Path: "/admin", Status: 401, Persistent: true},
		{Site: web, Path: "/blog", Status: 301},
	}}, service.NewDirectory(), nil),
		"warning site/web: no recent request for /api has succeeded: its pods answer 404 Not Found; they get the path unchanged",
		"notice site/web: no recent request for / has",
		"notice site/web: no recent request for /admin has succeeded: its pods answer 401",
		"warning site/web: its pods redirect requests for /blog to the same URL")
}

func TestOnlyAHostLikeThatOfASiteIsReported(t *testing.T) {
	sites := []site.Site{{Key: api.Key{Kind: "Site", Namespace: "default", Name: "web"}, Hosts: []string{"shop.example.com", "*.example.org"}}}
	for _, host := range []string{"www.shop.example.com", "shpo.example.com", "shop.exmple.com", "example.org"} {
		begin(t, UnknownHosts(sites, site.Report{UnknownHosts: []string{host}}), "notice site/web: visitors ask for "+host)
	}
	begin(t, UnknownHosts(sites, site.Report{UnknownHosts: []string{"blog.example.com", "192.0.2.1", "shop.example.com", "www.example.org"}}))
}

func TestWordsForAddressesOfPools(t *testing.T) {
	a := netip.MustParseAddr("10.46.0.1")
	services := []service.Service{
		{Spec: service.Spec{Key: api.Key{Kind: "Service", Namespace: "default", Name: "web"}, Pool: "lan", External: []netip.Addr{a}}},
	}
	begin(t, Pools{Self: "m1"}.Check(services))

	const used = ": m1 does not answer for its address 10.46.0.1, because a printer uses it"
	begin(t, Pools{Self: "m1", InUse: map[netip.Addr]string{a: "a printer"}}.Check(services),
		"warning pool/lan"+used, "warning service/web"+used)

	const off = ": clients reach its address 10.46.0.1 only by a route: " +
		"it is in no subnet of m1, which answers for it (its LAN is 10.64.0.0/16)"
	pools := Pools{Self: "m1", OffLink: []netip.Addr{a}, Subnets: []netip.Prefix{netip.MustParsePrefix("10.64.0.0/16")}}
	begin(t, pools.Check(services), "notice pool/lan"+off, "notice service/web"+off)
}

func TestLossIsBlamedOnTheMachineWithMostLossyPaths(t *testing.T) {
	begin(t, Loss(map[string]int{"m1": 0, "m2": 3}))
	begin(t, Loss(map[string]int{"m1": 30, "m2": 25}), "warning network: 10 % or more of the packets to and from m1 and m2 are lost")
	begin(t, Loss(map[string]int{"m2": 0, "m3": 25}), "notice network: 10 % or more of the packets to and from m3 are lost")
}

func TestAPortThatExpectsTLS(t *testing.T) {
	report := site.Report{Rejecting: []site.RejectingRoute{{Path: "/", Status: 400, Pod: netip.MustParseAddrPort("[fd00::1]:8443")}}}
	for _, speaks := range []bool{true, false} {
		found := Rejections(report, service.NewDirectory(), func(netip.AddrPort) bool { return speaks })
		if strings.Contains(found[0].GetRule(), "port 8443 expects TLS") != speaks {
			t.Errorf("with TLS %v: %v", speaks, found)
		}
	}
}

func TestAdviceFitsTheOptionsOfARoute(t *testing.T) {
	web := api.Key{Kind: "Site", Namespace: "default", Name: "web"}
	for want, route := range map[string]site.RejectingRoute{
		"`stripPath: true`":        {Site: web, Path: "/api", Status: 404},
		"no mount hides its files": {Site: web, Path: "/api", Status: 404, Stripped: true},
		"`https: {enabled: true}`": {Site: web, Path: "/", Status: 400},
		"these answers itself":     {Site: web, Path: "/", Status: 400, Encrypted: true},
	} {
		report := site.Report{Rejecting: []site.RejectingRoute{route}}
		got := Rejections(report, service.NewDirectory(), func(netip.AddrPort) bool { return true })
		if !strings.Contains(got[0].String(), want) {
			t.Errorf("for %+v: %v, want %s", route, got[0], want)
		}
	}

	begin(t, Refusals(site.Report{Refusing: []site.RefusingRoute{{Site: web, Path: "/", Visitor: netip.MustParseAddr("192.0.2.7")}}}),
		"notice site/web: it has refused all recent requests for /, because `allow` lacks their addresses, such as 192.0.2.7")
}

func TestAnHtpasswdFileUnderOneNameIsRecognized(t *testing.T) {
	basic := &routing.Basic{Secret: "users", Users: map[string]string{"auth": "ada:$apr1$salt$" + strings.Repeat("a", 22)}}
	web := site.Site{Key: api.Key{Kind: "Site", Namespace: "default", Name: "web"}}
	web.Routes = []site.Route{{Path: "/", Options: &routing.Options{Basic: basic}}}
	begin(t, unusablePasswords(web), "warning site/web: the value auth of secret/users holds the htpasswd lines of other users")
}

func TestASiteNamesItsOwnLimits(t *testing.T) {
	web := api.Key{Kind: "Site", Namespace: "default", Name: "web"}
	report := site.Report{Limited: []site.LimitedRoute{
		{Site: web, Path: "/", Status: 413, Limit: 10 << 10}, {Site: web, Path: "/", Status: 504, Limit: int64(3 * time.Second)},
	}}
	begin(t, RouteLimits(report),
		"notice site/web: it keeps refusing requests for / with 413, because their bodies exceed `maxBody` of 10Ki",
		"notice site/web: it keeps ending requests for / with 504, because its pods take longer than `timeout` of 3s")
}

func TestRejectionsNameThePortOfAPodThatHasSeveral(t *testing.T) {
	at, directory := netip.MustParseAddrPort("[fd00::1]:9113"), service.NewDirectory()
	report := site.Report{Rejecting: []site.RejectingRoute{{Site: api.Key{Kind: "Site", Name: "web"}, Path: "/", Status: 404, Pod: at}}}
	for want, ports := range map[string]map[string]uint16{
		"404 Not Found": {"metrics": 9113},
		"; the requests go to port metrics (9113), and not to http (8080)": {"metrics": 9113, "http": 8080},
		"; the requests go to port 9113, and not to http (8080)":           {"http": 8080},
	} {
		directory.Update(service.Change{Pods: []service.Pod{{Key: api.Key{Kind: "Pod", Name: "web-0"}, Address: at.Addr(), Ports: ports}}})
		if got := Rejections(report, directory, nil)[0].GetRule(); !strings.HasSuffix(got, want) {
			t.Errorf("with the ports %v: %s", ports, got)
		}
	}
}
