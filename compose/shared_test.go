package compose

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"starling.dev/starling/api"
)

const (
	sharedTraefik = `services: {
  proxy: {image: traefik, ports: ["80:80", "443:443"], labels: [%s],
    command: [--providers.docker, "--entrypoints.websecure.address=:443", %s]},
  login: {image: a, container_name: sso}}
networks: {default: {name: edge}}`
	sharedCaddy = `services: {proxy: {image: caddy-docker-proxy, ports: ["443:443"], environment: {MAIL: caddy@a.test}, labels: {%s}}}
networks: {default: {name: edge}}`
	onEdge = "services: {web: {image: a, expose: [80], labels: {%s}}%s}\nnetworks: {default: {name: edge, external: true}, own: {}}"
)

var siteOfA = api.Key{Kind: "Site", Namespace: "app", Name: "a-test"}

// readShared reads the project app among some files. Its .env names the project edge, unless it is among them.
func readShared(t *testing.T, files map[string]string, environment ...string) (*Project, error) {
	all := map[string]string{"app/.env": proxyVariable + "=../edge"}
	maps.Copy(all, files)

	return Read(t.Context(), Options{Files: []string{filepath.Join(writeTree(t, all), "app/compose.yaml")}, Environment: environment})
}

// writeTree returns a new directory with some files.
func writeTree(t *testing.T, files map[string]string) string {
	dir := t.TempDir()
	for name, text := range files {
		os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o755)
		os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644)
	}
	return dir
}

// behindTraefik returns the files of a service for a.test with further labels, and of a Traefik with labels and flags.
func behindTraefik(labels, proxyLabels, flags string) map[string]string {
	return map[string]string{
		"app/compose.yaml":  fmt.Sprintf(onEdge, ruleLabel+", "+labels, ""),
		"edge/compose.yaml": fmt.Sprintf(sharedTraefik, proxyLabels, flags),
	}
}

func with(files map[string]string, name, text string) map[string]string {
	files = maps.Clone(files)
	files[name] = text
	return files
}

func TestTheGuardOfASharedEntryPointCounts(t *testing.T) {
	files := behindTraefik("", middlewares+"m.ipallowlist.sourcerange=$OFFICE", "--entrypoints.websecure.http.middlewares=m@docker")
	files["edge/.env"], files["app/.env"] = "OFFICE=10.0.0.0/8", proxyVariable+"=../edge/compose.yaml\nOFFICE=0.0.0.0/0"

	p, err := readShared(t, files, "COMPOSE_FILE=compose.yaml", "COMPOSE_PROJECT_NAME=app")
	if err != nil {
		t.Fatal(err)
	}
	if got := p.Objects[siteOfA]["spec.routes.all--paths.allow"]; got != api.List("10.0.0.0/8") {
		t.Errorf("the route allows %q, want the range of the proxy's .env; left out: %q", got, p.Omitted)
	}
}

func TestAProxyProjectThatCannotBeReadIsRefused(t *testing.T) {
	files := behindTraefik("", "", "")
	for want, files := range map[string]map[string]string{
		"no such file":                 with(files, "app/.env", proxyVariable+"=../egde"),
		"has no Compose file":          with(with(files, "empty/README", ""), "app/.env", proxyVariable+"=../empty"),
		"no service that runs Traefik": with(files, "edge/compose.yaml", "services: {a: {image: a}}"),
		"edge/compose.yaml: ":          with(files, "edge/compose.yaml", "services: {a: {image: a, prots: []}}"),
		"needs GUARD, which may":       behindTraefik("", "", `"--entrypoints.websecure.http.middlewares=${GUARD}", "--a=${API_TOKEN}"`),
		"would serve its requests without m": behindTraefik("",
			`'traefik.http.routers.b.rule=Host("a.test") && PathPrefix("/admin")', traefik.http.routers.b.middlewares=m`, ""),
	} {
		if _, err := readShared(t, files); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}

	_, err := ReadText(t.Context(), files["app/compose.yaml"], proxyVariable+"=../edge", Options{Name: "app"})
	if err == nil || !strings.Contains(err.Error(), withFiles) {
		t.Errorf("pasted text: got %v, want %q", err, withFiles)
	}
}

func TestFilesKeepTheirOwnMeaningOfTheVariable(t *testing.T) {
	const services = `a: {image: a, environment: {NETWORK: "${PROXY_PROJECT}_default"}}`
	if _, err := read(t, services, Options{Environment: []string{"PROXY_PROJECT=html"}}); err != nil {
		t.Error(err)
	}
}

