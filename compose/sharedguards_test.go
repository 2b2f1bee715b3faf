package compose

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"starling.dev/starling/api"
)

const caddyRoute = `caddy: a.test, caddy.reverse_proxy: "{{upstreams}}", `

func behindCaddy(labels, proxyLabels string) map[string]string {
	return map[string]string{
		"app/compose.yaml":  fmt.Sprintf(onEdge, labels, ""),
		"edge/compose.yaml": fmt.Sprintf(sharedCaddy, proxyLabels),
	}
}

func mustReadShared(t *testing.T, files map[string]string) *Project {
	t.Helper()
	p, err := readShared(t, files)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

// withDefaultRule reads some services beside a Traefik with a default rule and further flags.
func withDefaultRule(t *testing.T, rule, flags, services string) *Project {
	t.Helper()
	return mustReadShared(t, map[string]string{"app/.env": "", "app/compose.yaml": fmt.Sprintf(`services: {%s,
  proxy: {image: traefik, ports: ["80:80"], command: ['--providers.docker.defaultRule=%s', %s]}}`, services, rule, flags)})
}

func TestAnOwnProxyDoesNotOverrideTheSharedOne(t *testing.T) {
	files := behindTraefik("", middlewares+"m.ipallowlist.sourcerange=10.0.0.0/8", "--entrypoints.websecure.http.middlewares=m@docker")
	files["app/compose.yaml"] = fmt.Sprintf(onEdge, ruleLabel,
		`, dev: {image: traefik, profiles: [dev], ports: ["80:80"], command: [--providers.docker, "--entrypoints.web.address=:80"]}`)
	inProfile := strings.Replace(files["edge/compose.yaml"], "image: traefik,", "image: traefik, profiles: [live],", 1)
	selected := with(files, "app/compose.yaml", strings.Replace(files["app/compose.yaml"], "profiles: [dev], ", "", 1))

	for _, files := range []map[string]string{
		files, with(files, "edge/compose.yaml", inProfile), selected,
		with(with(selected, "edge/compose.yaml", inProfile), "edge/.env", "COMPOSE_PROFILES=live"),
	} {
		if f := mustReadShared(t, files).Objects[siteOfA]; f["spec.routes.all--paths.allow"] != api.List("10.0.0.0/8") {
			t.Errorf("the site is %v, want the shared proxy's allow list", f)
		}
	}

	if _, err := readShared(t, with(selected, "edge/compose.yaml", inProfile)); !strings.Contains(fmt.Sprint(err), "COMPOSE_PROFILES") {
		t.Errorf("got %v, want a refusal for the guard of the shared proxy in another profile", err)
	}

	wantNote(t, mustReadShared(t, selected), "the settings of service dev don't count")
	if notes := fmt.Sprint(mustReadShared(t, with(selected, "app/.env", proxyVariable+"=.,../edge")).Notes); strings.Contains(notes, "dev") {
		t.Errorf("the notes are %s, want none about a proxy that the variable names", notes)
	}

	hiding := strings.Replace(inProfile, "command: [", "command: [--providers.docker.exposedByDefault=false, ", 1)
	if f := mustReadShared(t, with(files, "edge/compose.yaml", hiding)).Objects[siteOfA]; f != nil {
		t.Errorf("the site is %v, want none for a service that the shared proxy ignores", f)
	}
}

func TestAVariableThatTheRoutesMayNeedFromTheProxyMustBeSet(t *testing.T) {
	const uses, entry = "traefik.http.routers.a.middlewares: m", "--entrypoints.websecure.http.middlewares="
	passed := behindCaddy(caddyRoute+`caddy.basic_auth.a: "{$$PASSED_PASSWORD}"`, "")
	passed["edge/compose.yaml"] = strings.Replace(passed["edge/compose.yaml"], "MAIL:", "PASSED_PASSWORD: null, MAIL:", 1)

	for name, files := range map[string]map[string]string{
		"PASSED_PASSWORD": passed,
		"guards":          behindTraefik("", "", `"`+entry+`${guards}"`),
		"ADMIN_PASSWORD":  behindTraefik("", `"`+middlewares+`m.basicauth.users=a:${ADMIN_PASSWORD}"`, entry+"m@docker"),
		"API_TOKEN":       behindTraefik(uses, `"`+middlewares+`m.headers.customrequestheaders.A=${API_TOKEN}"`, ""),
		"SITE_SECRET":     behindCaddy(caddyRoute+"caddy.import: s", `caddy: (s), caddy.header.A: "${SITE_SECRET}"`),
	} {
		if _, err := readShared(t, files); err == nil || !strings.Contains(err.Error(), "needs "+name) {
			t.Errorf("got %v, want a refusal for %s", err, name)
		}
	}

	unrelated := behindTraefik("", `"`+middlewares+`m.basicauth.users=a:${ADMIN_PASSWORD}"`, `"--a=${API_TOKEN}"`)
	if p := mustReadShared(t, unrelated); p.Objects[siteOfA] == nil {
		t.Errorf("an unrelated secret leaves out %q", p.Omitted)
	}
}

func TestASecretOfTheProxyInASiteIsRefused(t *testing.T) {
	const uses = "traefik.http.routers.a.middlewares: m"
	caddy := behindCaddy(caddyRoute+`caddy.header.A: "{$$API_TOKEN}"`, "")
	caddy["edge/compose.yaml"] = strings.Replace(caddy["edge/compose.yaml"], "MAIL:", "API_TOKEN: another-long-token, MAIL:", 1)

	for name, files := range map[string]map[string]string{
		"header": behindTraefik(uses, `"`+middlewares+`m.headers.customrequestheaders.A=${API_TOKEN}"`, ""),
		"query":  behindTraefik(uses, `"`+middlewares+`m.forwardauth.address=http://sso/?t=${API_TOKEN}"`, ""),
		"Caddy":  caddy,
	} {
		err := mustReadShared(t, with(files, "edge/.env", "API_TOKEN=a-very-long-token")).refuseShownCredentials(t.Context(), cluster{})
		if !strings.Contains(fmt.Sprint(err), "API_TOKEN of the project edge, in spec.") {
			t.Errorf("%s: got %v, want a refusal for the token", name, err)
		}
	}
}

func TestTheDefaultRuleServesOnlyLabelledServicesThatTraefikServes(t *testing.T) {
	const rule, enabled = `Host("a.test")`, "labels: [traefik.enable=true]"
	for _, c := range []struct{ flags, settings, want string }{
		{"", `ports: ["127.0.0.1:8080:8080"]`, "add traefik.enable=true"},
		{"", "expose: [80], network_mode: bridge, " + enabled, "network"},
		{"'--providers.docker.constraints=!Label(`com.docker.compose.service`,`web`)'", "expose: [80], " + enabled, ""},
	} {
		p := withDefaultRule(t, rule, c.flags, "web: {image: a, "+c.settings+"}")
		if said := fmt.Sprint(p.Notes, p.Omitted); p.Objects[siteOfA] != nil || !strings.Contains(said, c.want) {
			t.Errorf("%s: got %v and %s, want no site and %q", c.settings, p.Objects[siteOfA], said, c.want)
		}
	}

	if lost := withDefaultRule(t, rule, "", `web: {image: a, ports: ["2222:22"]}`).Unserved("web"); len(lost) != 1 {
		t.Errorf("a takeover of a service without labels loses %q, want the host of the default rule", lost)
	}

	p := withDefaultRule(t, rule, "", `web: {image: a, ports: ["127.0.0.1:9000:9000"], `+enabled+"}")
	if got := p.Objects[siteOfA].String("spec.to"); got != "web:exposed-web" {
		t.Errorf("the site leads to %q, want the port of the image", got)
	}
}

func TestBothSpellingsOfBasicAuthServeNothing(t *testing.T) {
	const hash = "$$2a$$04$$Zt8Vd0cBq5X3qkq1cQ0mUeJ1m1p8m0oQyq9n1S3o6bYw0mJpQm3mG"
	p := mustReadShared(t, behindCaddy(`caddy: "*.test", caddy.@a: host a.test, caddy.handle: "@a", `+
		`caddy.handle.reverse_proxy: "{{upstreams}}", caddy.handle.basic_auth.bob: `+hash, `caddy: "*.test", caddy.basicauth.alice: `+hash))
	if p.Objects[siteOfA] != nil || !strings.Contains(fmt.Sprint(p.Omitted), "ask for a password") {
		t.Errorf("got %v and %q, want no site", p.Objects[siteOfA], p.Omitted)
	}
}

func TestALostGuardWithTheDefaultRuleClosesItsPaths(t *testing.T) {
	const services = "web: {image: a, expose: [80], labels: {" + ruleLabel + "}}, admin: {image: a, expose: [80], labels: " +
		"[traefik.http.routers.admin.middlewares=d, " + middlewares + "d.digestauth.users=a]}"
	for rule, want := range map[string]bool{`Host("a.test") && PathPrefix("/admin")`: true, `Host("a.test") || Host("b.test")`: false} {
		p := withDefaultRule(t, rule, "", services)
		if admin, root := servedTo(p, "a.test", "/admin"), servedTo(p, "a.test", "/"); admin != "" || (root != "") != want {
			t.Errorf("%s: /admin goes to %q and / to %q, want /admin closed, and / served: %t", rule, admin, root, want)
		}
	}
}

func TestARuleOnTheBridgeKeepsItsSite(t *testing.T) {
	p := withDefaultRule(t, "", "", "web: {image: a, expose: [80], network_mode: bridge, labels: {"+ruleLabel+"}}")
	if servedTo(p, "a.test", "/") == "" {
		t.Errorf("there is no site: %v", p.Omitted)
	}
}

func TestTheDefaultRuleIgnoresAServiceThatTheProxyCannotReach(t *testing.T) {
	p := mustReadShared(t, map[string]string{"app/.env": "", "app/compose.yaml": `{networks: {backend: {}}, services: {
  db: {image: a, expose: [5432], networks: [backend]},
  proxy: {image: traefik, ports: ["80:80"], command: ['--providers.docker.defaultRule=Host("a.test")']}}}`})
	if lost, notes := p.Unserved("db"), fmt.Sprint(p.Notes); len(lost) > 0 || strings.Contains(notes, "traefik.enable") {
		t.Errorf("db loses %q, and the notes are %s; want no word of a route", lost, notes)
	}
}

func TestARouteThatMeetsAConstraintByALabelOfComposeYieldsToAWrittenSite(t *testing.T) {
	p := withDefaultRule(t, "", "'--providers.docker.constraints=Label(`com.docker.compose.project`,`app`)'",
		"web: {image: a, expose: [80], labels: {"+ruleLabel+"}}")
	written := byKind{{Kind: "Site", Namespace: "app", Name: "own"}: {"spec.hosts": api.List("a.test")}}
	if _, err := p.Track(t.Context(), written, false); err != nil {
		t.Fatal(err)
	}
	leavesOut(t, p, "site/app/own exists already")
}

func TestTheAliasesOfAReplacedProxyAreLeftOut(t *testing.T) {
	const aliased = "image: traefik, networks: {default: {aliases: [one.test]}},"
	files := behindTraefik("", "", "")
	shared := mustReadShared(t, with(files, "edge/compose.yaml", strings.Replace(files["edge/compose.yaml"], "image: traefik,", aliased, 1)))
	leavesOut(t, shared, "services.edge/proxy.networks.default.aliases: the proxy's names are gone (one.test)")

	checkBehindProxy(t, ruleLabel, aliased+` ports: ["80:80"], command: [--providers.redis]`, "", "services.proxy.networks.default.aliases")
}

func TestANameInTwoFilesOfTraefikIsReportedWithBoth(t *testing.T) {
	const proxy = `image: traefik, ports: ["80:80"], command: [--providers.docker, --providers.file.directory=/d],
  configs: [{source: c, target: /d/a.yml}, {source: c, target: /d/b.yml}]`
	checkBehindProxy(t, ruleLabel, proxy, "http: {routers: {r: {service: s}}}", "both /d/a.yml and /d/b.yml define http.routers.r; rename")
}

func TestASkippedSettingOfCaddyIsNamedInFull(t *testing.T) {
	leavesOut(t, mustReadShared(t, behindCaddy(caddyRoute+"caddy.sablier: a", "")), "without the setting sablier,")
}

func TestAHeaderWithCredentialsInASiteIsReported(t *testing.T) {
	for header, want := range map[string]bool{
		"Authorization=a": true, "X-Api-Key=a": true, "X-Auth-Token=a": true, "Cookie=a": true, "Authorization=": false, "X-Scheme=a": false,
	} {
		p := mustReadShared(t, behindTraefik("traefik.http.routers.a.middlewares: m", middlewares+"m.headers.customrequestheaders."+header, ""))
		if got := strings.Contains(fmt.Sprint(p.Notes), "contains the value of the header"); got != want {
			t.Errorf("%s: the notes are %q, want one about the header: %t", header, p.Notes, want)
		}
	}
}

// besideOwnTraefik returns the files of a service for a.test with its own Traefik, and of a shared one without guards.
func besideOwnTraefik(flags string) map[string]string {
	own := `, own: {image: traefik, ports: ["443:443"], volumes: ["./r.yml:/r.yml"],
  labels: [` + middlewares + `lan.ipallowlist.sourcerange=10.0.0.0/8, ` + middlewares + `zip.compress=true],
  command: [--providers.docker, "--entrypoints.websecure.address=:443", ` + flags + `]}`
	return with(behindTraefik("", "", ""), "app/compose.yaml", fmt.Sprintf(onEdge, ruleLabel, own))
}

const entryMiddlewares = "--entrypoints.websecure.http.middlewares="

func TestTheGuardsOfAnOwnProxyAreHonouredOrRefused(t *testing.T) {
	lan := besideOwnTraefik(entryMiddlewares + "lan@docker")
	inFile := with(besideOwnTraefik("--providers.file.filename=/r.yml"), "app/r.yml",
		`http: {routers: {k: {rule: 'Host("a.test")', priority: 99, service: web-app@docker, middlewares: [lan@docker]}}}`)
	caddy := with(behindCaddy("", ""), "app/compose.yaml", fmt.Sprintf(onEdge, caddyRoute,
		`, own: {image: caddy-docker-proxy, command: [docker-proxy, --caddyfile-path=/c], volumes: ["./c:/c"]}`))

	for name, files := range map[string]map[string]string{
		"a middleware":  lan,
		"a restriction": besideOwnTraefik("--entrypoints.websecure.http.tls.options=mutual@file"),
		"a file router": inFile,
		"a Caddyfile":   with(caddy, "app/c", "a.test {\n abort\n}"),
	} {
		if _, err := readShared(t, files); !strings.Contains(fmt.Sprint(err), "add . to") {
			t.Errorf("%s: got %v, want a refusal", name, err)
		}
		p, err := readShared(t, with(files, "app/.env", proxyVariable+"=../edge,."))
		if err == nil && p.Objects[siteOfA] != nil && !hasGuard(p.Objects[siteOfA], routeForAll) {
			t.Errorf("%s, with . in the list: the site is %v, want no open one", name, p.Objects[siteOfA])
		}
	}

	inProfile := strings.Replace(lan["edge/compose.yaml"], "image: traefik,", "image: traefik, profiles: [dev],", 1)
	for _, files := range []map[string]string{with(lan, "edge/compose.yaml", inProfile), with(lan, "app/.env", proxyVariable+"=.,../edge")} {
		if f := mustReadShared(t, files).Objects[siteOfA]; !hasGuard(f, routeForAll) {
			t.Errorf("the site is %v, want the own proxy's allow list", f)
		}
	}

	mustReadShared(t, besideOwnTraefik(entryMiddlewares+"zip@docker"))
	mustReadShared(t, with(lan, "edge/compose.yaml", fmt.Sprintf(sharedTraefik, "", entryMiddlewares+"lan@docker")))
	mustReadShared(t, with(inFile, "app/r.yml", strings.Replace(inFile["app/r.yml"], "a.test", "b.test", 1)))
}

func TestTheOwnDirectoryNamesTheProjectWhateverItsFile(t *testing.T) {
	files := with(besideOwnTraefik(entryMiddlewares+"lan@docker"), "app/.env", proxyVariable+"=.,../edge")
	files["app/prod.yaml"] = files["app/compose.yaml"]
	delete(files, "app/compose.yaml")

	for _, files := range []map[string]string{files, with(files, "app/compose.yaml", "services: {web: {image: a}}")} {
		p, err := Read(t.Context(), Options{Files: []string{filepath.Join(writeTree(t, files), "app/prod.yaml")}})
		if err != nil || !hasGuard(p.Objects[siteOfA], routeForAll) {
			t.Errorf("got %v, want a site with the own proxy's allow list", err)
		}
	}
}
