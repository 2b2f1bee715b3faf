package compose

import (
	"strings"
	"testing"

	"starling.dev/starling/api"
)

const (
	wildcardRule  = `traefik.http.routers.w.middlewares: lan, traefik.http.routers.w.rule: 'Host("*.shop.test")`
	wildcardAll   = wildcardRule + `'`
	wildcardAdmin = wildcardRule + ` && PathPrefix("/admin")'`
	belowWildcard = `traefik.http.routers.a.rule: 'Host("www.shop.test")'`
)

func readBelowWildcard(t *testing.T, wildcard, host string) (*Project, error) {
	const lan = middlewares + "lan.ipallowlist.sourcerange: 10.0.0.0/8, "
	return read(t, "any: {image: a, expose: [80], labels: {"+lan+wildcard+"}}, web: {image: a, expose: [80], labels: {"+host+"}}", Options{})
}

func TestTheGuardOfAWildcardGuardsItsHosts(t *testing.T) {
	for name, c := range map[string]struct {
		wildcard, host, path, want string
	}{
		"its path":                  {wildcardAdmin, belowWildcard, "/admin", ""},
		"a longer name":             {wildcardAdmin, belowWildcard, "/admin.php", ""},
		"another path":              {wildcardAdmin, belowWildcard, "/", "web"},
		"a host with a longer rule": {wildcardAll, belowWildcard, "/admin", "web"},
		"a host with a priority":    {wildcardAdmin, belowWildcard + ", traefik.http.routers.a.priority: 100", "/admin", "web"},
	} {
		p, err := readBelowWildcard(t, c.wildcard, c.host)
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		if got := servedTo(p, "www.shop.test", c.path); got != c.want {
			t.Errorf("%s: a stranger reaches %q at %s, want %q", name, got, c.path, c.want)
		}
	}

	p, _ := readBelowWildcard(t, wildcardAdmin, belowWildcard)
	if got := p.Objects[siteKey("p", "www.shop.test")].String("spec.routes.admin.to"); !strings.HasPrefix(got, "any:") {
		t.Errorf("admitted visitors reach %q, want the wildcard's service", got)
	}
}

func TestARouterThatAWildcardGuardsWhollyIsRefused(t *testing.T) {
	_, err := readBelowWildcard(t, wildcardAll+", traefik.http.routers.w.priority: 100", belowWildcard)
	if err == nil || !strings.Contains(err.Error(), "it also guards www.shop.test") {
		t.Errorf("got %v, want a refusal", err)
	}
}

func TestNoSiteServesThePathsThatAnotherProjectsWildcardGuards(t *testing.T) {
	for wildcard, wantRefusal := range map[string]bool{wildcardAdmin: true, wildcardAll: false} {
		for _, order := range [][]string{{wildcard, belowWildcard}, {belowWildcard, wildcard}} {
			h := homelab{objects: map[api.Key]api.Fields{}}
			h.applyLabels(t, "first", order[0])

			_, err := h.applyLabels(t, "second", order[1])
			if refused := err != nil && strings.Contains(err.Error(), "may guard www.shop.test/admin"); refused != wantRefusal {
				t.Errorf("%q: got %v, want a refusal: %t", order, err, wantRefusal)
			}
		}
	}
}
