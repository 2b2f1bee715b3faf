package compose

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"starling.dev/starling/api"
)

var siteInP = siteKey("p", "a.test")

// outcome tracks a project, and returns the error, or else the fields of the site for a.test and of its secret, one a line.
func outcome(t *testing.T, c Cluster, p *Project, err error) string {
	t.Helper()
	if err == nil {
		_, err = p.Track(t.Context(), c, false)
	}
	if err != nil {
		return err.Error()
	}

	text := strings.Join(p.Omitted, "\n") + "\n"
	for _, f := range []api.Fields{p.Objects[siteKey(p.Namespace, "a.test")], p.Objects[challengeSecret(p.Namespace, "a.test")]} {
		for _, path := range f.Paths() {
			text += strings.NewReplacer(routeForAll, "/", routeOfExtension, "/", "spec.", "").Replace(path) + "=" + f[path] + "\n"
		}
	}
	return text
}

// expect checks that a text has each of some parts, with "; " between them. It must lack one that begins with "no ".
func expect(t *testing.T, name, got, parts string) {
	t.Helper()
	for part := range strings.SplitSeq(parts, "; ") {
		if part, isUnwanted := strings.CutPrefix(part, "no "); strings.Contains(got, part) == isUnwanted {
			t.Errorf("%s: want %s in\n%s", name, parts, got)
		}
	}
}

// onBoth returns the flags that give a setting to the entry points web and websecure.
func onBoth(setting string) string { return " E.web." + setting + " E.websecure." + setting }

func TestASiteHasTheSettingsOfItsEntryPointsOrIsRefused(t *testing.T) {
	const (
		admin = "R.b.rule=Host('a.test') && PathPrefix('/admin'); R.b.middlewares=office"
		login = "R.a.middlewares=m; M.m.forwardauth.address=http://web/"
	)
	balancer, cdn := onBoth("proxyProtocol.trustedIPs=10.0.0.5/24"), onBoth("forwardedHeaders.trustedIPs=192.0.2.0/24")

	for _, c := range []struct{ flags, labels, want string }{
		{balancer, "", `proxyProtocol=true; trustedProxies=["10.0.0.0/24"]`},
		{balancer, admin, `trustedProxies=["10.0.0.0/24"]; admin.allow`},
		{balancer + onBoth("forwardedHeaders.trustedIPs=10.0.0.5"), "", `trustedProxies=["10.0.0.0/24"]`},
		{balancer + onBoth("forwardedHeaders.trustedIPs=10.0.0.5"), admin, "admits requests by their sender"},
		{cdn + onBoth("proxyProtocol.trustedIPs=192.0.2.0/24"), admin, `trustedProxies=["192.0.2.0/24"]; admin.allow; no believes`},
		{onBoth("proxyProtocol.trustedIPs=10.0.0.5,0.0.0.0/0"), "", "proxyprotocol.trustedips=0.0.0.0/0"},
		{balancer + cdn, "", `trustedProxies=["10.0.0.0/24","192.0.2.0/24"]`},
		{"E.websecure.proxyProtocol.trustedIPs=10.0.0.5", "", "differ in proxyProtocol"},
		{onBoth("proxyProtocol.insecure"), "", "proxyprotocol.insecure"},
		{onBoth("proxyProtocol.insecure=false"), "", "to=; no proxyProtocol"},
		{cdn, "", `trustedProxies=["192.0.2.0/24"]; no proxyProtocol`},
		{cdn + onBoth("forwardedHeaders.trustedIPs=::1"), "", `trustedProxies=["::1"]`}, // the last flag counts
		{"E.web.forwardedHeaders.insecure", "", `trustedProxies=["0.0.0.0/0","::/0"]`},
		{"E.web.forwardedHeaders.insecure", "R.a.middlewares=office", "admits requests by their sender"},
		{cdn, admin, "admits requests by their sender"},
		{cdn, "R.a.middlewares=office", "/.allow; no trustedProxies=; believes no forwarded headers"},
		{cdn, login, "trustForwardHeader=true"},
		{cdn, login + "; M.m.forwardauth.trustForwardHeader=true", "trustedProxies; auth.forward"},
		{"E.web.http.underscoreHeadersStrategy=delete", "", `headerAliases="remove"`},
		{"E.web.http.aliasHeadersStrategy=reject E.websecure.http.aliasHeadersStrategy=delete", "", `headerAliases="refuse"`},
		{"--global.aliasHeadersStrategy=delete", "", `headerAliases="remove"`},
		{"--global.aliasHeadersStrategy=delete" + onBoth("http.aliasHeadersStrategy=keep"), "", "to=; no headerAliases"},
		{"E.web.http.encodedCharacters.allowEncodedSlash=false", "", "allowencodedslash=false"},
		{"E.web.http.encodedCharacters.allowEncodedSlash=true E.web.transport.respondingTimeouts.readTimeout=0", "", "to="},
		{"E.web.http.encodeQuerySemicolons", "", "encodequerysemicolons=true"},
		{"E.web.forwardedHeaders.new=1", "", "forwardedheaders.new of the entry point web; no to="},
	} {
		p, err := readRouted(t, c.flags, c.labels)
		expect(t, c.flags+" "+c.labels, outcome(t, byKind{}, p, err), c.want)
	}
}