func TestAnApplyThatLacksTheProxyProjectIsRefusedWhileSitesDependOnIt(t *testing.T) {
	files := behindTraefik("", "", "")
	track := func(c cluster, env string) (*Project, error) {
		p, err := readShared(t, with(files, "app/.env", env))
		if err != nil {
			t.Fatal(err)
		}
		_, err = p.Track(t.Context(), c, true)
		return p, err
	}
	first, _ := track(cluster{}, proxyVariable+"=../edge")
	applied := cluster(first.Objects)

	lacking, err := track(applied, "")
	if want := "site/app/a-test depends on the proxy in ../edge"; err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("without the variable: got %v, want %q", err, want)
	}
	if _, err := lacking.Applied(t.Context(), applied); err != nil {
		t.Errorf("deleting the project needs the variable: %v", err)
	}

	if _, err := track(applied, proxyVariable+"="); err == nil || !strings.Contains(err.Error(), proxyVariable+"=none") {
		t.Errorf("with an empty variable: got %v, want a refusal that names the value none", err)
	}

	emptied, err := track(applied, proxyVariable+"=none")
	if _, again := track(emptied.Objects, ""); err != nil || again != nil {
		t.Errorf("with none: %v, and then without it: %v", err, again)
	}

	delete(applied, siteOfA)
	files = with(files, "app/compose.yaml", "services: {web: {image: a, expose: [80], labels: {"+ruleLabel+"}}}")
	if _, err := track(applied, ""); err != nil {
		t.Errorf("without a site and the proxy's network: %v", err)
	}
}

func TestALoginIsTheOneServiceThatTheProxyFindsByItsName(t *testing.T) {
	const labels = ruleLabel + ", traefik.http.routers.a.middlewares: m"
	files := behindTraefik("", middlewares+"m.forwardauth.address=http://sso:9091/verify", "")
	third := with(behindTraefik("", middlewares+"m.forwardauth.address=http://third/", ""), "app/.env", proxyVariable+"=., ../edge, ../id")
	third["id/compose.yaml"] = "services: {third: {image: a}}\nnetworks: {default: {name: edge}}"

	for name, c := range map[string]struct {
		files        map[string]string
		others, want string
	}{
		"in the proxy's project":  {files, "", "login.edge:9091/verify"},
		"in a third project":      {third, "", "third.id:80/"},
		"an unreachable namesake": {files, ", sso: {image: a, networks: [own]}", "login.edge:9091/verify"},
		"a reachable namesake":    {files, ", sso: {image: a}", ""},
		"with only a namesake":    {with(third, "app/.env", proxyVariable+"=../edge"), ", third: {image: a, networks: [own]}", ""},
	} {
		p, err := readShared(t, with(c.files, "app/compose.yaml", fmt.Sprintf(onEdge, labels, c.others)))
		if err != nil {
			t.Fatal(name, err)
		}
		if got := p.Objects[siteOfA].String("spec.routes.all--paths.auth.forward"); got != c.want || servedTo(p, "a.test", "/") != "" {
			t.Errorf("%s: the site asks %q, want %q: %v", name, got, c.want, p.Objects[siteOfA])
		}
	}
}

func TestARouteAsksSeveralLoginsInTheirOrder(t *testing.T) {
	const logins = "M.ban.forwardauth.address=http://proxy/ban; " +
		"M.sso.forwardauth.address=http://web/; M.sso.forwardauth.authResponseHeaders=A"
	for list, want := range map[string]string{"ban,sso": `["proxy:80/ban"]"web:80/"`, "sso,sso": `"web:80/"`, "sso,ban": ""} {
		labels := strings.NewReplacer("M.", middlewares, "; ", ", ").Replace(logins)
		p, err := read(t, fmt.Sprintf(`proxy: {image: a}, web: {image: a, expose: [80], labels: [%s,
  'traefik.http.routers.a.rule=Host("a.test")', "traefik.http.routers.a.middlewares=%s"]}`, labels, list), Options{})
		if err != nil {
			t.Fatal(err)
		}

		f := p.Objects[siteKey("p", "a.test")]
		got := f["spec.routes.all--paths.auth.askFirst"] + f["spec.routes.all--paths.auth.forward"]
		if got != want || (want == "") != (f == nil) {
			t.Errorf("%s: the site asks %s, want %s; left out: %q", list, got, want, p.Omitted)
		}
	}
}

func TestCertificatesUseTheAddressOfTheSharedProxy(t *testing.T) {
	const resolver = "--certificatesResolvers.le.acme."
	traefik := behindTraefik("traefik.http.routers.a.tls: true", "", resolver+"email=traefik@a.test")
	caddy := func(labels string) map[string]string {
		return map[string]string{
			"app/compose.yaml":  fmt.Sprintf(onEdge, `caddy: a.test, caddy.reverse_proxy: "{{upstreams}}"`, ""),
			"edge/compose.yaml": fmt.Sprintf(sharedCaddy, `caddy.email: "{env.MAIL}", `+labels),
		}
	}

	for i, c := range []struct {
		files map[string]string
		want  string
	}{
		{traefik, "traefik@a.test"},
		{with(traefik, "edge/.env", "ACME_EMAIL=edge@a.test"), "edge@a.test"},
		{with(traefik, "app/.env", proxyVariable+"=../edge\nACME_EMAIL=own@a.test"), "own@a.test"},
		{with(traefik, "app/.env", proxyVariable+"=../edge\nACME_EMAIL="), ""},
		{behindTraefik("traefik.http.routers.a.tls: true", "", resolver+"email=a@a.test, "+resolver+"caServer=https://ca.test"), ""},
		{caddy(""), "caddy@a.test"},
		{caddy("caddy.acme_ca: https://ca.test"), ""},
	} {
		p, err := readShared(t, c.files)
		if err != nil {
			t.Fatal(i, err)
		}
		if f := p.Objects[siteOfA]; f == nil || f.String("spec.tls.acme.email") != c.want {
			t.Errorf("%d: the site is %v, want the address %q", i, f, c.want)
		}
	}
}

