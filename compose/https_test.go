package compose

import (
	"context"
	"maps"
	"strings"
	"testing"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/kinds/config"
	"starling.dev/starling/kinds/exemption"
	"starling.dev/starling/kinds/project/fork"
)

// track returns the project with one labelled service, and the error of applying it.
func (c cluster) track(t *testing.T, labels, rest string, o Options) (*Project, error) {
	t.Helper()
	p, err := read(t, "web: {image: a, expose: [80], labels: {"+labels+"}}"+rest, o)
	if err != nil {
		t.Fatal(err)
	}
	_, err = p.Track(t.Context(), c, true)
	return p, err
}

// withPlainLabels returns a cluster with a site without a certificate, whose labels ask for none.
func withPlainLabels(t *testing.T) cluster {
	t.Helper()
	p, _ := cluster{}.track(t, ruleLabel, "", Options{})
	return p.Objects
}

// withUnknownLabels is like withPlainLabels, but no apply has recorded the labels.
func withUnknownLabels(t *testing.T) cluster {
	t.Helper()
	c := withPlainLabels(t)
	delete(c[config.Key("p", inventory)], inventoryInputs)
	return c
}

func (c cluster) exempt(topic string, u exemption.Use) {
	c[u.Key(topic)] = api.Fields{exemption.FieldCovers: api.List(u.String())}
}

const (
	routerA     = ruleLabel + ", traefik.http.routers.a."
	secureRoute = routerA + "tls: true"
)

var withEmail = Options{Environment: []string{emailVariable + "=me@a.test"}}

func TestARouteForHTTPSAloneNeedsACertificate(t *testing.T) {
	const (
		twin     = `, traefik.http.routers.b.rule: 'Host("a.test")', traefik.http.routers.b.entrypoints: web`
		redirect = ", " + middlewares + "up.redirectscheme.scheme: https"
		password = ", traefik.http.routers.a.middlewares: staff, " + middlewares + `staff.basicauth.users: "ada:{SHA}a"`
		upstream = `, caddy.reverse_proxy: "{{upstreams 80}}"`
	)
	for labels, wantRefusal := range map[string]bool{
		secureRoute:                         true,
		routerA + "entrypoints: websecure":  true,
		routerA + "entrypoints: web-secure": true,
		routerA + "tls.certresolver: le":    true,
		routerA + `entrypoints: "web,websecure", traefik.http.routers.a.middlewares: up` + redirect: true,
		secureRoute + twin + ", traefik.http.routers.b.middlewares: up" + redirect:                  true,
		secureRoute + twin + password:      true,
		"caddy: a.test" + upstream:         true,
		"caddy: https://a.test" + upstream: true,

		ruleLabel:                                  false,
		routerA + `entrypoints: "web,websecure"`:   false,
		secureRoute + twin:                         false,
		"caddy: http://a.test" + upstream:          false,
		`caddy: "http://a.test a.test"` + upstream: false,
	} {
		_, err := cluster{}.track(t, labels, "", Options{})
		if refused := err != nil && strings.Contains(err.Error(), "HTTPS alone"); refused != wantRefusal {
			t.Errorf("%s: got %v, want a refusal: %t", labels, err, wantRefusal)
		}
		if _, err := (cluster{}).track(t, labels, "", withEmail); err != nil {
			t.Errorf("%s with an address: %v", labels, err)
		}
	}
}

func TestAWrittenSiteMayBringTheCertificate(t *testing.T) {
	own := api.Spec{Key: siteKey("p", "a.test"), Fields: api.Fields{"spec.to": api.Str("web:80"), "spec.tls.secret": api.Str("own")}}
	if _, err := (cluster{}).track(t, secureRoute, "", Options{Beside: []api.Spec{own}}); err != nil {
		t.Error(err)
	}
}

func TestOnlyAnExemptSiteThatIsInClearStaysSo(t *testing.T) {
	certified, _ := cluster{}.track(t, secureRoute, "", withEmail)
	delete(certified.Objects[config.Key("p", inventory)], inventoryInputs)

	for name, c := range map[string]struct {
		deployed         cluster
		exempt, accepted bool
	}{
		"exempt":                 {withUnknownLabels(t), true, true},
		"not exempt":             {withUnknownLabels(t), false, false},
		"with a certificate now": {certified.Objects, true, false},
		"deleted":                {cluster{}, true, false},
	} {
		if c.exempt {
			c.deployed.exempt(exemption.PlainSites, exemption.Use{Object: siteKey("p", "a.test")})
		}
		if _, err := c.deployed.track(t, secureRoute, "", Options{}); (err == nil) != c.accepted {
			t.Errorf("%s: got %v, want it accepted: %t", name, err, c.accepted)
		}
	}
}

