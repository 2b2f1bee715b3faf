package compose

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/site"
)

const emailLine = emailVariable + "=a@a.test"

func TestTheExtensionGivesAServiceItsSite(t *testing.T) {
	for _, c := range []struct{ settings, variable, want string }{
		{"x-site: a.test", "", `hosts=["a.test"]; /.to="web:exposed-web"; /.noTimeout=true; no tls; no services.`},
		{"x-site: [b.test, A.test], expose: [90, 80]", emailLine, `/.to="web:p80"; acme.email="a@a.test"`},
		{"x-site: a.test, ports: ['53:53/udp', '90:90'], expose: [70/udp]", "", `/.to="web:p90"`},
		{"x-site: a.test, ports: ['53:53/udp', '90:90'], expose: [53/tcp]", "", `/.to="web:p53"`},
		{"x-site: a.test, ports: ['53:53/udp']", "", `/.to="web:exposed-web"`},
		{"x-site: http://a.test", emailLine, "/.to; no tls"},
		{"x-site: {hosts: a.test, port: $V, timeout: 5s}", "V=81", `/.to="web:p81"; /.timeout="5s"; no noTimeout`},
		{"x-site: {hosts: [a.test], compress: $V, maxBody: 1Mi}", "V=true", `compress=true; maxBody="1Mi"`},
		{"x-site: {hosts: [a.test], headers: {response: {x-frame-options: DENY}}}", "", `x-frame-options="DENY"`},
		{"x-site: {hosts: [a.test], tls: {secret: own}}", emailLine, `tls.secret="own"; no acme`},
		{"x-site: {hosts: [a.test], tls: {acme: {dns: {provider: cloudflare, secret: s}}}}", emailLine, "acme.email; dns.provider"},
		{"x-site: {hosts: [a.test], port: 443, tls: {passthrough: true}}", emailLine, `to="web:p443"; no acme`},
		{"x-site: {hosts: [a.test, b.test], canonicalHost: b.test}", emailLine, `canonical.to="https://b.test"; acme.email; no web`},
		{"x-site: {hosts: [a.test, b.test], canonicalHost: a.test}", "", "/.to; no canonical"},
		{"x-site: a.test, x-error-page: ./one.yaml", "", "errorPage.config"},

		{"x-site: https://a.test", "", "services.web.x-site: this route is for HTTPS alone"},
		{"x-site: $UNSET", "", "services.web.x-site: a host is missing; UNSET is not set"},
		{"x-site: a.$UNSET", "", "ends with a dot"},
		{"x-site: true", "", "a host is missing"},
		{"x-site: []", "", "a host is missing"},
		{"x-site: {host: a.test}", "", "{hosts: [shop.example.org]"},
		{"x-site: a.test/shop", "", "x-site.hosts: ; not the name of a host"},
		{"x-site: {hosts: [a.test], port: http}", "", "x-site.port: "},
		{"x-site: {hosts: [a.test], to: 'b:80'}", "", "x-site.to: "},
		{"x-site: {hosts: [a.test], alow: [10.0.0.0/8]}", "", "x-site.alow: ; allow"},
		{"x-site: {hosts: [a.test], allow: null}", "", "x-site.allow: "},
		{"x-site: {hosts: [a.test], allow: [$UNSET]}", "", "x-site.allow: "},
		{"x-site: {hosts: [a.test], auth: {basic: $UNSET}}", "", "x-site.auth.basic: "},
		{"x-site: {hosts: [a.test], canonicalHost: b.test}", "", "x-site.canonicalHost: "},
		{"x-site: {hosts: ['http://a.test'], tls: {secret: own}}", "", "asks for HTTP"},
		{"x-site: {hosts: [a.test], headers: {request: {A: $API_SECRET}}}", "", "API_SECRET is not set"},
		{"x-site: {hosts: [a.test], headers: {request: {A: $API_SECRET}}}", "API_SECRET=a-very-long-token", "would show every viewer"},
		{"x-site: a.test, network_mode: host", "", "the service's port is unknown"},
		{"x-site: a.test, labels: {" + ruleLabel + "}", "", "name a.test more than once"},
		{"x-site: bücher.test}, other: {image: a, x-site: xn--bcher-kva.test", "", "in other and web"},
		{"x-site: a.test}, other: {image: a, x-site: a.test", "", "in other and web"},
	} {
		p, err := read(t, "web: {image: a, "+c.settings+"}", Options{Environment: strings.Fields(c.variable)})
		expect(t, c.settings, outcome(t, byKind{}, p, err), c.want)
	}
}

func TestEachFaultOfTheExtensionIsReportedOnce(t *testing.T) {
	_, err := read(t, "web: {image: a, x-site: {hosts: [a.test/a, b.test/b], retries: 99}}", Options{})
	for _, part := range []string{"a.test/a", "b.test/b", "x-site.retries"} {
		if err == nil || strings.Count(err.Error(), part) != 1 {
			t.Errorf("got %v, want %s once", err, part)
		}
	}
}

