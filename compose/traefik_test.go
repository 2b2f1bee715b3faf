package compose

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/site"
)

// servedTo returns the service that gets a stranger's request, or "". No range of the tests admits the stranger.
func servedTo(p *Project, host, path string) string {
	key := api.Key{Kind: "Site", Namespace: p.Namespace, Name: nameOf(host)}
	fields := p.Objects[key]

	var best site.Route
	for _, r := range site.Routes(fields) {
		matches := strings.HasPrefix(path+"/", strings.TrimSuffix(r.Path, "/")+"/")
		if fields.Bool(r.At + ".partial") {
			matches = strings.HasPrefix(path, r.Path)
		}
		if fields.Bool(r.At + ".exact") {
			if r.Path == path {
				return ""
			}
			continue
		}
		if matches && len(r.Path) > len(best.Path) {
			best = r
		}
	}
	if len(best.Weights) == 0 || site.Options(key, fields, best).Guarded() {
		return ""
	}
	return slices.Collect(maps.Keys(best.Weights))[0]
}

// `make apps` checks the records against Traefik under Docker. The project's name says whether it must be refused.
func TestSitesServeNoRequestThatTraefikRefuses(t *testing.T) {
	compareWithRecords(t, "traefik")
}

// `make apps` checks the records against Caddy.
func TestSitesServeNoRequestThatCaddyRefuses(t *testing.T) { compareWithRecords(t, "caddy") }

// compareWithRecords checks the projects in a folder of testdata. A file of the same name in shared is the project of their proxy.
func compareWithRecords(t *testing.T, folder string) {
	projects, _ := filepath.Glob("testdata/" + folder + "/*.yaml")
	if len(projects) == 0 {
		t.Fatal("there are no projects")
	}

	for _, file := range projects {
		t.Run(filepath.Base(file), func(t *testing.T) {
			o, shared := Options{Files: []string{file}, Name: "p", Without: []string{"proxy"}}, "shared/"+filepath.Base(file)
			if _, err := os.Stat(filepath.Join("testdata", folder, shared)); err == nil {
				o.Environment, o.Without = []string{proxyVariable + "=" + shared}, nil
			}

			p, err := Read(t.Context(), o)
			if err != nil && strings.Contains(file, "refused-") && strings.Contains(err.Error(), "would serve its requests without") {
				return
			}
			record, missing := os.ReadFile(strings.TrimSuffix(file, "yaml") + "txt")
			if err != nil || missing != nil {
				t.Fatal(err, missing)
			}

			for line := range strings.Lines(string(record)) {
				words := strings.Fields(line)
				compareWithProxy(t, p, words[0], words[1], words[2:])
			}
		})
	}
}

// compareWithProxy checks one request. The router or service for NAME.test is NAME, and hosts that begin with unconverted
// need no site.
func compareWithProxy(t *testing.T, p *Project, host, path string, answers []string) {
	name, _, _ := strings.Cut(host, ".")
	ours, omitted, mayLack := servedTo(p, host, path), strings.Join(p.Omitted, "\n"), strings.HasPrefix(host, "unconverted")
	isService := func(answer string) bool { return answer[0] > '9' }
	isReported := strings.Contains(omitted, "routers."+name+".") || strings.Contains(omitted, "services."+name+".labels")
	hasSite := p.Objects[api.Key{Kind: "Site", Namespace: p.Namespace, Name: nameOf(host)}] != nil

	switch {
	case ours != "" && !slices.Contains(answers, ours):
		t.Errorf("%s%s reaches %s, but the proxy answers %s", host, path, ours, answers)
	case ours == "" && slices.ContainsFunc(answers, isService) && !mayLack:
		t.Errorf("%s%s is not served, but the proxy answers %s; left out: %q", host, path, answers, p.Omitted)
	case !hasSite && !mayLack && (slices.Contains(answers, "401") || slices.Contains(answers, "403")):
		t.Errorf("%s has no site for those whom its guard admits; left out: %q", host, p.Omitted)
	case !hasSite && !isReported:
		t.Errorf("%s has no site, and nothing says so: %q", host, p.Omitted)
	}
}

// checkBehindProxy converts a service for a.test beside a proxy. want is a part of the reason why it gets no site, or "".
func checkBehindProxy(t *testing.T, labels, proxy, file, want string) {
	t.Helper()
	const services = "web: {image: a, expose: [80], labels: {%s}}, proxy: {%s}}\nvolumes: {data: {}}\nconfigs: {c: {content: %q}"
	p, err := read(t, fmt.Sprintf(services, labels, proxy, file+"\n"), Options{Without: []string{"proxy"}})
	if err != nil {
		t.Fatal(err)
	}

	if served := servedTo(p, "a.test", "/") != ""; served != (want == "") || !strings.Contains(strings.Join(p.Omitted, "\n"), want) {
		t.Errorf("%s, %s, %q: served: %t; want %q in %q", labels, proxy, file, served, want, p.Omitted)
	}
}

