package facts

import (
	"context"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/diagnose/observe"
	"starling.dev/starling/feature/sites"
	outcome "starling.dev/starling/feature/sites/traffic"
	"starling.dev/starling/kinds/site/routing"
	"starling.dev/starling/netstack/service"
)

type fixedProxy struct {
	sites []sites.Site
	rows  []outcome.Outcome
}

func (p fixedProxy) Sites() []sites.Site            { return p.sites }
func (p fixedProxy) Health() (string, sites.Report) { return "", sites.Report{Outcomes: p.rows} }

func TestOnlyWhyOfAFailingSiteConnectsToItsPod(t *testing.T) {
	shop := api.Key{Kind: "Site", Name: "shop"}
	for name, c := range map[string]struct {
		about    api.Key
		result   outcome.Result
		options  *routing.Options
		connects int64
		findings int
	}{
		"it sends errors": {about: shop, result: outcome.ServerError, connects: 1},
		"it speaks TLS":   {about: shop, result: outcome.Closed, connects: 1, findings: 1},
		"bots get 404":    {about: shop, result: outcome.Rejected},
		"it has a guard":  {about: shop, result: outcome.ServerError, options: &routing.Options{}},
		"another object":  {about: api.Key{Kind: "Site", Name: "blog"}, result: outcome.Closed},
	} {
		var connects atomic.Int64
		server := httptest.NewUnstartedServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
		server.Config.ConnContext = func(ctx context.Context, _ net.Conn) context.Context {
			connects.Add(1)
			return ctx
		}
		if c.result == outcome.Closed {
			server.StartTLS()
		} else {
			server.Start()
		}
		t.Cleanup(server.Close)

		at := netip.MustParseAddrPort(server.Listener.Addr().String())
		facts := Traffic{Directory: service.NewDirectory(), Self: func() string { return "m1" }, Proxy: fixedProxy{
			sites: []sites.Site{{Key: shop, Routes: []sites.Route{{Path: "/", Options: c.options}}}},
			rows:  []outcome.Outcome{{Site: shop, Path: "/", Pod: at, Result: c.result, Request: "GET /", Count: 20, Streak: 20}},
		}}
		facts.Directory.Update(service.Change{Pods: []service.Pod{{Key: api.Key{Kind: "Pod", Name: "web"}, Address: at.Addr()}}})

		check := facts.probeCheck()
		check.Probe(t.Context(), c.about)
		if found, err := observe.Find(t.Context(), check); err != nil || len(found) != c.findings || connects.Load() != c.connects {
			t.Errorf("%s: %d connections give %v, %v", name, connects.Load(), found, err)
		}
	}
}

func TestAnErrorPageIsQuotedWithoutSecrets(t *testing.T) {
	for page, want := range map[string]string{
		"<title>Maintenance</title><style>p {}</style><p>Back &amp; up": "Maintenance Back & up",
		"hunter&#50;2 is wrong":                         "*** is wrong",
		strings.Repeat("so ", 76) + "db://app:other@db": "",
		"<h1>502 Bad Gateway</h1>":                      "",
	} {
		if got := pageText(http.StatusBadGateway, page, strings.NewReplacer("hunter22", "***").Replace); got != want {
			t.Errorf("%s: got %q", page, got)
		}
	}
}
