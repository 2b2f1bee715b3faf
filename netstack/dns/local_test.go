package dns

import (
	"context"
	"net/netip"
	"testing"

	"github.com/miekg/dns"

	"starling.dev/starling/api"
	"starling.dev/starling/netstack/service"
)

func TestLocalNamesAreKnownInTheirNamespaceOnly(t *testing.T) {
	pod := func(namespace, name, app, number string, slot int, running bool) service.Pod {
		return service.Pod{
			Key: api.Key{Kind: "Pod", Namespace: namespace, Name: name}, Parent: app, Slot: slot, Labels: map[string]string{"app": app},
			Address: addr("1:" + number), Alias: netip.MustParseAddr("172.16.9." + number), Running: running, Serving: running,
		}
	}
	spec := func(name string, names ...string) service.Spec {
		return service.Spec{
			Key: api.Key{Kind: "Service", Namespace: "shop", Name: name}, Select: map[string]string{"app": name},
			Local: service.LocalNames{Names: names, PodPrefixes: []string{"shop-" + name + "-"}, Domains: []string{"shop_default"}},
		}
	}

	d := service.NewDirectory()
	d.Update(service.Change{
		Synced: true,
		Pods: []service.Pod{
			pod("shop", "mail-0", "mail", "1", 0, true), pod("shop", "mail-1", "mail", "2", 1, false),
			pod("shop", "main-db-a", "main-db", "3", 0, false), pod("shop", "main-db-b", "main-db", "4", 0, true),
			pod("blog", "mail-0", "mail", "5", 0, true),
		},
		Services: []service.Spec{spec("mail", "mx.corp.test", "both.test"), spec("main-db", "both.test")},
	})
	s := newServer(t, func(c *Config) {
		c.Directory = d
		c.Upstream = func(_ context.Context, q *dns.Msg) (*dns.Msg, error) {
			return new(dns.Msg).SetRcode(q, dns.RcodeNameError), nil
		}
	})

	for query, want := range map[string]string{
		"MX.corp.test A":              "172.16.9.1",
		"mx.corp.test AAAA":           "NOERROR",
		"mx.corp.test MX":             "NOERROR",
		"mx.corp.test TXT":            "NXDOMAIN",
		"corp.test A":                 "NXDOMAIN",
		"both.test A":                 "172.16.9.1, 172.16.9.4",
		"shop-mail-1 A":               "172.16.9.1",
		"shop-mail-2 A":               "172.16.9.2",
		"shop-mail-3 A":               "NXDOMAIN",
		"shop-mail-0 A":               "NXDOMAIN",
		"shop-mail-01 A":              "NXDOMAIN",
		"shop-main-db-1 A":            "172.16.9.4",
		"main_db.shop_default A":      "172.16.9.4",
		"shop-mail-2.shop_default A":  "172.16.9.2",
		"mx.corp.test.shop_default A": "172.16.9.1",
		"mail.shop_other A":           "NXDOMAIN",
	} {
		if got := values(s.respond(t.Context(), addr("1:4"), question(query))); got != want {
			t.Errorf("%s gives %s, want %s", query, got, want)
		}
		if got := values(s.respond(t.Context(), addr("1:5"), question(query))); got != "NXDOMAIN" {
			t.Errorf("%s gives %s in another namespace", query, got)
		}
	}
}