func TestTheExtensionTakesInternationalHosts(t *testing.T) {
	p := converts(t, "web: {image: a, x-site: {hosts: [Bücher.test, bächer.test, 日本.test], canonicalHost: xn--bcher-kva.test}}", nil)
	for _, host := range []string{"xn--bcher-kva.test", "xn--bcher-gra.test", "xn--wgv71a.test"} {
		f, want := p.Objects[siteKey("p", host)], "//xn--bcher-kva.test"
		if want == "//"+host {
			want = ""
		}
		if f["spec.hosts"] != api.List(host) || f.String("spec.redirects.canonical.to") != want {
			t.Errorf("the site of %s is %v, want the redirect %q", host, f, want)
		}
	}
}

func TestTheRoutesOfTheExtensionInheritItsGuards(t *testing.T) {
	p := converts(t, `api: {image: a, expose: [70], networks: [n]}, web: {image: a, x-site: {hosts: [a.test], port: 80,
  allow: [10.0.0.0/8], auth: {basic: users}, routes: {
    api: {path: /api, to: "api:90"}, open: {path: /open, auth: {none: true}, allow: [0.0.0.0/0]}}}}}
networks: {n: {}`, map[string]string{
		"Service/api spec.ports.p90.port": "90", "Allow/auth-api spec.ports.tcp-90.port": "90", "Allow/clients-web spec.ports.tcp-80.port": "80",
	})

	f := p.Objects[siteInP]
	for _, r := range site.Routes(f) {
		o, isOpen := site.Options(siteInP, f, r), r.Path == "/open"
		if (o.Basic == nil) != isOpen || (o.Allow[0].Bits() == 0) != isOpen {
			t.Errorf("the route for %s has %+v", r.Path, o)
		}
	}
}

func TestTheSiteOfTheExtensionFollowsTheFile(t *testing.T) {
	h := homelab{objects: map[api.Key]api.Fields{}}
	key := siteKey("shop", "a.test")
	file := func(settings string) string { return "services: {web: {image: a, expose: [80], " + settings + "}}" }

	h.applyFile(t, "shop", file("labels: {"+ruleLabel+"}"))
	for _, ranges := range []string{`["10.0.0.0/8"]`, `["192.0.2.0/24"]`} {
		h.applyFile(t, "shop", file("x-site: {hosts: [a.test], timeout: 5s, allow: "+ranges+"}"))
		if got := h.objects[key][routeOfExtension+".allow"]; got != ranges {
			t.Errorf("the site admits %s, want %s", got, ranges)
		}
	}

	h.fork("shop", "preview")
	if p := h.applyFile(t, "preview", file("x-site: a.test")); p.Objects[siteKey("preview", "a.test")] == nil {
		t.Errorf("the fork's site does not change: %q", p.Omitted)
	}
	if p := h.applyFile(t, "shop", file("")); !strings.Contains(strings.Join(p.Notes, "\n"), "site/shop/a-test is deleted") {
		t.Errorf("without the extension, the notes are %q", p.Notes)
	}
}

func TestTheSiteOfTheExtensionMeetsTheChecksOfLabels(t *testing.T) {
	apply := func(c Cluster, services string, o Options) string {
		p, err := read(t, services, o)
		return outcome(t, c, p, err)
	}
	const open, guarded = "a: {image: a, x-site: a.test}", "a: {image: a, x-site: {hosts: [a.test], allow: [10.0.0.0/8]}}"
	written := api.Fields{"spec.hosts": `["a.test"]`, "spec.to": `"a:80"`}
	own, foreign := byKind{{Kind: "Site", Namespace: "p", Name: "own"}: written}, byKind{{Kind: "Site", Namespace: "q", Name: "own"}: written}

	expect(t, "a written Site", apply(own, open, Options{}), "services.a.x-site: site/p/own exists already; no to=")
	expect(t, "an open Site", apply(own, guarded, Options{}), "without that guard")
	expect(t, "another project", apply(foreign, open, Options{}), "belongs to one project")

	secure, _ := cluster{}.plan(t, open, withEmail)
	expect(t, "a lost certificate", apply(byKind(secure.Objects), open, Options{}), "has no certificate")

	wildcard := `, b: {image: a, expose: [80], labels: {traefik.http.routers.b.rule: 'Host("*.test") && PathPrefix("/admin")',
  traefik.http.routers.b.middlewares: m, ` + middlewares + "m.ipallowlist.sourcerange: 10.0.0.0/8}}"
	expect(t, "a wildcard's guard", apply(byKind{}, open+wildcard, Options{}), "guards a.test/admin")
	international := "a: {image: a, x-site: a.bücher.test}" + strings.Replace(wildcard, "*.test", "*.xn--bcher-kva.test", 1)
	expect(t, "that guard in another spelling", apply(byKind{}, international, Options{}), "guards a.bücher.test/admin")
}

func TestASiteOfAServiceThatIsNotSelectedStays(t *testing.T) {
	const services = "a: {image: a}, b: {image: a, profiles: [x], x-site: a.test}"
	first, _ := cluster{}.plan(t, services, Options{Profiles: []string{"x"}})
	if _, gone := cluster(maps.Clone(first.Objects)).plan(t, services, Options{}); slices.Contains(gone, siteInP) {
		t.Errorf("deleted %v", gone)
	}
}
