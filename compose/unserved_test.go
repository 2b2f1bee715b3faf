package compose

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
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
		{rule + ", '" + router + "entrypoints=web,websecure'", Options{}, "HTTPS for a.test"},
		{rule + ", " + router + "tls=true", email, ""},
		{"'traefik.tcp.routers.db.rule=HostSNI(`*`)'", Options{}, "the router db"},
		{"traefik.enable=true, traefik.http.services.a.loadbalancer.server.port=80", Options{}, "the router a-p"},
		{caddy, email, ""},
		{`"caddy=http://a.test, a.test", "caddy.reverse_proxy={{upstreams 80}}"`, Options{}, "HTTPS for a.test"},
		{caddy + ", caddy.import=login", email, "the host a.test"},
	} {
		p, _ := cluster{}.plan(t, "a: {image: a, expose: [80], labels: ["+tt.labels+"]}", tt.options)
		if got := strings.Join(p.Unserved("a"), ", "); got != tt.want {
			t.Errorf("%s: got %q, want %q", tt.labels, got, tt.want)
		}
	}
}

// readWithout reads the project app among some files, without its service front.
func readWithout(t *testing.T, files map[string]string, beside ...api.Spec) *Project {
	t.Helper()
	dir := t.TempDir()
	for name, text := range files {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}

	file := filepath.Join(dir, "compose.yaml")
	p, err := Read(t.Context(), Options{Files: []string{file}, Name: "app", Without: []string{"front"}, Beside: beside})
	if err != nil {
		t.Fatal(err)
	}
	return p
}

const fileTraefik = `front: {image: traefik, ports: ["80:80"], volumes: ["./r.yml:/r.yml:ro"],
  command: [--providers.docker, --providers.file.filename=/r.yml, "--entrypoints.web.address=:80"]}`

// fileRouter returns a file of Traefik with the router k, and the service k with one server.
func fileRouter(host, service, url string) string {
	return fmt.Sprintf(`http: {routers: {k: {rule: 'Host("%s")', service: %s}}, services: {k: {loadBalancer: {servers: [{url: "%s"}]}},
  w: {weighted: {services: [{name: k, weight: 1}, {name: w}]}}}}`, host, service, url)
}

func TestRoutersInTraefiksFilesAreUnserved(t *testing.T) {
	const lost = "the router k@file"
	for _, tt := range []struct{ settings, file, want string }{
		{"", fileRouter("k.test", "k", "http://web:8080"), lost},
		{"", fileRouter("k.test", "k@file", "http://app-web-1.app_default/"), lost},
		{"", fileRouter("k.test", "w", "http://web"), lost},
		{"", fileRouter("k.test", "web-app@docker", ""), lost},
		{"container_name: kk", fileRouter("k.test", "k", "http://kk:8080"), lost},
		{"networks: {default: {aliases: [kk]}}", fileRouter("k.test", "k", "http://kk:8080"), lost},
		{"labels: {" + ruleLabel + ", traefik.http.services.s.loadbalancer.server.port: 80}", fileRouter("k.test", "s@docker", ""), lost},
		{"labels: {" + ruleLabel + "}", fileRouter("a.test", "web-app@docker", ""), ""},
		{"", fileRouter("k.test", "k", "http://web.example:8080"), ""},
		{"", fileRouter("k.test", "api@internal", "http://web"), ""},
		{"networks: [back]", fileRouter("k.test", "k", "http://web"), ""},
	} {
		text := "networks: {back: {}}\nservices: {web: {image: a, expose: [80], " + tt.settings + "}, " + fileTraefik + "}"
		files := map[string]string{"compose.yaml": text, "r.yml": tt.file}
		p := readWithout(t, files)
		reported := strings.Contains(fmt.Sprint(p.Omitted), "services.web: no site serves "+lost)
		if got := strings.Join(p.Unserved("web"), ", "); got != tt.want || reported != (tt.want != "") {
			t.Errorf("%s with %s: got %q and the omissions %q, want %q", tt.settings, tt.file, got, p.Omitted, tt.want)
		}

		p = readWithout(t, files, api.Spec{Key: siteKey("app", "own"), Fields: api.Fields{"spec.to": api.Str("web:80")}})
		if said := fmt.Sprint(p.Unserved("web"), p.Omitted); strings.Contains(said, lost) {
			t.Errorf("%s with %s and a Site: got %s, want no loss", tt.settings, tt.file, said)
		}
	}
}

func TestARouterInTheFilesOfASharedTraefik(t *testing.T) {
	files := map[string]string{
		"app/compose.yaml":  fmt.Sprintf(onEdge, ruleLabel, ""),
		"edge/compose.yaml": "networks: {default: {name: edge}}\nservices: {" + fileTraefik + "}",
		"edge/r.yml":        fileRouter("k.test", "k", "http://web"),
	}
	if got := mustReadShared(t, files).Unserved("web"); len(got) != 1 {
		t.Errorf("got %q, want the router of the file", got)
	}

	guarded := `http: {routers: {k: {rule: 'Host("a.test") && PathPrefix("/admin")', service: web-app@docker, middlewares: [m]}},
  middlewares: {m: {ipAllowList: {sourceRange: [10.0.0.0/8]}}}}`
	if _, err := readShared(t, with(files, "edge/r.yml", guarded)); err == nil || !strings.Contains(err.Error(), "without m@file") {
		t.Errorf("got %v, want a refusal, since the labels would serve /admin without its guard", err)
	}
}

func TestTheServicesBehindAProxyThatIsLeftOut(t *testing.T) {
	const services = "services: {web: {image: a, depends_on: [api, db]}, api: {image: a}, db: {image: a}, worker: {image: a}, front: {%s}}"
	const nginx = "image: nginx, volumes: ['./conf:/etc/nginx/nginx.conf']"
	for _, tt := range []struct{ front, conf, want string }{
		{"image: nginx", "", "web worker"},
		{"image: nginx, depends_on: [api]", "", "api web worker"},
		{"image: nginx, environment: {TO: 'http://api:80', DB_HOST: db}", "", "api web worker"},
		{nginx, "location /db { proxy_pass http://web; } # worker\nupstream u { server api:80; }", "api web"},
		{nginx + ", environment: {API: api}", "proxy_pass http://web; proxy_pass http://${API};", "api web"},
		{nginx + ", build: .", "proxy_pass http://web;", "web worker"},
		{"image: nginx, volumes: ['./conf:/etc/nginx/nginx.conf', /etc/nginx/conf.d]", "proxy_pass http://web;", "web worker"},
		{"image: cloudflared, command: 'tunnel --url http://api:80'", "", "api"},
		{"image: traefik, command: [--providers.docker], depends_on: [api]", "", ""},
		{"image: traefik, command: [--providers.redis]", "", "web worker"},
		{"image: caddy-docker-proxy", "", ""},
		{"image: caddy-docker-proxy, command: [docker-proxy, --caddyfile-path=/c], volumes: ['./conf:/c']", "reverse_proxy api:80", "api"},
	} {
		p := readWithout(t, map[string]string{"compose.yaml": fmt.Sprintf(services, tt.front), "conf": tt.conf})
		behind := slices.DeleteFunc([]string{"api", "db", "web", "worker"}, func(name string) bool { return !p.MayBeBehind(name, "front") })
		if got := strings.Join(behind, " "); got != tt.want {
			t.Errorf("%s with %q: got %q, want %q", tt.front, tt.conf, got, tt.want)
		}
	}
}
