package compose

import (
	"fmt"
	"strings"
	"testing"

	"starling.dev/starling/api"
)

func TestServicesThatShareARouteGetItsRequestsOrAreRefused(t *testing.T) {
	const (
		rule, port = `R.a.rule: 'Host("a.test")', `, "S.a.loadbalancer.server.port: 80, "
		caddy      = `caddy: "http://a.test", caddy.reverse_proxy: "{{upstreams 80}}"`
	)
	expand := strings.NewReplacer("R.", "traefik.http.routers.", "S.", traefikServices)
	addressed := func(addresses string) string { return strings.Replace(caddy, "http://a.test", addresses, 1) }

	for _, c := range []struct{ blue, green, want string }{
		{rule + port, rule + port, `to="blue:p80"; split.green=75; no services.`},
		{rule + port, port, `to="blue:p80"; split.green=75`},
		{port, rule + port, `to="green:p80"; split.blue=25`},
		{caddy, caddy, `to="blue:p80"; split.green=75`},
		{caddy, addressed("https://a.test"), "ask for the same requests"},
		{addressed("http://a.test, a.test"), caddy, "ask for the same requests"},
		{addressed("http://a.test, a.test"), addressed("https://a.test"), "split.green=75"},
		{rule + port, rule + port + "traefik.enable: false", `to="blue:p80"; no split`},
		{rule + port, rule + "S.a.loadbalancer.server.port: 81", "name the same port"},
		{rule + port, rule + port + "S.a.loadbalancer.server.scheme: https", "with other settings"},
		{rule, rule, "ask for the same requests"},
		{rule, `R.b.rule: 'Host("a.test")'`, "ask for the same requests"},
		{rule + port, port + `R.b.rule: 'Host("b.test")'`, "get each other's requests"},
		{"", rule + port + "S.a.loadbalancer.sticky.cookie: true", "loadbalancer.sticky;"},
		{rule + port + "S.a.loadbalancer.sticky.cookie: true", "", `to="blue:p80"`},
		{rule + port + "S.a.loadbalancer.passhostheader: false", "", "passhostheader=false"},
	} {
		services := fmt.Sprintf("blue: {image: a, labels: {%s}}, green: {image: a, scale: 3, labels: {%s}}", c.blue, c.green)
		p, err := read(t, expand.Replace(services), Options{Environment: []string{emailLine}})
		got := outcome(t, byKind{}, p, err)
		expect(t, services, got, c.want)

		for _, name := range []string{"blue", "green"} {
			service := api.Key{Kind: "Service", Namespace: "p", Name: name}
			if strings.Contains(got, "split") && !p.Objects[service].Has("spec.ports.p80.port") {
				t.Errorf("%s: %s lacks the port", services, service)
			}
		}
	}
}
