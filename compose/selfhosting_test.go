package compose

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/kinds/config"
)

// labelled returns the service a with a router for a.test, and further labels below traefik.http.
func labelled(labels ...string) string {
	all := append([]string{`routers.a.rule=Host("a.test")`}, labels...)
	return "a: {image: a, expose: [80, 90], labels: ['traefik.http." + strings.Join(all, "', 'traefik.http.") + "']}"
}

// behind returns that service with the settings of a middleware.
func behind(settings ...string) string {
	labels := []string{"routers.a.middlewares=m"}
	for _, setting := range settings {
		labels = append(labels, "middlewares.m."+setting)
	}
	return labelled(labels...)
}

func leavesOut(t *testing.T, p *Project, want string) {
	t.Helper()
	if !strings.Contains(strings.Join(p.Omitted, "\n"), want) {
		t.Errorf("want %q in %q", want, p.Omitted)
	}
}

const wholeRoute = "Site/a-test spec.routes.all--paths."

func TestOrdinaryLabelsBecomeOptions(t *testing.T) {
	converts(t, labelled("Services.a.loadBalancer.Server.Port=90"), map[string]string{"Site/a-test spec.to": `"a:p90"`})
	converts(t, behind("compress.excludedContentTypes=text/csv"), map[string]string{
		wholeRoute + "compress": "true", wholeRoute + "compressExcept": `["text/csv"]`,
	})
	converts(t, behind("headers.accessControlAllowOriginList=https://b.test", "headers.accessControlMaxAge=30"), map[string]string{
		wholeRoute + "cors.origins": `["https://b.test"]`, wholeRoute + "cors.maxAge": `"30s"`,
	})
	converts(t, behind("rateLimit.Average=6", "rateLimit.period=30"), map[string]string{
		wholeRoute + "rateLimit.requests": "6", wholeRoute + "rateLimit.per": `"30s"`, wholeRoute + "rateLimit.burst": "1",
	})
	converts(t, behind("redirectRegex.regex=/ui$$", "redirectRegex.replacement=/ui/"), map[string]string{
		"Site/a-test spec.to": `"a:p80"`, "Site/a-test spec.redirects.exact--ui.exact": "true",
	})
	converts(t, behind("redirectRegex.regex=^https://a.test/(.*)", "redirectRegex.replacement=https://b.test/$$1"), map[string]string{
		"Site/a-test spec.to": "", "Site/a-test spec.redirects." + nameOf("/") + ".to": `"https://b.test/"`,
	})
	leavesOut(t, converts(t, behind("headers.SSLForceHost=true"), map[string]string{"Site/a-test spec.to": `"a:p80"`}), "SSLForceHost")
}

func TestARouteIsRefusedRatherThanLoseAGuard(t *testing.T) {
	for _, rule := range []string{`Host("b.test")`, `(Host("b.test"))`} {
		_, err := read(t, labelled("routers.open.rule="+rule, `routers.guard.rule=Host("b.test") && Path("/admin")`,
			"routers.guard.middlewares=login@file"), Options{})
		if err == nil || !strings.Contains(err.Error(), "would serve its requests without login@file") {
			t.Errorf("%s: got %v, want a refusal", rule, err)
		}
	}
}

func TestARouteWhoseLimitNoSiteTakesIsLeftOut(t *testing.T) {
	leavesOut(t, converts(t, behind("ratelimit.average=-1"), map[string]string{"Site/a-test spec.hosts": ""}), "rateLimit.requests")
}

func TestARedirectDoesNotReplaceTheGuardOfItsRouter(t *testing.T) {
	p, err := read(t, labelled(`routers.g.rule=Host("a.test") && PathPrefix("/admin")`, "routers.g.middlewares=lan,moved",
		"middlewares.lan.ipallowlist.sourcerange=10.0.0.0/8", "middlewares.moved.redirectregex.regex=^https://a.test/admin(/.*)?$$",
		"middlewares.moved.redirectregex.replacement=https://b.test$$1"), Options{})
	if err == nil && servedTo(p, "a.test", "/admin.php") != "" {
		t.Error("a stranger reaches /admin.php")
	}
}

