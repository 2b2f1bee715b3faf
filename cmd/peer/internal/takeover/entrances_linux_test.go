package takeover

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"

	"starling.dev/starling/cmd/peer/internal/takeover/docker"
)

// inspected returns a container in the network proxy, with the bindings of `docker inspect`.
func inspected(t *testing.T, service, bindings string) docker.Container {
	c := running(service, 1)
	text := `{"HostConfig": {"PortBindings": {` + bindings + `}}, "NetworkSettings": {"Networks": {"proxy": {}}}}`
	if err := json.Unmarshal([]byte(text), &c); err != nil {
		t.Fatal(err)
	}
	return c
}

func TestALostWayInIsRefusedUnlessAccepted(t *testing.T) {
	const rule = "'traefik.http.routers.r.rule=Host(`a.test`)'"
	proxy := []docker.Container{inspected(t, "nginx", `"443/tcp": [{"HostPort": "443"}]`)}

	for _, tt := range []struct {
		settings, bindings string
		others             []docker.Container
		want               string
	}{
		{`ports: ["8080:80"]`, `"80/tcp": [{"HostPort": "8080"}]`, proxy, ""},
		{`ports: ["80"]`, `"80/tcp": [{"HostPort": ""}]`, nil, ""},
		{`ports: ["8000-8010:80"]`, `"80/tcp": [{"HostPort": "8000-8010"}]`, nil, ""},
		{`ports: ["127.0.0.1:8080:80"]`, `"80/tcp": [{"HostIp": "127.0.0.1", "HostPort": "8080"}]`, nil, ""},
		{`ports: ["192.0.2.1:53:53/udp"]`, `"53/udp": [{"HostIp": "192.0.2.1", "HostPort": "53"}]`, nil, "port 53 of 192.0.2.1"},
		{`ports: ["192.0.2.1:51820:51820/udp"]`, `"51820/udp": [{"HostIp": "192.0.2.1", "HostPort": "51820"}]`, nil, "port 51820 of 192.0.2.1"},
		{`ports: ["51000-52000:51000-52000/udp"]`, `"51820/udp": [{"HostPort": "51820"}]`, nil, ""},
		{`ports: ["81:80", "82:80"]`, `"80/tcp": [{"HostPort": "81"}, {"HostPort": "82"}]`, nil, "port 82"},
		{`labels: [` + rule + `]`, ``, proxy, ""},
		{`labels: [` + rule + `, traefik.http.routers.r.middlewares=lan@file]`, ``, nil, "the router r"},
		{`expose: [80]`, ``, nil, ""},
		{`expose: [80]`, ``, proxy, "Docker's container nginx1"},
	} {
		for _, accepted := range []bool{false, true} {
			p := planOf(t, tt.settings, inspected(t, "a", tt.bindings))
			p.checkEntrances(tt.others, accepted)

			said, other := strings.Join(p.Warnings, "\n"), ""
			if err := errors.Join(p.problems...); err != nil {
				other = err.Error()
			}
			if !accepted {
				said, other = other, said
			}
			want := fmt.Sprint("clients will no longer reach a through ", tt.want)
			if first, _, _ := strings.Cut(said, "\n"); other != "" || (tt.want == "" && said != "") || (tt.want != "" && first != want) {
				t.Errorf("%s, accepted %v: got the warnings %q and the problems %v, want %q", tt.settings, accepted, p.Warnings, p.problems, tt.want)
			}
		}
	}
}

const siteLabels = "labels: ['traefik.http.routers.r.rule=Host(`a.test`)']"

func withImage(c docker.Container, image string) docker.Container {
	c.Config.Image = image
	return c
}

// lossesOf returns the ways in that a plan would lose.
func lossesOf(p *Plan, others ...docker.Container) string {
	p.Warnings = nil
	p.checkEntrances(others, true)
	return strings.ReplaceAll(strings.Join(p.Warnings, "; "), "clients will no longer reach ", "")
}

func TestAnOwnProxyThatIsLeftOutIsALostWayIn(t *testing.T) {
	const lostB = "b through Docker's container front1"
	bare := inspected(t, "front", "")
	public := inspected(t, "front", `"443/tcp": [{"HostPort": "443"}]`)
	stopped := public
	stopped.State.Running = false

	for _, tt := range []struct {
		a, front  string
		container docker.Container
		want      string
	}{
		{siteLabels, "image: nginx", public, lostB},
		{siteLabels, "image: nginx", withImage(bare, "nginx:1"), lostB},
		{siteLabels, "image: nginx", stopped, ""},
		{siteLabels, "image: watchtower", bare, ""},
		{siteLabels, "image: traefik", public, ""},
		{"ports: ['8080:80'], depends_on: [b]", "image: nginx", public, ""},
		{"ports: ['8080:80'], depends_on: [b]", "image: cloudflared", withImage(bare, "cloudflared"), ""},
		{"ports: ['8080:80'], depends_on: [b]", "image: nginx, depends_on: [b]", public, lostB},
	} {
		text := fmt.Sprintf("services: {a: {image: a, expose: [80], %s}, b: {image: a, expose: [80]}, front: {%s}}", tt.a, tt.front)
		p := planWithout(t, text, []string{"front"}, inspected(t, "a", ""), inspected(t, "b", ""), tt.container)
		if got := lossesOf(p); got != tt.want {
			t.Errorf("%s: got %q, want %q", text, got, tt.want)
		}
	}
}

func TestATunnelNeedsTheNameOfAProxyThatIsLeftOut(t *testing.T) {
	const services = "services: {a: {image: a, expose: [80], " + siteLabels + "}, traefik: {image: traefik}%s}"
	const lost = `the tunnel tunnel1 will no longer reach traefik; to lead it to the sites instead, ` +
		`give it extra_hosts: ["traefik:host-gateway", "traefik1:host-gateway"]`
	app, proxy := inspected(t, "a", ""), withImage(inspected(t, "traefik", ""), "traefik:v3")
	tunnel := withImage(inspected(t, "tunnel", ""), "cloudflare/cloudflared")

	for settings, want := range map[string]string{"": lost, "extra_hosts: ['traefik:host-gateway']": ""} {
		p := planWithout(t, fmt.Sprintf(services, ", tunnel: {image: a, "+settings+"}"), []string{"traefik"}, app, proxy, tunnel)
		if got := lossesOf(p); got != want {
			t.Errorf("an own tunnel with %q: got %q, want %q", settings, got, want)
		}
	}

	redirected, stopped, apart := tunnel, tunnel, tunnel
	redirected.HostConfig.ExtraHosts = []string{"traefik:host-gateway"}
	stopped.State.Running = false
	apart.NetworkSettings.Networks = nil
	p := planWithout(t, fmt.Sprintf(services, ""), []string{"traefik"}, app, proxy)
	if got := lossesOf(p, tunnel, redirected, stopped, apart); got != lost {
		t.Errorf("tunnels of other projects: got %q, want %q", got, lost)
	}
}
