package compose

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"starling.dev/starling/api"
)

// readResolved reads a service behind its own Traefik. In the flags, C. begins the settings of the resolver le.
func readResolved(t *testing.T, flags, labels string) (*Project, error) {
	const services = `proxy: {image: traefik, ports: ["80:80", "443:443"], environment: {CF_DNS_API_TOKEN: a-token},
    command: "--providers.docker E.web.address=:80 E.websecure.address=:443 %s"},
  web: {image: a, expose: [80], labels: ["%s"]}`
	expand := strings.NewReplacer("R.", "traefik.http.routers.", "E.", "--entrypoints.", "C.", "--certificatesResolvers.le.acme.",
		"'", "`", "; ", `", "`)
	return read(t, expand.Replace(fmt.Sprintf(services, flags, labels)), Options{Without: []string{"proxy"}, Environment: []string{emailLine}})
}

const (
	atCloudflare = "C.dnsChallenge.provider=cloudflare"
	withResolver = "R.a.rule=Host('a.test'); R.a.tls.certresolver=le"
)

func TestASiteTakesADNSChallengeOnlyWhereTraefikUsesIt(t *testing.T) {
	const (
		foreign, byHTTP = "C.dnsChallenge.provider=route53", " C.httpChallenge.entryPoint=web"
		other           = " --certificatesResolvers.other.acme.tlsChallenge"
		withTLS         = "R.a.rule=Host('a.test'); R.a.tls=true"
		byPort, refused = "acme.email; no dns", "uses the provider route53"
	)
	for _, c := range []struct{ flags, labels, want string }{
		{"C.dnsChallenge.provider=" + byHTTP, withResolver, byPort},
		{"C.dnsChallenge=true", withResolver, byPort},
		{foreign + byHTTP, withResolver, byPort},
		{foreign + " C.tlsChallenge", withResolver, byPort},
		{foreign + " C.tlsChallenge=false", withResolver, refused},
		{foreign + byHTTP, withResolver + "; R.a.tls.domains[0].main=*.test", refused},
		{foreign + byHTTP, withResolver + "; R.a.tls.domains[0].sans=*.other", byPort},
		{atCloudflare + byHTTP, withResolver + "; R.a.tls.domains[0].sans=b.test,*.test", "dns.provider"},
		{atCloudflare + byHTTP, withResolver + "; R.b.rule=Host('*.other'); R.b.tls.certresolver=le", byPort}, // b has DNS
		{foreign, withTLS, byPort},
		{foreign + other + " E.websecure.http.tls.certResolver=other", withTLS, byPort},
		{foreign + " E.websecure.http.tls.certResolver=le", withTLS, refused},
		{atCloudflare, withTLS + "; traefik.tls.stores.default.defaultGeneratedCert.resolver=le", "dns.provider"},
		{
			foreign + other, withTLS + "; R.a.tls.certresolver=other; R.b.rule=Host('a.test'); R.b.entrypoints=web; " +
				"traefik.tls.stores.default.defaultGeneratedCert.resolver=le", byPort,
		},
		{
			atCloudflare + " C.dnsChallenge.resolvers=192.0.2.1:53,ns.test:53,2001:db8::1", withResolver,
			`resolvers=["192.0.2.1:53","2001:db8::1"]; the resolver ns.test:53`,
		},
		{atCloudflare + " C.dnsChallenge.resolvers=ns.test", withResolver, "dns.provider; no resolvers="},
	} {
		p, err := readResolved(t, c.flags, c.labels)
		expect(t, c.flags+" "+c.labels, outcome(t, byKind{}, p, err), c.want)
	}
}

func TestTheCopyOfTheLoginForDNSIsTrackedUntilAPersonDeletesIt(t *testing.T) {
	login := challengeSecret("p", "a.test")
	first, err := readResolved(t, atCloudflare, withResolver)
	if err != nil {
		t.Fatal(err)
	}
	if !slices.Contains(first.Keys(), login) {
		t.Errorf("a deletion of the files with their data would miss %s", login)
	}
	if _, err := first.Track(t.Context(), byKind{}, false); err != nil {
		t.Fatal(err)
	}

	written := api.Fields{"spec.hosts": `["c.test"]`, "spec.to": `"web:80"`, "spec.dns.secret": api.Str(login.Name)}
	for name, c := range map[string]struct {
		flags, labels string
		written       api.Fields
		isUnused      bool
	}{
		"no change":            {flags: atCloudflare, labels: withResolver},
		"another host":         {flags: atCloudflare, labels: strings.Replace(withResolver, "a.test", "b.test", 1), isUnused: true},
		"no challenge":         {labels: withResolver, isUnused: true},
		"a Site that needs it": {labels: withResolver, written: written},
	} {
		for _, prune := range []bool{false, true} {
			deployed := byKind(maps.Clone(first.Objects))
			if c.written != nil {
				deployed[siteKey("p", "c.test")] = c.written
			}
			p, err := readResolved(t, c.flags, c.labels)
			if err != nil {
				t.Fatal(err)
			}

			gone, err := p.Track(t.Context(), deployed, prune)
			isNoted := strings.Contains(fmt.Sprint(p.Notes), "peer delete "+login.String())
			if err != nil || slices.Contains(gone, login) || isNoted != c.isUnused {
				t.Errorf("%s, prune %t: deleted %v, with the notes %q and the error %v", name, prune, gone, p.Notes, err)
			}

			maps.Copy(deployed, p.Objects)
			if applied, err := p.Applied(t.Context(), deployed); !slices.Contains(applied, login) {
				t.Errorf("%s, prune %t: a deletion with the data takes only %v, %v", name, prune, applied, err)
			}
		}
	}
}

func TestAForkNeedsAndGetsNoLoginForDNS(t *testing.T) {
	for _, variables := range []string{"", "CF_DNS_API_TOKEN: a-token"} {
		h := homelab{objects: map[api.Key]api.Fields{}}
		h.fork("shop", "app")
		p, err := readShared(t, withChallenge(resolverLabel+"le", "cloudflare", variables))
		expect(t, variables, outcome(t, h, p, err), "acme.email; no values.token")
	}
}