const ruleLabel = `traefik.http.routers.a.rule: 'Host("a.test")'`

func TestSettingsOfTraefikThatAreUnknownServeNothing(t *testing.T) {
	const (
		public  = `image: traefik, ports: ["80:80"], `
		flags   = public + "command: [--providers.docker, "
		static  = public + "configs: [{source: c, target: /traefik.yml}]"
		dynamic = flags + "--providers.file.directory=/d], configs: [{source: c, target: /d/a.yml}]"
	)
	for _, c := range []struct{ proxy, file, want string }{
		{flags + "]", "", ""},
		{static, "\ufeffproviders:\r\n  docker: {}\r", ""},
		{dynamic, `http: {middlewares: {m: {basicAuth: {users: ["{{ env "A" }}"]}}}}`, ""},
		{public, "", "may be in its image"},
		{flags + "], build: .", "", "may be in its image"},
		{flags + "], entrypoint: /start.sh", "", "/start.sh starts it"},
		{flags + `], volumes: ["data:/etc/traefik"]`, "", "not in the project"},
		{flags + `], volumes: ["./missing:/etc/traefik"]`, "", "no such file"},
		{flags + `], volumes: ["./large:/traefik.yml"]`, "", "can't be read"},
		{flags + `], profiles: [edge], env_file: missing`, "", "can't be read"},
		{flags + "--configFile=/a.yml]", "", "no mount provides it"},
		{flags + "--providers.file.directory=/d]", "", "no mount provides it"},
		{flags + "--providers.redis]", "", "the provider redis"},
		{flags + `"--providers.docker.constraints=!Tag("]`, "", "constraints"},
		{flags + `"--entrypoints.a.address=:80", --entrypoints.a.http.new=1]`, "", "http.new of the entry point a"},
		{flags + `"--entrypoints.a.address=:80", --entrypoints.a.http.middlewares=m@file]`, "", "which its entry point uses"},
		{static, "a: [", "not valid YAML"},
		{static, "api: {}", "no provider that reads labels"},
		{dynamic, "{{ range }}", "is a template"},
	} {
		checkBehindProxy(t, ruleLabel, c.proxy, c.file, c.want)
	}
}

func TestOnlyThePublicEntryPointsOfTraefikAreServed(t *testing.T) {
	for _, c := range []struct{ address, settings, want string }{
		{":80", `ports: ["8080:80", "81:81"]`, ""},
		{":8000", `ports: ["8000:8000"]`, ""},
		{":80", "network_mode: host", ""},
		{"10.0.0.1:80", "network_mode: host", "does not publish"},
		{":8000", `ports: ["8000:8000", "81:81"]`, "does not publish"},
		{":80", `ports: ["80:80/udp"]`, "does not publish"},
		{":80", "", "does not publish"},
	} {
		const proxy = `image: own, command: "--providers.docker --entrypoints.a.address %s --entrypoints.b.address=:81", %s`
		checkBehindProxy(t, ruleLabel+", traefik.http.routers.a.entrypoints: a", fmt.Sprintf(proxy, c.address, c.settings), "", c.want)
	}

	for entry, want := range map[string]string{"websecure": "", "lan": "who reaches the entry point lan"} {
		checkBehindProxy(t, ruleLabel+", traefik.http.routers.a.entrypoints: "+entry, "image: traefik/whoami", "", want)
	}
}

func TestSettingsOfCaddyThatMayRestrictServeNothing(t *testing.T) {
	const (
		labels = `caddy: a.test, caddy.reverse_proxy: "{{upstreams}}"`
		image  = "image: lucaslorentz/caddy-docker-proxy:2, "
		public = image + `ports: ["443:443"], `
		base   = public + "environment: {CADDY_DOCKER_CADDYFILE_PATH: /c, H: a.test}, configs: [c]"
	)
	for _, c := range []struct{ proxy, file, want string }{
		{public + "labels: {caddy.email: a@a.test}, environment: {CADDY_INGRESS_NETWORKS: p_default}", "", ""},
		{base, "# not a.test\nb.test {\n  root * /srv\n}", ""},
		{image + `ports: ["80:80", "127.0.0.1:443:443"]`, "", "does not publish port 443"},
		{public + "command: docker-proxy --label-prefix edge", "", "begin with edge"},
		{public + "environment: {CADDY_INGRESS_NETWORKS: edge}", "", "no ingress network"},
		{public + "labels: {caddy.default_bind: 127.0.0.1}", "", "caddy.default_bind"},
		{public + "command: docker-proxy --caddyfile-path=/c", "", "can't be read"},
		{base, "https://A.test/admin* {\n  respond 403\n}", "has a.test"},
		{base, "{$$H} {\n  respond 403\n}", "has a.test"},
		{base, "import sites/*", "has import"},
	} {
		checkBehindProxy(t, labels, c.proxy, c.file, c.want)
	}
	checkBehindProxy(t, labels+`, caddy.basic_auth: ""`, public, "", "no users")
}