func TestARouterWithoutARuleGetsTheDefaultOneOrSaysSo(t *testing.T) {
	const port = "traefik.http.services.s.loadbalancer.server.port: 80, sub: a"
	for rule, want := range map[string]string{
		`Host("{{ index .Labels "sub" }}.test")`:                                        "",
		`Host("{{ if index .Labels "none" }}b{{ else }}{{ lower "A" }}{{ end }}.test")`: "",
		`Host("{{ .ContainerName | replace "p-web-1" "a" | normalize }}.test")`:         "",
		`Host("{{ env "SUB" }}.{{ env "UNSET" | default "test" }}")`:                    "",
		``:                                 "it has no rule; add one",
		`Host("{{ .Name `:                  "is no valid template",
		`Host("{{ sha1sum .Name }}.test")`: "uses sha1sum .Name, which is not understood",
		`PathPrefix("/{{ .Name }}")`:       `gives PathPrefix("/web-p"), which has no counterpart`,
	} {
		const proxy = `image: traefik, ports: ["80:80"], environment: {SUB: a}, command: ['--providers.docker.defaultRule=%s']`
		checkBehindProxy(t, port, fmt.Sprintf(proxy, rule), "", want)
	}
}

func TestAChainGuardsOnlyIfAMemberMay(t *testing.T) {
	const bypass = "R.b.rule=Host('a.test') && Header('Key', 'k'); R.b.middlewares=c; M.h.headers.framedeny=true; M.c.chain.middlewares="
	for members, refused := range map[string]bool{"h": false, "h,office": true, "h,unknown": true, "c": true} {
		if _, err := readRouted(t, "", bypass+members); (err != nil) != refused {
			t.Errorf("%s: got %v, want a refusal: %t", members, err, refused)
		}
	}
}

func TestImportsOfCaddyThatAreNotUnderstoodServeNothing(t *testing.T) {
	const (
		labels = `caddy: a.test, caddy.reverse_proxy: "{{upstreams}}", caddy.import: s`
		proxy  = `image: caddy-docker-proxy, ports: ["443:443"], labels: {caddy_1: (s), %s}`
	)
	for snippet, want := range map[string]string{
		"caddy_1.encode: gzip":                                           "",
		"caddy_1.sablier: http://sablier, caddy_1.tls.dns: a":            "",
		"caddy_1.import: other":                                          "caddy.import",
		"caddy_1.import_1: s, caddy_1.import_2: s, caddy_1.import_3: s":  "caddy.import",
		"caddy_1.encode: gzip, caddy_2: (s), caddy_2.abort: ''":          "caddy.import",
		"caddy_1.tls.client_auth.mode: require":                          "client_auth",
		"caddy_1.forward_auth: /a* web, caddy_1.forward_auth.uri: /":     "it needs one address",
		"caddy_1.forward_auth: nowhere:80, caddy_1.forward_auth.uri: /":  "not one service of the project",
		"caddy_1.forward_auth: web, caddy_1.forward_auth.uri: '/{path}'": "without placeholders",
	} {
		checkBehindProxy(t, labels, fmt.Sprintf(proxy, snippet), "", want)
	}

	const handle = `caddy: "*.test", caddy.@a: host a.test, caddy.handle: "@a", caddy.handle.reverse_proxy: "{{upstreams}}"`
	checkBehindProxy(t, handle, fmt.Sprintf(proxy, ""), "", "")
	checkBehindProxy(t, handle, "image: a", "", "no counterpart for caddy.@a") // the unknown proxy may guard the wildcard
}

func TestARouteFromASnippetYieldsToAWrittenSite(t *testing.T) {
	p, err := readShared(t, map[string]string{
		"app/compose.yaml":  fmt.Sprintf(onEdge, `caddy: a.test, caddy.reverse_proxy: "{{upstreams}}", caddy.import: s`, ""),
		"edge/compose.yaml": fmt.Sprintf(sharedCaddy, "caddy: (s), caddy.encode: gzip"),
	})
	if err != nil || p.Objects[siteOfA] == nil {
		t.Fatal(p, err)
	}

	p.beside = []api.Spec{{Key: siteOfA, Fields: api.Fields{"spec.to": api.Str("web:80")}}}
	if _, err := p.Track(t.Context(), cluster{}, false); err != nil || p.Objects[siteOfA] != nil {
		t.Errorf("got %v, %v; want no site from the labels", p.Objects[siteOfA], err)
	}
}
