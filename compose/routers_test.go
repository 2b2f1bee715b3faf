package compose

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"starling.dev/starling/api"
)

// readRouted converts a service with labels in short form, behind a Traefik with further flags. Without any, it is not in the project.
func readRouted(t *testing.T, flags, labels string) (*Project, error) {
	expand := strings.NewReplacer("R.", "traefik.http.routers.", "M.", middlewares, "E.", "--entrypoints.", "'", "`", "; ", `", "`)
	proxy := "image: a"
	if flags != "" {
		proxy = `image: traefik, ports: ["80:80", "443:443"],
  command: "--providers.docker E.web.address=:80 E.websecure.address=:443 ` + flags + `"`
	}

	const services = `proxy: {%s},
  web: {image: a, expose: [80], labels: ["R.a.rule=Host('a.test'); M.office.ipallowlist.sourcerange=10.0.0.0/8; %s"]}`
	return read(t, expand.Replace(fmt.Sprintf(services, proxy, labels)), Options{Without: []string{"proxy"}})
}

const (
	entryTLS  = "E.websecure.http.tls=true"
	adminRule = "R.b.rule=Host('a.test') && PathPrefix('/admin'); "
	filesRule = "R.b.rule=Host('a.test') && PathPrefix('/files/')"
	// toHTTPS is a router that gets all requests without TLS.
	toHTTPS = "R.c.rule=Host('a.test'); R.c.entrypoints=web; R.c.priority=999; R.c.middlewares=s; M.s.redirectscheme.scheme=https"
)

func TestStrangersReachOnlyTheOpenPathsOfAHost(t *testing.T) {
	const firstGuard = adminRule + "R.a.middlewares=office; R.a.priority=99; "
	for name, c := range map[string]struct{ flags, labels, open, closed string }{
		"a guard that is outranked on one entry point": {
			entryTLS, adminRule + "R.b.middlewares=office; R.a.entrypoints=websecure; " + toHTTPS, "/", "/admin",
		},
		"a route that is outranked on one entry point": {entryTLS, toHTTPS, "/", ""},
		"a first guard on one entry point":             {entryTLS, firstGuard + "R.a.entrypoints=websecure; " + toHTTPS, "", "/admin"},
		"a first guard on an assumed entry point":      {"", firstGuard + "R.a.entrypoints=https", "", "/admin"},
		"a first guard that alone states TLS": {
			"", firstGuard + "R.a.entrypoints=https; R.b.entrypoints=https; R.a.tls=true", "", "/admin",
		},
		"an open directory below a guard": {"", filesRule + "; R.a.middlewares=office", "/files/", "/files"},
		"the same with its name": {
			"", filesRule + "; R.a.middlewares=office; R.c.rule=Host('a.test') && PathPrefix('/files')", "/files", "/",
		},
		"an entry point that redirects by middleware": {entryTLS + " E.web.http.middlewares=s", "M.s.redirectscheme.scheme=https", "/", ""},
		"unknown headers of an entry point":           {"E.web.http.middlewares=h", "M.h.headers.accessControlMaxAge=9", "/", ""},
		"the hosts that an entry point allows":        {"E.web.http.middlewares=h", "M.h.headers.allowedHosts=b.test", "", "/"},
		"a guard after unknown headers":               {"E.web.http.middlewares=h,office", "M.h.headers.accessControlMaxAge=9", "", "/"},
	} {
		p, err := readRouted(t, c.flags, c.labels)
		switch {
		case err != nil:
			t.Errorf("%s: %v", name, err)
		case c.open != "" && servedTo(p, "a.test", c.open) == "":
			t.Errorf("%s: %s is not served; left out: %q", name, c.open, p.Omitted)
		case c.closed != "" && servedTo(p, "a.test", c.closed) != "":
			t.Errorf("%s: %s is served", name, c.closed)
		}
	}
}

func TestALostSettingOfAnEntryPointIsReported(t *testing.T) {
	p, err := readRouted(t, "E.web.http.middlewares=m", "M.m.retry.attempts=2")
	if err != nil {
		t.Fatal(err)
	}
	if servedTo(p, "a.test", "/") == "" || !strings.Contains(strings.Join(p.Omitted, "\n"), "m.retry.attempts") {
		t.Errorf("left out: %q", p.Omitted)
	}
}

func TestARouterThatTurnsVisitorsAwayIsNotLost(t *testing.T) {
	const redirect = "R.b.middlewares=m; M.m.redirectregex.regex=.*"
	for labels, refused := range map[string]bool{
		adminRule + "R.b.service=login@file":                                                 true,
		adminRule + "R.b.service=api@internal":                                               false,
		"R.b.rule=Host('a.test') && !ClientIP('10.0.0.0/8'); R.b.service=denied@file":        true,
		"R.b.rule=Host('a.test') && !ClientIP('10.0.0.0/8'); " + redirect:                    true,
		"R.b.rule=Host('a.test') && ClientIP('10.0.0.0/8')":                                  false,
		"R.b.rule=Host('a.test') && (Path('/') || PathPrefix('/admin')); " + redirect:        true,
		"R.b.rule=Host('a.test') && Path('/'); " + redirect:                                  false,
		"R.b.rule=Host('a.test') && PathPrefix('/.well-known/a'); R.b.service=other@file":    false,
		"R.b.rule=Host('a.test') && (Path('/.well-known/a') || Path('/admin')); " + redirect: true,
	} {
		_, err := readRouted(t, "", labels)
		if (err != nil) != refused || (refused && !strings.Contains(err.Error(), "would serve its requests without")) {
			t.Errorf("%s: %v", labels, err)
		}
	}
}

func TestOnlyAConvertedSiteIsDeletedWithItsRoutes(t *testing.T) {
	const (
		web   = "web: {image: a, expose: [80], labels: {" + ruleLabel + ", traefik.enable: %t}}"
		debug = `, debug: {image: a, expose: [80], profiles: [x], labels: {traefik.http.routers.b.rule: 'Host("a.test")'}}`
	)
	key := api.Key{Kind: "Site", Name: "a-test"}

	for name, c := range map[string]struct {
		others  string
		site    api.Fields // replaces the converted one
		deleted bool
	}{
		"alone":                     {"", nil, true},
		"shared with a profile":     {debug, nil, true},
		"leading only to a profile": {debug, api.Fields{"spec.to": `"debug:80"`, "spec.noTimeout": "true"}, false},
		"written by a person":       {"", api.Fields{"spec.to": `"web:80"`}, false},
		"given a guard by a person": {"", api.Fields{"spec.to": `"web:80"`, "spec.noTimeout": "true", "spec.auth.basic": `"a"`}, false},
	} {
		before, _ := cluster{}.plan(t, fmt.Sprintf(web, true)+c.others, Options{})
		stored := cluster(before.Objects)
		key.Namespace = before.Namespace
		if c.site != nil {
			stored[key] = c.site
		}

		for _, when := range []string{"at first", "after a rollback"} {
			p, err := read(t, fmt.Sprintf(web, false)+c.others, Options{})
			if err != nil {
				t.Fatal(err)
			}
			gone, err := p.Track(t.Context(), stored, false)
			if err != nil || slices.Contains(gone, key) != c.deleted {
				t.Errorf("%s, %s: deleted %v, %v", name, when, gone, err)
			}
			maps.Copy(stored, p.Objects)
		}
	}
}
