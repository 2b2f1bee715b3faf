package compose

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds"
)

// withLabels converts a service with labels, beside a service login and a proxy that is left out. It returns the spec of the site for
// a.test, one field a line.
func withLabels(t *testing.T, labels ...string) (site string, p *Project) {
	t.Helper()
	p, err := readLabels(t, labels)
	if err != nil {
		t.Fatal(err)
	}

	key := api.Key{Kind: "Site", Namespace: p.Namespace, Name: "a-test"}
	fields := p.Objects[key]
	if fields == nil {
		return "", p
	}
	if problems := kinds.Catalog().Validate(key.Kind, fields); problems != nil {
		t.Error(problems)
	}
	for _, path := range fields.Paths() {
		site += strings.NewReplacer("spec.", "", "routes.all--paths.", "/.").Replace(path) + "=" + fields[path] + "\n"
	}
	return site, p
}

func readLabels(t *testing.T, labels []string) (*Project, error) {
	for i, label := range labels {
		labels[i] = fmt.Sprintf("%q", strings.NewReplacer("R.", "traefik.http.routers.", "M.", middlewares, "$", "$$").Replace(label))
	}
	return read(t, fmt.Sprintf(`web: {image: a, expose: [80], labels: [%s]}, login: {image: a},
  proxy: {image: a, labels: ["%soffice.ipallowlist.sourcerange=10.0.0.1/8, 192.0.2.1"]}`, strings.Join(labels, ", "), middlewares),
		Options{Without: []string{"proxy"}})
}

const hostRule = "R.a.rule=Host(`a.test`)"

func TestLabelsBecomeOptionsOfRoutes(t *testing.T) {
	for name, c := range map[string]struct{ labels, want []string }{
		"no time limit":        {[]string{hostRule}, []string{"\nnoTimeout=true"}},
		"defined at the proxy": {[]string{hostRule, "R.a.middlewares=office@docker"}, []string{`/.allow=["10.0.0.0/8","192.0.2.1"]`}},
		"a chain": {
			[]string{hostRule, "R.a.middlewares=c", "M.c.chain.middlewares=z", "M.z.compress=true"}, []string{"/.compress"},
		},
		"a password":             {[]string{hostRule, "R.a.middlewares=m", "M.m.basicAuth.users=ada:{SHA}x"}, []string{`"m-users"`}},
		"HTTPS to the container": {[]string{hostRule, portLabel + "port=80", portLabel + "scheme=https"}, []string{"\nhttps.enabled=true"}},
		"a prefix": {
			[]string{hostRule + " && PathPrefix(`/api`)", "R.a.middlewares=m", "M.m.stripprefix.prefixes=/api"}, []string{"api.stripPath=true"},
		},
		"forward authentication": {
			[]string{hostRule, "R.a.middlewares=m", "M.m.forwardauth.address=http://login:9091/v?a=b", "M.m.forwardauth.authResponseHeaders=A,B"},
			[]string{`/.auth.forward="login:9091/v?a=b"`, `copyHeaders=["A","B"]`},
		},
		"headers": {
			[]string{
				hostRule, "R.a.middlewares=m", "M.m.headers.stsSeconds=9", "M.m.headers.stsPreload=true", "M.m.headers.customRequestHeaders.A-b=c",
			},
			[]string{`Security="max-age=9; preload"`, `request.A-b="c"`},
		},
		"two settings for frames": {
			[]string{hostRule, "R.a.middlewares=m", "M.m.headers.frameDeny=true", "M.m.headers.customFrameOptionsValue=SAMEORIGIN"},
			[]string{"SAMEORIGIN"},
		},
		"the same in another order": {
			[]string{hostRule, "R.a.middlewares=m", "M.m.headers.FrameDeny=true", "M.m.headers.customFrameOptionsValue=SAMEORIGIN"},
			[]string{"SAMEORIGIN"},
		},
		"an empty value for frames": {
			[]string{hostRule, "R.a.middlewares=m", "M.m.headers.frameDeny=true", "M.m.headers.customFrameOptionsValue="}, []string{"DENY"},
		},
		"a name in TLS": {
			[]string{"traefik.tcp.routers.a.rule=HostSNI(`a.test`)", "traefik.tcp.routers.a.tls.passthrough=true"}, []string{"tls.passthrough=true"},
		},
		"Caddy": {
			[]string{
				"caddy=http://a.test", "caddy.reverse_proxy={{upstreams}}", "caddy.encode=gzip",
				"caddy.basic_auth.ada=$2a$10$" + strings.Repeat("x", 53),
				"caddy.request_body.max_size=10MB", "caddy.header.-Server=",
			},
			[]string{"/.compress=true", `/.auth.basic="web-caddy-users"`, `/.maxBody="10M"`, `response.Server=""`},
		},
	} {
		site, p := withLabels(t, c.labels...)
		for _, want := range c.want {
			if !strings.Contains(site, want) {
				t.Errorf("%s: want %s in\n%s", name, want, site)
			}
		}
		if i := slices.IndexFunc(p.Omitted, func(line string) bool { return strings.Contains(line, "labels") }); i >= 0 {
			t.Errorf("%s: %s", name, p.Omitted[i])
		}
	}
}

