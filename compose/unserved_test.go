package compose

import (
	"strings"
	"testing"

	"starling.dev/starling/api"
)

func TestRoutesWithoutASiteAreUnserved(t *testing.T) {
	const router = "traefik.http.routers.r."
	const rule, caddy = "'" + router + "rule=Host(`a.test`)'", `caddy=a.test, "caddy.reverse_proxy={{upstreams 80}}"`
	email := Options{Environment: []string{"ACME_EMAIL=me@a.test"}}
	beside := Options{Beside: []api.Spec{{Key: siteKey("p", "own"), Fields: api.Fields{"spec.to": api.Str("a:80")}}}}

	for _, tt := range []struct {
		labels  string
		options Options
		want    string
	}{
		{"", Options{}, ""},
		{rule, Options{}, ""},
		{rule + ", traefik.enable=false", Options{}, ""},
		{rule + ", " + router + "middlewares=lan@file", Options{}, "the router r"},
		{rule + ", " + router + "middlewares=lan@file", beside, ""},
		{rule + ", " + router + "tls=true", Options{}, "HTTPS for a.test"},
		{rule + ", " + router + "tls=true", email, ""},
		{"'traefik.tcp.routers.db.rule=HostSNI(`*`)'", Options{}, "the router db"},
		{"traefik.enable=true, traefik.http.services.a.loadbalancer.server.port=80", Options{}, "the router a-p"},
		{caddy, email, ""},
		{caddy, Options{}, "HTTPS for a.test"},
		{caddy + ", caddy.import=login", email, "the host a.test"},
	} {
		p, _ := cluster{}.plan(t, "a: {image: a, expose: [80], labels: ["+tt.labels+"]}", tt.options)
		if got := strings.Join(p.Unserved("a"), ", "); got != tt.want {
			t.Errorf("%s: got %q, want %q", tt.labels, got, tt.want)
		}
	}
}
