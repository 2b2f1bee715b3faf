package takeover

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"

	"starling.dev/starling/cmd/peer/internal/docker"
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

func TestAnOwnProxyThatIsLeftOutIsALostWayIn(t *testing.T) {
	const labels = "labels: ['traefik.http.routers.r.rule=Host(`a.test`)']"
	app, proxy := inspected(t, "a", ""), inspected(t, "proxy", `"443/tcp": [{"HostPort": "443"}]`)
	stopped := proxy
	stopped.State.Running = false

	for _, tt := range []struct {
		settings string
		proxy    docker.Container
		lost     bool
	}{{"expose: [80]", proxy, true}, {"expose: [80]", stopped, false}, {labels, proxy, false}} {
		files := planOf(t, tt.settings, app)
		own := []docker.Container{app, tt.proxy, inspected(t, "watchtower", "")}
		p := match(files.project, files.edits, own, nil, []string{"proxy", "watchtower"})
		p.checkEntrances(nil, false)
		if err := errors.Join(p.problems...); (err != nil) != tt.lost {
			t.Errorf("%s, proxy runs %v: got %v, want a loss: %v", tt.settings, tt.proxy.State.Running, err, tt.lost)
		}
	}

	db := inspected(t, "db", "")
	files := planOf(t, labels+"}, db: {image: a", app, db)
	p := match(files.project, files.edits, []docker.Container{app, db, proxy}, nil, []string{"proxy"})
	p.checkEntrances(nil, false)
	if err := errors.Join(p.problems...); err != nil {
		t.Errorf("a database on the network of a proxy that sites replace: %v", err)
	}
}