const portLabel = "traefik.http.services.a.loadbalancer.server."

// A label that is not understood may be the one that asks for a password.
func TestRouteWithUnknownMiddlewareIsLeftOut(t *testing.T) {
	for _, labels := range [][]string{
		{"R.a.middlewares=auth@file"},
		{"R.a.Middlewares=auth@file"},
		{"R.a.middlewares=m", "M.m.basicauth.users=admin:/"},
		{"R.a.middlewares=m", "M.m.digestauth.users=a:b:c"},
		{"R.a.middlewares=m", "M.m.basicauth.usersfile=/users"},
		{"R.a.middlewares=m", "M.m.forwardauth.address=https://login.example"},
		{"R.a.middlewares=m,office", "M.m.ipallowlist.sourcerange=0.0.0.0/0"},
		{"R.a.middlewares=m", "M.m.chain.middlewares=m"},
		{"R.a.middlewares=m", "M.m.stripprefix.prefixes=/other"},
		{"R.a.middlewares=m", "M.m.redirectscheme.scheme=https"},
	} {
		site, p := withLabels(t, append(labels, hostRule)...)
		if site != "" || !strings.Contains(strings.Join(p.Omitted, "\n"), "routers.a.rule") {
			t.Errorf("%v gives\n%s and omits %q", labels, site, p.Omitted)
		}
	}
}

func TestSecondRouterOpensNoWayAroundOptions(t *testing.T) {
	for _, guarded := range []string{"a", "b"} {
		site, _ := withLabels(t, hostRule, "R.b.rule=Host(`a.test`)", "R."+guarded+".middlewares=office")
		if strings.Contains(site, "\nto=") || !strings.Contains(site, "/.allow=") {
			t.Errorf("with options at router %s:\n%s", guarded, site)
		}
	}
}

func TestLeavingOutARouterOpensNoPath(t *testing.T) {
	const admin = "R.b.rule=Host(`a.test`) && PathPrefix(`/admin`)"
	for _, c := range []struct {
		labels  []string
		refused bool
	}{
		{[]string{admin, "R.b.middlewares=auth@file"}, true},
		{[]string{admin, "R.b.middlewares=auth@file", strings.Replace(admin, "b.rule", "c.Rule", 1), "R.c.middlewares=auth@file"}, true},
		{[]string{
			admin, "R.b.middlewares=s,office", strings.Replace(admin, "R.b", "R.c", 1), "R.c.middlewares=s,office",
			"M.s.redirectscheme.scheme=https",
		}, true},
		{[]string{
			"R.a.middlewares=s", "M.s.redirectscheme.scheme=https", "R.b.rule=Host(`a.test`)", "R.b.tls=true", "R.b.middlewares=a@file",
		}, false},
		{[]string{"caddy=c.test", "caddy.reverse_proxy={{upstreams}}", "caddy_1=c.test", "caddy_1.basic_auth.ada=x"}, true},
		{[]string{"R.b.rule=Path(`/admin`)", "R.b.middlewares=office"}, true},
		{[]string{"R.b.rule=Host(`a.test`)", "R.b.tls=true", "R.b.middlewares=auth@file"}, true},
		{[]string{"R.b.rule=Host(`a.test`)", "R.b.middlewares=to-https@file", "R.a.tls=true"}, false},
		{[]string{"R.b.rule=Host(`a.test`)", "R.b.middlewares=auth@file"}, true},
		{[]string{"R.b.rule=Host(`b.test`)", "R.b.middlewares=auth@file"}, false},
		{[]string{admin, "R.b.middlewares=m", "M.m.redirectregex.regex=a"}, true},
		{[]string{strings.Replace(admin, "admin", ".well-known", 1), "R.b.middlewares=m", "M.m.redirectregex.regex=a"}, false},
	} {
		if _, err := readLabels(t, append(slices.Clone(c.labels), hostRule)); (err != nil) != c.refused {
			t.Errorf("%v: %v", c.labels, err)
		}
	}

	site, _ := withLabels(t, admin, "R.b.middlewares=office", strings.NewReplacer("R.b", "R.c", "admin", "Admin").Replace(admin))
	if !strings.Contains(site, `admin.path="/admin"`) || !strings.Contains(site, `admin-2.path="/Admin"`) {
		t.Errorf("two paths with one name give\n%s", site)
	}
}

