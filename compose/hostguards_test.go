package compose

import (
	"fmt"
	"maps"
	"strings"
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/config"
)

// applyLabels applies a project with one labelled service behind a shared proxy.
func (h homelab) applyLabels(t *testing.T, name, labels string) (*Project, error) {
	t.Helper()
	files := behindTraefik("", middlewares+"lan.ipallowlist.sourcerange=10.0.0.0/8, "+middlewares+"zip.compress=true, "+
		middlewares+"vpn.ipallowlist.sourcerange=10.8.0.0/16, "+middlewares+"login.forwardauth.address=http://sso/", "")
	if strings.HasPrefix(labels, "caddy") {
		files = behindCaddy("", "")
	}
	p := mustReadShared(t, with(files, "app/compose.yaml", "name: "+name+"\n"+fmt.Sprintf(onEdge, labels, "")))
	p.httpsRoutes = nil // a wildcard can't get a certificate from its labels

	_, err := p.Track(t.Context(), h, false)
	if err == nil {
		maps.Copy(h.objects, p.Objects)
	}
	return p, err
}

const (
	guardedRouter = ruleLabel + ", traefik.http.routers.a.middlewares: "
	adminRouter   = `traefik.http.routers.b.rule: 'Host("a.test") && PathPrefix("/admin")', traefik.http.routers.b.middlewares: `
	adminBlock    = `caddy: a.test, caddy.handle_path: "/admin/*", caddy.handle_path.reverse_proxy: "{{upstreams}}", `
)

func TestNoSiteServesThePathsThatAnotherProjectGuards(t *testing.T) {
	for name, c := range map[string]struct {
		open, guard string
		hasSite     bool
	}{
		"an allow list":           {ruleLabel, adminRouter + "lan", true},
		"another allow list":      {guardedRouter + "lan", adminRouter + "vpn", true},
		"a further login":         {guardedRouter + "lan", adminRouter + "'lan,login'", true},
		"an unknown middleware":   {ruleLabel, adminRouter + "sso@file", false},
		"a handle of Caddy":       {caddyRoute, adminBlock + "caddy.handle_path.basic_auth.ada: hash", false},
		"a block with only users": {caddyRoute, `caddy: a.test, caddy.basic_auth: "/admin/*", caddy.basic_auth.ada: hash`, false},
	} {
		h := homelab{objects: map[api.Key]api.Fields{}}
		h.applyLabels(t, "wiki", c.open)
		if _, err := h.applyLabels(t, "adm", c.guard); err == nil || !strings.Contains(err.Error(), "site/wiki/a-test serves") {
			t.Errorf("%s after the open site: got %v, want a refusal", name, err)
		}

		h.remove("wiki")
		if _, err := h.applyLabels(t, "adm", c.guard); err != nil {
			t.Fatalf("%s alone: %v", name, err)
		}
		if c.hasSite { // the peer refuses a second one
			continue
		}
		if _, err := h.applyLabels(t, "wiki", c.open); err == nil || !strings.Contains(err.Error(), "labels of project adm may guard a.test/") {
			t.Errorf("%s before the open site: got %v, want a refusal", name, err)
		}
	}
}

func TestAGuardCoversBothSpellingsOfAnInternationalHost(t *testing.T) {
	spellings := []string{"bücher.test", "xn--bcher-kva.test"}
	for _, first := range spellings {
		for _, second := range spellings {
			open := strings.ReplaceAll(caddyRoute, "a.test", first)
			guard := `caddy: ` + second + `, caddy.basic_auth: "/admin/*", caddy.basic_auth.ada: hash`

			for _, order := range [][]string{{open, guard}, {guard, open}, {open, strings.ReplaceAll(caddyRoute, "a.test", second)}} {
				h := homelab{objects: map[api.Key]api.Fields{}}
				if _, err := h.applyLabels(t, "wiki", order[0]); err != nil {
					t.Fatal(err)
				}
				if _, err := h.applyLabels(t, "adm", order[1]); err == nil {
					t.Errorf("%s is accepted beside %s", order[1], order[0])
				}
			}
		}
	}
}

func TestARouteThatAnotherProjectKeepsFromItsHostFailsTheApply(t *testing.T) {
	for name, c := range map[string]struct{ first, second string }{
		"the same host":         {ruleLabel, ruleLabel},
		"the same guarded path": {adminRouter + "lan", adminRouter + "lan"},
		"a guarded path":        {guardedRouter + "'lan,login'", adminRouter + "'login,zip,lan'"},
		"an open path":          {ruleLabel, adminRouter + "zip"},
		"the rest of the host":  {adminRouter + "lan", ruleLabel},
	} {
		h := homelab{objects: map[api.Key]api.Fields{}}
		h.applyLabels(t, "first", c.first)
		if _, err := h.applyLabels(t, "second", c.second); err == nil || !strings.Contains(err.Error(), "a host belongs to one project") {
			t.Errorf("%s: got %v, want a refusal", name, err)
		}
	}
}

func TestAWrittenSiteMayTakeTheGuardsOfAnotherProject(t *testing.T) {
	open := api.Fields{"spec.hosts": api.List("a.test"), "spec.to": api.Str("web:80")}
	for _, c := range []struct {
		site    api.Fields
		refused bool
	}{{open, true}, {plus(open, "spec.allow", `["10.0.0.0/8"]`), false}} {
		h := homelab{objects: map[api.Key]api.Fields{}}
		h.applyLabels(t, "wiki", ruleLabel)
		h.objects[siteKey("wiki", "a.test")] = c.site
		if _, err := h.applyLabels(t, "adm", adminRouter+"lan"); (err != nil) != c.refused {
			t.Errorf("beside %v: got %v, want a refusal: %t", c.site, err, c.refused)
		}
	}
}

func TestAGuardForAnotherHostOrPortIsNotLost(t *testing.T) {
	const users = `, caddy.reverse_proxy: "{{upstreams}}", caddy.basic_auth.ada: hash`
	for open, guard := range map[string]string{
		`caddy: "*.test", caddy.reverse_proxy: "{{upstreams}}"`: "caddy: a.test" + users,
		caddyRoute: `caddy: "a.test:8443"` + users,
	} {
		for _, order := range [][]string{{open, guard}, {guard, open}} {
			h := homelab{objects: map[api.Key]api.Fields{}}
			h.applyLabels(t, "first", order[0])
			if _, err := h.applyLabels(t, "second", order[1]); err != nil {
				t.Errorf("%q: %v", order, err)
			}
		}
	}
}

func TestASiteKeepsAGuardThatAnotherProjectShares(t *testing.T) {
	h := homelab{objects: map[api.Key]api.Fields{}}
	h.applyLabels(t, "home", guardedRouter+"lan")
	h.objects[api.Key{Kind: "Service", Namespace: "adm", Name: "web"}] = api.Fields{}
	h.objects[config.Key("adm", inventory)] = api.Fields{inventoryGuards: `"a.test/admin"`} // as 0.4.0 has stored it

	if _, err := h.applyLabels(t, "home", ruleLabel); err == nil || !strings.Contains(err.Error(), "adm may guard a.test/admin") {
		t.Errorf("without its guard: got %v, want a refusal", err)
	}
	if _, err := h.applyLabels(t, "home", guardedRouter+"vpn"); err != nil {
		t.Errorf("with other addresses: %v", err)
	}
}