func TestAnExemptionCountsOnlyIfTheFirstDeployReliesOnIt(t *testing.T) {
	type labels struct{ labels, rest string }
	plain := labels{ruleLabel, ""}
	for topic, relying := range map[string]labels{exemption.PlainSites: {secureRoute, ""}, exemption.UnnamedProxy: {ruleLabel, onExternal}} {
		for first, isAccepted := range map[labels]bool{relying: true, plain: false} {
			c := withUnknownLabels(t)
			c.exempt(exemption.PlainSites, exemption.Use{Object: siteKey("p", "a.test")})
			c.exempt(exemption.UnnamedProxy, exemption.OfProject("p"))

			for _, next := range []labels{first, plain} { // the second lacks an overlay
				p, err := c.track(t, next.labels, next.rest, Options{})
				if err != nil {
					t.Fatal(err)
				}
				maps.Copy(c, p.Objects)
			}
			if _, err := c.track(t, relying.labels, relying.rest, Options{}); (err == nil) != isAccepted {
				t.Errorf("%s after %v: got %v, want it accepted: %t", topic, first, err, isAccepted)
			}
		}
	}
}

func TestTheFirstDeployMayRelyOnBothExemptionsOrLeaveAServiceOut(t *testing.T) {
	const other = ", b: {image: a, expose: [80], labels: {traefik.http.routers.b.rule: 'Host(`a.test`) && PathPrefix(`/b`)', " +
		"traefik.http.routers.b.tls: true}}"
	for name, step := range map[string]struct {
		labels, rest string
		first        Options
	}{"both": {secureRoute, onExternal, Options{}}, "in part": {ruleLabel, other, Options{Without: []string{"b"}}}} {
		whole, _ := cluster{}.track(t, ruleLabel, strings.Replace(other, "tls: true", "tls: false", 1), Options{})
		c := cluster(whole.Objects)
		delete(c[config.Key("p", inventory)], inventoryInputs)
		c.exempt(exemption.PlainSites, exemption.Use{Object: siteKey("p", "a.test")})
		c.exempt(exemption.UnnamedProxy, exemption.OfProject("p"))

		for _, o := range []Options{step.first, {}} {
			p, err := c.track(t, step.labels, step.rest, o)
			if err != nil {
				t.Fatalf("%s: %v", name, err)
			}
			maps.Copy(c, p.Objects)
		}
	}
}

func TestAServiceOfAnotherSiteKeepsNoExemptionOpen(t *testing.T) {
	const debug = ", b: {image: a, profiles: [debug], expose: [80], labels: {traefik.http.routers.b.rule: 'Host(`b.test`)'}}"
	c := withUnknownLabels(t)
	c.exempt(exemption.PlainSites, exemption.Use{Object: siteKey("p", "a.test")})
	p, err := c.track(t, ruleLabel, debug, Options{})
	if err != nil {
		t.Fatal(err)
	}
	maps.Copy(c, p.Objects)

	if _, err := c.track(t, secureRoute, debug, Options{}); err == nil {
		t.Error("a new route for HTTPS is served in clear")
	}
}

// afterDown is a cluster whose deleted objects can still be read by their time.
type afterDown struct {
	cluster
	deleted cluster
}

func (c afterDown) Get(ctx context.Context, r *apiv1.GetRequest) (*apiv1.GetResponse, error) {
	if r.GetAt() != "" {
		return c.deleted.Get(ctx, r)
	}
	return c.cluster.Get(ctx, r)
}

func TestAnExemptionCountsAfterDownAsBefore(t *testing.T) {
	for _, relying := range []string{secureRoute + "}}", ruleLabel + "}}" + onExternal} {
		for hasRelied, before := range map[bool]cluster{true: withUnknownLabels(t), false: withPlainLabels(t)} {
			c := afterDown{cluster: cluster{}, deleted: before}
			c.exempt(exemption.PlainSites, exemption.Use{Object: siteKey("p", "a.test")})
			c.exempt(exemption.UnnamedProxy, exemption.OfProject("p"))

			p, err := read(t, "web: {image: a, expose: [80], labels: {"+relying, Options{})
			if err != nil {
				t.Fatal(err)
			}
			if _, err := p.Track(t.Context(), c, true); (err == nil) != hasRelied {
				t.Errorf("%s: got %v, want it accepted: %t", relying, err, hasRelied)
			}
		}
	}
}

func TestADeployLeavesTheExemptionsAlone(t *testing.T) {
	c := withUnknownLabels(t)
	c.exempt(exemption.PlainSites, exemption.Use{Object: siteKey("p", "a.test")})
	if _, gone := c.plan(t, "web: {image: a, expose: [80], labels: {"+ruleLabel+"}}", Options{}); len(gone) > 0 {
		t.Errorf("got the deletions %v, want none", gone)
	}
}

func TestAForkTakesTheFilesOfAnExemptSource(t *testing.T) {
	c := withUnknownLabels(t)
	c[fork.Key("p")] = api.Fields{fork.FieldSource: api.Str("shop")}
	c.exempt(exemption.PlainSites, exemption.Use{Object: siteKey("shop", "a.test")})

	if _, err := c.track(t, secureRoute, "", Options{}); err != nil {
		t.Error(err)
	}
}