func TestAnotherBlockOfCaddyLosesNoGuard(t *testing.T) {
	const proxy, password = `caddy.reverse_proxy: "{{upstreams}}"`, `caddy.basic_auth.ada: "{SHA}x"`
	for _, c := range []struct {
		own, other string // the address and the further labels of two services
		refused    bool
	}{
		{"c.test", `c.test, caddy.respond: "@out 403"`, true},
		{"c.test", `c.test, caddy.tls.client_auth.mode: require`, true},
		{"c.test", `c.test, caddy.handle_0.basic_auth.ada: x`, true},
		{"c.test", `"https://C.test:443/admin*", caddy.forward_auth: login, ` + proxy, true},
		{`"*.c.test"`, `admin.c.test, caddy.forward_auth: login, ` + proxy, true},
		{`"*.c.test"`, "admin.c.test, " + password + ", " + proxy, false},
		{"c.test, " + password, "c.test, " + password + ", " + proxy, false},
		{"c.test", "c.test, " + password + ", " + proxy, true},
		{"c.test", `c.test, caddy.handle_path: /api, caddy.handle_path.0_reverse_proxy: a`, false},
		{`"*.c.test", caddy.basic_auth.bob: "{SHA}y", ` + password, "admin.c.test, caddy.log: x, " + password + ", " + proxy, true},
		{`"https://c.test"`, `"http://c.test", caddy.redir: "https://c.test{uri}"`, false},
		{"c.test", `c.test, caddy.redir: "@out https://example.org"`, true},
		{"c.test", `c.test, caddy.redir: "/admin* /"`, true},
		{"c.test", `"c.test/admin*", caddy.redir: "https://example.org"`, true},
		{"c.test", `c.test, caddy.handle: "/admin*", caddy.handle.redir: "https://example.org"`, true},
		{"c.test", `c.test, caddy.@out.not: "remote_ip 10.0.0.0/8", caddy.rewrite: "@out /denied"`, true},
		{"c.test", `d.test, caddy.forward_auth: login`, false},
	} {
		const services = `a: {image: a, labels: {caddy: %s, %s}}, b: {image: a, labels: {caddy: %s}}`
		_, err := read(t, fmt.Sprintf(services, c.own, proxy, c.other), Options{})
		if (err != nil) != c.refused || (err != nil && !strings.Contains(err.Error(), "would be lost")) {
			t.Errorf("%s beside %s: %v", c.own, c.other, err)
		}
	}
}