func TestARouterThatRedirectsToHTTPSByHeadersServesNothing(t *testing.T) {
	p := converts(t, labelled("routers.a.entrypoints=web", "routers.a.middlewares=m", "middlewares.m.headers.SSLRedirect=true",
		`routers.s.rule=Host("a.test") && PathPrefix("/public")`, "routers.s.tls=true"), nil)
	if servedTo(p, "a.test", "/admin") != "" || servedTo(p, "a.test", "/public") != "a" {
		t.Errorf("the site is %v", p.Objects[siteKey("p", "a.test")])
	}
}

// byKind is a cluster whose objects have the same fields as their spec and their status.
type byKind map[api.Key]api.Fields

func (l byKind) Get(_ context.Context, r *apiv1.GetRequest) (*apiv1.GetResponse, error) {
	all := &apiv1.GetResponse{}
	for key, f := range l {
		if key.Kind == r.GetKind() && (r.GetName() == "" || r.GetName() == key.Name) {
			all.Objects = append(all.Objects, &apiv1.Object{Key: &apiv1.Key{Namespace: key.Namespace, Name: key.Name}, Fields: f, Status: f})
		}
	}
	return all, nil
}

// withSite returns a cluster in which the project has applied the site for a.test.
func withSite(f api.Fields) byKind {
	return byKind{siteKey("p", "a.test"): f, config.Key("p", inventory): {inventoryField: `"Site/a-test"`}}
}

func TestForwardAuthenticationReachesAContainerInAnotherNetwork(t *testing.T) {
	const login = ", login: {image: a, container_name: Gate_1, expose: [70], networks: [n]}}\nnetworks: {n: {}"
	converts(t, behind("forwardauth.address=http://gate_1:91/v")+login, map[string]string{
		wholeRoute + "auth.forward": `"login:91/v"`, "Service/login spec.ports.p91.port": "91",
		"Allow/auth-login spec.from.namespace": `"*"`, "Allow/auth-login spec.ports.tcp-91.port": "91",
	})
}

func TestAServiceInTheHostNetworkGetsItsSiteAndClients(t *testing.T) {
	converts(t, "a: {image: a, network_mode: host, expose: [81], labels: {"+ruleLabel+"}}, b: {image: a}, c: {image: a, networks: [n]}}\n"+
		"networks: {n: {internal: true}", map[string]string{
		"Site/a-test spec.to": `"a:p81"`, "Service/a spec.ports.p81.port": "81",
		"Allow/host-a--default spec.to.labels.compose-service": `"a"`, "Allow/host-a--n spec.to.labels.compose-service": "",
	})
}

func TestPortsOnTheLoopbackArePublishedUnlessTheyClash(t *testing.T) {
	const at = app + "loopbackPorts"
	converts(t, onBridge("host_binding_ipv4: 127.0.0.1"), map[string]string{
		"Deployment/a " + at + ".p80": "9090", "Deployment/a " + app + "hostPorts.p80": "",
	})

	p := converts(t, `a: {image: a, ports: ["127.0.0.1:80-83:80-83"]}, b: {image: a, ports: ["81:1", "127.0.0.1:83:2"]},
  c: {image: a, ports: ["127.0.0.1:84:84"], deploy: {replicas: 2}}`, map[string]string{
		"Deployment/b " + at + ".p2": "", "Deployment/c " + at + ".p84": "",
	})
	others := byKind{
		{Kind: "Site", Namespace: "q", Name: "s"}:       {"spec.to": `"d:p1"`},
		{Kind: "Deployment", Namespace: "q", Name: "d"}: {at + ".p1": "82"},
	}
	_, err := p.Track(t.Context(), others, false)
	if got := fmt.Sprint(p.Objects[api.Key{Kind: "Deployment", Namespace: "p", Name: "a"}].Keys(at)); err != nil || got != "[p83]" {
		t.Errorf("it publishes %s, %v", got, err)
	}
	for _, want := range []string{"by the cluster's sites", "by deployment/p/b", "by deployment/q/d", "83 twice", "one of the replicas"} {
		leavesOut(t, p, want)
	}
}