func TestPassthroughTakesTheBalancerOfItsEntryPoint(t *testing.T) {
	flags := onBoth("proxyProtocol.trustedIPs=10.0.0.5") + onBoth("forwardedHeaders.insecure") + " --global.aliasHeadersStrategy=delete"
	p, err := readRouted(t, flags, "traefik.tcp.routers.b.rule=HostSNI('b.test'); traefik.tcp.routers.b.tls.passthrough=true")
	if err != nil {
		t.Fatal(err)
	}
	if f := p.Objects[siteKey("p", "b.test")]; !f.Bool("spec.proxyProtocol") || f[fieldTrustedProxies] != api.List("10.0.0.5") {
		t.Errorf("the site is %v, want it to trust only the balancer", f)
	}
}

// withChallenge returns the files of a service behind a Traefik whose resolver le uses a DNS provider.
func withChallenge(labels, provider, variables string) map[string]string {
	const resolver = "--certificatesResolvers.le.acme."
	files := behindTraefik(labels, "", resolver+"email=a@a.test, "+resolver+"dnsChallenge.provider="+provider+
		", --certificatesResolvers.web.acme.httpChallenge.entryPoint=web")
	files["edge/token"] = "from-file\n"
	return with(files, "edge/compose.yaml", strings.Replace(files["edge/compose.yaml"], "image: traefik,",
		`image: traefik, volumes: ["./token:/token"], environment: {`+variables+"},", 1))
}

const (
	resolverLabel = "traefik.http.routers.a.tls.certresolver: "
	otherRouter   = `traefik.http.routers.b.rule: 'Host("b.test")', traefik.http.routers.b.tls.certresolver: le`
)

func TestASiteProvesItsHostAsTraefikDoesOrIsRefused(t *testing.T) {
	const token = "CF_DNS_API_TOKEN: a-token"
	for _, c := range []struct{ labels, provider, variables, want string }{
		{resolverLabel + "le", "cloudflare", token, `dns.provider="cloudflare"; dns.secret="a-test-dns"; values.token="a-token"`},
		{resolverLabel + "le", "cloudflare", "CLOUDFLARE_DNS_API_TOKEN_FILE: /token", `values.token="from-file"`},
		{resolverLabel + "le", "cloudflare", "CF_DNS_API_TOKEN: $UNSET_TOKEN", "peer secret set app/a-test-dns token"},
		{resolverLabel + "le", "cloudflare", "CF_API_KEY: key", "lack a token"},
		{resolverLabel + "le", "cloudflare", token + ", CF_ZONE_API_TOKEN: other", "lack a token"},
		{resolverLabel + "web", "cloudflare", token, "acme.email; no dns"},
		{"traefik.http.routers.a.tls: true, " + otherRouter, "cloudflare", token, "dns.provider"},
		{"", "route53", "", "to=; no tls"},
		{resolverLabel + "le", "route53", "", "uses the provider route53"},
		{
			resolverLabel + "le", "rfc2136", "RFC2136_NAMESERVER: ns.test, RFC2136_TSIG_KEY: k, DNSUPDATE_TSIG_SECRET: c2VjcmV0",
			`dns.server="ns.test"; values.keyName="k"; values.key="c2VjcmV0"; values.algorithm="hmac-sha1"`,
		},
		{resolverLabel + "le", "httpreq", "HTTPREQ_ENDPOINT: https://dns.test", `dns.provider="webhook"; no dns.secret`},
		{resolverLabel + "le", "httpreq", "HTTPREQ_ENDPOINT: https://dns.test, HTTPREQ_MODE: RAW", "HTTPREQ_MODE"},
	} {
		p, err := readShared(t, withChallenge(c.labels, c.provider, c.variables))
		expect(t, fmt.Sprint(c), outcome(t, byKind{}, p, err), c.want)
	}
}

