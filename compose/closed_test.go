package compose

import (
	"fmt"
	"strings"
	"testing"
)

func TestNoServiceGetsThePathsOfALoginThatIsLeftOut(t *testing.T) {
	const (
		router  = "R.b.rule=Host('a.test') && "
		block   = "caddy=a.test; caddy."
		refused = "the project"
	)
	expand := strings.NewReplacer("R.", "traefik.http.routers.", "M.", middlewares, "'", "`", "; ", `", "`)

	for labels, closed := range map[string]string{
		router + "(Path('/oauth2') || PathPrefix('/admin'))":                      "/admin",
		router + "PathPrefix('/admin'); R.b.middlewares=m; M.m.addprefix.x=1":     "/admin",
		router + "PathRegexp('^/adm(in|on)')":                                     "/admin",
		router + "Path('/admin{rest:.*}')":                                        "/admin",
		router + "!PathPrefix('/public')":                                         refused,
		router + "PathRegexp('php$$')":                                            refused,
		router + "Method('POST')":                                                 refused,
		router + "Method('POST'); R.b.priority=1":                                 "",
		router + "Header('Canary', '1')":                                          "",
		router + "(Path('/') || Path('/.well-known/a'))":                          "",
		router + "Path('/x') || Host('b.test') && Path('/admin')":                 "/x",
		router + "Method('GET'); R.b.middlewares=s; M.s.redirectscheme.a=":        "",
		block + "reverse_proxy=/admin* {{upstreams}}":                             "/admin",
		block + "handle=/admin*; caddy.handle.reverse_proxy={{upstreams}}":        "/admin",
		block + "@m.path=/a/* /admin; caddy.reverse_proxy=@m {{upstreams}}":       "/admin",
		block + "@m=path /admin; caddy.reverse_proxy=@m {{upstreams}}":            "/admin",
		"caddy=a.test/admin*; caddy.reverse_proxy=login:80":                       "/admin",
		block + "@m.not=path /public; caddy.reverse_proxy=@m {{upstreams}}":       refused,
		router + "PathPrefix('/admin'); R.b.middlewares=s; M.s.redirectscheme.a=": "/admin",
		router + "PathRegexp('^/(admin|api)(/.*|$$)')":                            "/admin",
		router + "PathRegexp('^/admins?')":                                        "/admin",
		router + "PathRegexp('^/admin|/x')":                                       refused,
		router + "PathRegexp('^/.well-known/a')":                                  "",
		router + "Path('/ad')":                                                    "/ad",
		"R.b.rule=HostRegexp('^.+[.]b[.]test$$', '{name:[a-z]+}.b.test')":         "",
		"R.b.rule=HostRegexp('{name:[a-z]+}.test')":                               refused,
		block + "@m.path=/b; caddy.@m.path_1=/admin; caddy.route=@m":              "/admin",
		block + "@m.header=Upgrade websocket; caddy.route=@m":                     "",
		"caddy=a.test:8448; caddy.reverse_proxy=login:80":                         "",
		router + `PathRegexp('^/\\.git')`:                                         "/.git",
		block + "log=":                                                            "",
	} {
		own := "R.a.rule=Host('a.test')"
		if strings.HasPrefix(labels, "caddy") {
			own = block + "reverse_proxy={{upstreams}}"
		}
		const services = `web: {image: a, expose: [80], labels: ["%s"]}, login: {image: a, expose: [80], labels: ["%s"]}`
		p, err := read(t, expand.Replace(fmt.Sprintf(services, own, labels)), Options{})
		if err != nil || closed == refused {
			if closed != refused || !strings.Contains(fmt.Sprint(err), "write a Site") {
				t.Errorf("%s: %v", labels, err)
			}
			continue
		}

		for _, path := range []string{"/", "/x", "/.git", "/admin", "/.well-known/a"} {
			if to := servedTo(p, "a.test", path); (to == "") != (path == closed) {
				t.Errorf("%s: %s reaches %q", labels, path, to)
			}
		}
		if strings.Contains(strings.Join(p.Omitted, "\n"), "answers 403") != (closed != "") {
			t.Errorf("%s: left out: %q", labels, p.Omitted)
		}
	}
}

func TestAnOpenDirectoryLeavesItsNameToTheLogin(t *testing.T) {
	const services = `web: {image: a, expose: [80], labels: ["R.a.rule=H", "R.b.rule=H && PathPrefix('/admin/')", "R.b.priority=99"]},
  login: {image: a, expose: [80], labels: ["R.c.rule=H && %s"]}`
	expand := strings.NewReplacer("R.", "traefik.http.routers.", "H", "Host(`a.test`)", "'", "`")

	for rule, want := range map[string]string{"PathPrefix('/admin')": "login", "PathRegexp('^/admin')": ""} {
		p, err := read(t, expand.Replace(fmt.Sprintf(services, rule)), Options{})
		if err != nil {
			t.Fatal(err)
		}
		for path, want := range map[string]string{"/admin": want, "/admin.php": want, "/admin/a": "web"} {
			if got := servedTo(p, "a.test", path); got != want {
				t.Errorf("%s: %s reaches %q", rule, path, got)
			}
		}
	}
}