func TestARouterOfAnotherServiceLosesNoGuard(t *testing.T) {
	const services = `web: {image: a, expose: [80], labels: ["R.a.rule=Host('a.test')", "S.web.%s"]},
  other: {image: a, expose: [80], labels: ["R.b.rule=%s", "R.b.service=%s", "R.b.middlewares=%s",
    "S.own.loadbalancer.server.port=80", "M.office.ipallowlist.sourcerange=10.0.0.0/8"]}`
	const port, admin = "loadbalancer.server.port=80", "Host('a.test') && PathPrefix('/admin')"
	expand := strings.NewReplacer("R.", "traefik.http.routers.", "S.", "traefik.http.services.", "M.", middlewares, "'", "`")

	for _, c := range []struct {
		declared, rule, target, guard string
		refused                       bool
	}{
		{port, admin, "web@docker", "auth@file", true},
		{"loadBalancer.server.port=80", admin, "web", "auth@file", true},
		{"loadbalancer.server.scheme=http", admin, "web", "auth@file", true},
		{port, admin, "web-shop", "auth@file", true},
		{port, admin, "web-shop", "office", true},
		{port, admin, "own", "auth@file", true},
		{port, admin, "own", "office", false},
		{port, admin, "api@internal", "auth@file", false},
		{port, "Host('b.test')", "web", "auth@file", false},
	} {
		text := expand.Replace(fmt.Sprintf(services, c.declared, c.rule, c.target, c.guard))
		_, err := read(t, text, Options{})
		if (err != nil) != c.refused || (err != nil && !strings.Contains(err.Error(), "would serve its requests without")) {
			t.Errorf("%+v: %v", c, err)
		}
		if _, err := read(t, text, Options{Without: []string{"other"}}); c.refused && err == nil {
			t.Errorf("%+v is accepted without the router's service", c)
		}
	}
}

func TestARouterThatGuardsNoOtherServiceRefusesNothing(t *testing.T) {
	const (
		services = `web: {image: a, expose: [80], labels: ["R.a.rule=Host('a.test')", %s]}, other: {image: a, %s labels: [%s]}`
		catchAll = `"R.b.rule=HostRegexp('.+')", "R.b.entrypoints=web", "R.b.middlewares=https-redirect@file"`
		admin    = `"R.b.rule=Host('a.test') && PathPrefix('/adminer')", "M.m.basicauth.users=ada:{SHA}x", "R.b.middlewares=m"`
		port     = `"S.own.loadbalancer.server.port=80"`
		debug    = "profiles: [debug],"
	)
	expand := strings.NewReplacer("R.", "traefik.http.routers.", "S.", "traefik.http.services.", "M.", middlewares, "'", "`")
	office := strings.Replace(catchAll, "https-redirect@file", `m", "M.m.ipallowlist.sourcerange=10.0.0.0/8`, 1)

	for _, c := range []struct {
		web, settings, other string
		without, refused     bool
	}{
		{"", "", catchAll, true, false},
		{`"R.a.entrypoints=websecure"`, "", catchAll, false, false},
		{`"R.a.entrypoints=http"`, "", catchAll, false, false},
		{`"R.a.tls=true"`, "", catchAll, false, false},
		{`"R.a.tls=true", "R.a.entrypoints=web,websecure"`, "", catchAll, false, false},
		{`"R.a.entrypoints=web,websecure"`, "", catchAll, false, true},
		{"", "", catchAll, false, true},
		{`"R.a.tls=true"`, "", office, false, true},
		{`"R.a.tls=true"`, "", catchAll + `, "R.b.tls=true"`, false, true},
		{`"R.a.tls=true"`, "", strings.Replace(catchAll, `"R.b.entrypoints=web", `, "", 1), false, true},
		{"", "", catchAll + `, "R.b.service=web-shop"`, true, true},
		{`"R.a.entrypoints=http"`, "", catchAll + `, "R.b.service=web-shop"`, false, true},
		{`"R.a.entrypoints=http", ` + catchAll, "", "", false, true},
		{"", debug, admin, false, false},
		{"", "", admin, true, false},
		{"", debug, strings.Replace(admin, "middlewares=m", "middlewares=auth@file", 1), false, false},
		{"", debug, admin + `, "R.b.service=own", ` + port, false, false},
		{"", debug, admin + `, "R.b.service=web-shop"`, false, true},
		{port, debug, admin + `, "R.b.service=own", ` + port, false, true},
		{port, debug, admin + ", " + port, false, true},
		{"", debug, admin + `, "S.own.loadbalancer.server.url=http://web"`, false, true},
		{"", debug + ` network_mode: "service:web",`, admin, false, true},
	} {
		var options Options
		if c.without {
			options.Without = []string{"other"}
		}
		_, err := read(t, expand.Replace(fmt.Sprintf(services, c.web, c.settings, c.other)), options)
		if (err != nil) != c.refused || (err != nil && !strings.Contains(err.Error(), "would serve its requests without")) {
			t.Errorf("%+v: %v", c, err)
		}
	}
}