func TestAnApplyWithoutTheLoginForDNSKeepsTheStoredOne(t *testing.T) {
	p, err := readShared(t, withChallenge(resolverLabel+"le", "cloudflare", ""))
	stored := cluster{challengeSecret("app", "a.test"): {"spec.values.token": `"sealed"`}}
	expect(t, "with a stored token", outcome(t, stored, p, err), "dns.secret; no values")
}

func TestAWrittenSiteReplacesLabelsThatWouldLoseASetting(t *testing.T) {
	p, err := readShared(t, withChallenge(resolverLabel+"le", "route53", ""))
	written := byKind{{Kind: "Site", Namespace: "app", Name: "own"}: {"spec.hosts": `["a.test"]`, "spec.to": `"web:80"`}}
	expect(t, "beside a Site", outcome(t, written, p, err), "site/app/own exists already; no route53")
}

func TestASiteHasTheSettingsOfCaddyOrIsRefused(t *testing.T) {
	const email = "caddy.email: a@a.test, "
	for _, c := range []struct{ labels, global, want string }{
		{"", "caddy.servers.trusted_proxies: static 192.0.2.0/24", `trustedProxies=["192.0.2.0/24"]`},
		{"", "caddy.servers.trusted_proxies: static private_ranges, caddy.servers.client_ip_headers: A", `"172.16.0.0/12"`},
		{"caddy.reverse_proxy.trusted_proxies: 192.0.2.1", "", `trustedProxies=["192.0.2.1"]`},
		{"", "caddy.servers.trusted_proxies: cloudflare", "trusted_proxies cloudflare"},
		{"", "caddy.servers.expected_underscore_headers: api_key", "to=; no headerAliases"},
		{"", "caddy.servers.new: a", "new of Caddy's servers"},
		{"caddy.tls.dns: 'cloudflare {env.MAIL}', caddy.tls.resolvers: 192.0.2.1", "", `token="caddy@a.test"; resolvers=["192.0.2.1"]`},
		{"caddy.tls.dns: cloudflare, caddy.tls.dns.api_token: a-token", "", `token="a-token"`},
		{"", "caddy.acme_dns: cloudflare a-token", `dns.provider="cloudflare"; token="a-token"`},
		{"", "caddy.acme_dns: '', caddy.dns: cloudflare a-token", `token="a-token"`},
		{"", "caddy.acme_dns: 'cloudflare {file./token}'", "lack a token"},
		{"caddy.tls.dns: duckdns a-token", "", "the provider duckdns; no a-token"},
	} {
		p, err := readShared(t, behindCaddy(caddyRoute+c.labels, email+c.global))
		expect(t, fmt.Sprint(c), outcome(t, byKind{}, p, err), c.want)
	}
}

func TestTheProjectOfTheProxySeesTheGivenEnvFile(t *testing.T) {
	files := behindTraefik("traefik.http.routers.a.middlewares: m", `'`+middlewares+`m.ipallowlist.sourcerange=$OFFICE,$VPN'`, "")
	files["all.env"] = proxyVariable + "=../edge\nOFFICE=10.0.0.0/8\nVPN=0.0.0.0/0\nCOMPOSE_PROJECT_NAME=app"
	files["edge/.env"] = "VPN=192.0.2.0/24"
	dir := writeTree(t, files)

	o := Options{Files: []string{filepath.Join(dir, "app/compose.yaml")}, EnvFiles: []string{filepath.Join(dir, "all.env")}}
	p, err := Read(t.Context(), o)
	expect(t, "with --env-file", outcome(t, byKind{}, p, err), `/.allow=["10.0.0.0/8","192.0.2.0/24"]`)
}
