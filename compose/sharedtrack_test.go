package compose

import (
	"strings"
	"testing"

	"starling.dev/starling/kinds/exemption"
)

const onExternal = "}\nnetworks: {own: {}, default: {name: edge, external: true}"

func TestLabelsForAProxyOnAnExternalNetworkNeedItsName(t *testing.T) {
	const (
		caddy   = `caddy: "http://a.test", caddy.reverse_proxy: "{{upstreams}}"`
		traefik = `, proxy: {image: traefik, ports: ["81:80"], command: [--providers.docker]`
	)
	for name, c := range map[string]struct {
		labels, rest string
		wantRefusal  bool
	}{
		"Traefik":                  {ruleLabel, onExternal, true},
		"Caddy":                    {caddy, onExternal, true},
		"a proxy for development":  {ruleLabel, traefik + ", profiles: [dev]}" + onExternal, true},
		"a proxy of another kind":  {caddy, traefik + "}" + onExternal, true},
		"the project's own proxy":  {ruleLabel, traefik + "}" + onExternal, false},
		"no external network":      {ruleLabel, "", false},
		"labels that make no site": {ruleLabel + ", traefik.enable: false", onExternal, false},
	} {
		_, err := cluster{}.track(t, c.labels, c.rest, Options{})
		if refused := err != nil && strings.Contains(err.Error(), "external network edge"); refused != c.wantRefusal {
			t.Errorf("%s: got %v, want a refusal: %t", name, err, c.wantRefusal)
		}
	}
}

func TestNoProxyIsRemembered(t *testing.T) {
	p, err := cluster{}.track(t, ruleLabel, onExternal, Options{Environment: []string{proxyVariable + "=" + noProxy}})
	for range 2 {
		if err != nil {
			t.Fatal(err)
		}
		p, err = cluster(p.Objects).track(t, ruleLabel, onExternal, Options{})
	}
	if err != nil {
		t.Error(err)
	}
}

func TestAnExemptProjectNeedsNoNameForItsProxy(t *testing.T) {
	c := withUnknownLabels(t)
	if _, err := c.track(t, ruleLabel, onExternal, Options{}); err == nil {
		t.Error("a deployed project without an exemption is accepted")
	}

	c.exempt(exemption.UnnamedProxy, exemption.OfProject("p"))
	if _, err := c.track(t, ruleLabel, onExternal, Options{}); err != nil {
		t.Error(err)
	}
}
