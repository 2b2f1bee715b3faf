package compose

import (
	"fmt"
	"strings"
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/secret"
)

func TestAVariableThatShapesASpecIsNoCredential(t *testing.T) {
	const (
		commit = "3f2a9c1e07b4d6a8c0e2f4a6b8d0c2e41b7d9f3a"
		host   = "image: a, expose: [80], labels: {traefik.http.routers.a.rule: 'Host(`${X}`)'}, "
	)
	for settings, variable := range map[string]string{
		`image: "app:${X}", environment: {BUILT: "${X}"}`:                                                    "X=" + commit,
		host + `environment: {WP_CACHE_KEY_SALT: "${X}"}`:                                                    "X=shop.example.com",
		host + `environment: {POSTGRES_PASSWORD: "${X}"}`:                                                    "X=shop.example.com",
		`image: a, expose: [80], labels: ["caddy=http://${X}"], environment: {SALT: "${X}"}`:                 "X=shop.example.com",
		`image: a, expose: [80], labels: {caddy: "http://a.test, http://${X}"}, environment: {SALT: "${X}"}`: "X=shop.example.com",
		`image: a, volumes: ["/etc/ssl/${SSL_PRIVATE_KEY}:/key:ro"]`:                                         "SSL_PRIVATE_KEY=shop.key",
		`image: a, ports: ["${WEB_AUTH}:80"]`:                                                                "WEB_AUTH=9002",
		`image: a, mem_limit: "${MEM_AUTH}"`:                                                                 "MEM_AUTH=256m",
		`image: a, user: "${USER_AUTH}"`:                                                                     "USER_AUTH=1000",
		`image: a, volumes: ["/etc/ssl/${SSL_KEY}:/key:ro"]`:                                                 "SSL_KEY=shop.key",
		`image: a, volumes: ["/etc/nginx/${HTPASSWD}:/users:ro"]`:                                            "HTPASSWD=.htpasswd",
	} {
		p, err := read(t, "a: {"+settings+"}", Options{Environment: []string{variable}})
		if err == nil {
			_, err = p.Track(t.Context(), cluster{}, false)
		}
		if err != nil {
			t.Errorf("%s: %v", settings, err)
			continue
		}

		name, _, _ := strings.Cut(variable, "=")
		if values := p.Objects[secret.Key("p", variablesSecret)]; values.Has(api.Child(secret.Values, name)) {
			t.Errorf("%s: %s is stored as a credential, and would stay through a rollback", settings, name)
		}
	}
}

func TestARemovedVariableThatShapesASpecGivesWayToTheDefault(t *testing.T) {
	const file = `services: {a: {image: "a:${TAG_AUTH:-stable}", environment: {V: "${TAG_AUTH:-stable}"}}}`
	c := cluster{}
	c.mustDeploy(t, file, withEnv("TAG_AUTH=beta"))
	c.mustDeploy(t, file, withEnv("A=1"))
	if got := c.variable("a", "V"); got != "stable" {
		t.Errorf("got %q, want the default", got)
	}
}

func TestALabelShowsNoHashOfAPassword(t *testing.T) {
	const hash = "3f2a9c1e07b4d6a8c0e2f4a6b8d0c2e41b7d9f3a"
	for _, name := range []string{"ROOT_PASSWORD_SHA2", "API_TOKEN_REF"} {
		p, _ := cluster{}.plan(t, `a: {image: a, labels: {root: "${`+name+`}"}}`, Options{Environment: []string{name + "=" + hash}})
		if spec := fmt.Sprint(p.Objects[deploymentA]); strings.Contains(spec, hash) {
			t.Errorf("%s is shown in %s", name, spec)
		}
	}
}

func TestACredentialBesideAShapingSettingStaysOne(t *testing.T) {
	for _, settings := range []string{
		`environment: {user: "${APP_KEY}"}`,
		`environment: {A: "${APP_KEY}"}, labels: {job: "backup --db.port=5432 --key ${APP_KEY}"}`,
		`environment: {A: "${APP_KEY}"}, hostname: "a${APP_KEY:+-ee}", labels: {key: "${APP_KEY}"}`,
		`environment: {A: "${APP_KEY}"}, labels: {widget.user: "${APP_KEY}"}`,
		`environment: {A: "${APP_KEY}"}, logging: {options: {image: "${APP_KEY}"}}`,
	} {
		p, _ := cluster{}.plan(t, "a: {image: a, "+settings+"}", Options{Environment: []string{"APP_KEY=hidden-1"}})
		if spec := fmt.Sprint(p.Objects[deploymentA]); !strings.Contains(spec, referenceTo("APP_KEY")) || strings.Contains(spec, "hidden-1") {
			t.Errorf("%s gives %s, want only a reference to the credential", settings, spec)
		}
	}
}
