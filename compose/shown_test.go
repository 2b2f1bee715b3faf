package compose

import (
	"fmt"
	"maps"
	"strings"
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/config"
	"starling.dev/starling/kinds/secret"
)

var deploymentA = api.Key{Kind: "Deployment", Namespace: "p", Name: "a"}

const (
	routeOfA = "traefik.enable: 'true', traefik.http.routers.a.rule: 'Host(`a.test`)', traefik.http.routers.a.middlewares: m, "
	headerOf = routeOfA + "traefik.http.middlewares.m.headers.customrequestheaders."
)

func TestALabelWithACredentialFromOutsideIsLeftOut(t *testing.T) {
	for _, c := range []struct {
		labels, variable string
		stays            bool
	}{
		{`{homepage.widget.password: "${DB_PASSWORD}"}`, "DB_PASSWORD=postgres", false},
		{`["db=x:${DB_PASSWORD}"]`, "DB_PASSWORD=short", false},
		{`{homepage.widget.key: "${SONARR}"}`, "SONARR=abc123", false},
		{`{homepage.href: "${URL}"}`, "URL=http://a:hidden@b/", false},
		{`{homepage.widget.password: "${DB_PASSWORD}"}`, "OTHER=1", false},
		{`{widget.id: "${SONARR}"}`, "SONARR=3f2a9c1e07b4d6a8c0e2f4a6b8d0c2e4", false},
		{`{widget.code: "${PLEX_LOGIN}"}`, "PLEX_LOGIN=3f2a9c1e07b4d6a8c0e2f4a6b8d0c2e4", false},
		{`{widget.code: "${DB_PASSWORD}"}`, "DB_PASSWORD=hunter2-long.pem", false},
		{`{app.built-from: "${RELEASE}"}`, "RELEASE=3f2a9c1e07b4d6a8c0e2f4a6b8d0c2e4", true},
		{`{cache: "${CACHE_KEY}"}`, "CACHE_KEY=v2", true},
		{`{homepage.href: "https://${DOMAIN}"}, environment: {TLS_KEY: "/certs/${DOMAIN}.key"}`, "DOMAIN=shop.example.com", true},
		{`{homepage.href: "https://${DOMAIN}"}, environment: {OAUTH_TOKEN: "https://${DOMAIN}/token"}`, "DOMAIN=shop.example.com", true},
		{`{homepage.group: "${GROUP}"}`, "GROUP=Media", true},
		{`{backup.type: postgres}, environment: {A: "${DB_PASSWORD}"}`, "DB_PASSWORD=postgres", true},
		{`{homepage.widget.password: written}`, "OTHER=1", true},
	} {
		p, _ := cluster{}.plan(t, "a: {image: postgres, labels: "+c.labels+"}", Options{Environment: []string{c.variable}})
		labels := p.Objects[deploymentA].Keys("spec.labels")
		if stays, isNamed := len(labels) > 1, strings.Contains(fmt.Sprint(p.Notes), "gets no label"); stays != c.stays || isNamed == stays {
			t.Errorf("%v: the labels are %q, and the notes %q", c, labels, p.Notes)
		}
	}
}

func TestNoOtherFieldShowsACredentialFromOutside(t *testing.T) {
	const random = "3f2a9c1e07b4d6a8c0e2f4a6b8d0c2e4"
	for _, c := range []struct {
		settings, variable string
		isRefused          bool
	}{
		{`labels: {` + headerOf + `Authorization: "Bearer ${API_TOKEN}"}`, "API_TOKEN=tok-1", true},
		{`labels: {` + headerOf + `Authorization: "Bearer ${ANY}"}`, "ANY=tok-1", true},
		{`labels: {` + headerOf + `X-Any: "${API_TOKEN}"}`, "API_TOKEN=tok-1", true},
		{`hostname: "${DB_PASSWORD_PROD}"`, "DB_PASSWORD_PROD=" + random, true},
		{`hostname: "${API_TOKEN}"`, "API_TOKEN=tok-1", true},
		{`extra_hosts: ["${API_TOKEN}.test:192.0.2.1"]`, "API_TOKEN=a-very-long-token", true},
		{`working_dir: "/${API_TOKEN}"`, "API_TOKEN=tok-1", true},
		{`labels: {` + headerOf + `Authorization: "Bearer written"}`, "ANY=1", false},
		{`labels: {` + headerOf + `X-Any: "${ANY}"}`, "ANY=tok-1", false},
		{`hostname: "${ANY}"`, "ANY=" + random, false},
		{`hostname: my-shop-database, environment: {A: "${DB_PASSWORD}"}`, "DB_PASSWORD=my-shop-database", false},
	} {
		p, err := read(t, "a: {image: a, expose: [80], "+c.settings+"}", Options{Environment: []string{c.variable}})
		if err != nil {
			t.Fatal(err)
		}

		_, value, _ := strings.Cut(c.variable, "=")
		_, err = p.Track(t.Context(), cluster{}, false)
		if (err != nil) != c.isRefused || (err != nil && strings.Contains(err.Error(), value)) {
			t.Errorf("%v: got %v", c, err)
		}
	}
}

func TestADeployedCredentialStaysInClearUntilItChanges(t *testing.T) {
	services := `a: {image: a, expose: [80], labels: {widget.password: "@", ` + headerOf + `Authorization: "Bearer @"}}`
	in := cluster{}
	in.applyAll(t, strings.ReplaceAll(services, "@", "tok-1"))
	before := in[deploymentA].Clone()

	services = strings.ReplaceAll(services, "@", "${API_TOKEN}")
	in.applyAll(t, services, "API_TOKEN=tok-1")
	in.applyAll(t, services)
	if !maps.Equal(in[deploymentA], before) {
		t.Errorf("the deployment has changed from %v to %v", before, in[deploymentA])
	}

	p, err := read(t, services, Options{Cluster: in, Environment: []string{"API_TOKEN=tok-2"}})
	if err == nil {
		_, err = p.Track(t.Context(), in, false)
	}
	if err == nil || !strings.Contains(err.Error(), "site/p/a-test would show every viewer the value of API_TOKEN") {
		t.Errorf("a new token gives %v, want a refusal", err)
	}
}

func TestAVariableThatIsUsedAsACredentialIsStoredAsOne(t *testing.T) {
	for settings, want := range map[string]bool{
		`command: [redis-server, --requirepass, "${RP}"]`:          true,
		`command: "redis-server --port 1 --requirepass ${RP}"`:     true,
		`healthcheck: {test: "mysqladmin ping --password=${RP}"}`:  true,
		`environment: {DSN: "Server=db;Password=${RP};Timeout=1"}`: true,
		`environment: {ERLANG_COOKIE: "${RP}"}`:                    true,
		`command: "redis-server --requirepass ${RP} /redis.conf"`:  true,
		`healthcheck: {test: "redis-cli -a ${RP} ping"}`:           true,
		`healthcheck: {test: [CMD, redis-cli, -a, "${RP}", ping]}`: true,
		`healthcheck: {test: "mysqladmin ping -uroot -p${RP}"}`:    true,
		`healthcheck: {test: "curl -u me:${RP} localhost"}`:        true,
		`command: "sh -ec 'until mysqladmin ping -p${RP}; do'"`:    true,
		`command: "timeout 5 redis-cli -a ${RP} ping"`:             true,
		`command: "gosu mysql mysqldump -p${RP} shop"`:             true,
		`command: "redis-server --masterauth ${RP}"`:               true,
		`command: "wait-for-it.sh db:3306 -- mysql -p${RP} shop"`:  true,
		`entrypoint: [tini, --, redis-cli, -a, "${RP}"]`:           true,
		`command: [bash, -ce, "redis-cli -a ${RP} ping"]`:          true,
		`command: "sudo -E mysqldump -p${RP} shop"`:                true,
		`environment: {X: $RP}, command: "redis-cli -a $${X:?}"`:   true,
		`environment: {X: $RP}, command: "redis-cli -a $${X-}"`:    true,
		`command: "wait-for-it.sh -h mongo -p ${RP}"`:              false,
		`command: "sudo -H mysql -p${RP}"`:                         true,
		`command: "psql -U mysql -p${RP}"`:                         false,
		`command: "setpriv --init-groups mysqldump -p${RP}"`:       true,
		`command: "mysql -h mysql -u mysql -p${RP}"`:               true,
		`command: "sshpass -e ssh -p ${RP} backup"`:                false,
		`healthcheck: {test: "redis-cli -p ${RP} ping"}`:           false,
		`command: "sh -c 'pg_dump --no-password ${RP} > x'"`:       false,
		`command: "sudo -u mongo mkdir -p ${RP}"`:                  false,
		`environment: [RP], command: "sh -c 'redis-cli -a $$RP'"`:  true,
		`environment: {X: $RP}, command: "redis-cli -a $${X}"`:     true,
		`environment: {X: $RP}, command: "redis-cli -p $${X}"`:     false,
		`command: [redis-server, --dir, "${RP}"]`:                  false,
		`environment: {MODE: "${RP}"}`:                             false,
	} {
		p, _ := cluster{}.plan(t, "a: {image: a, "+settings+"}", Options{Environment: []string{"RP=word"}})
		if got := strings.Contains(fmt.Sprint(p.Objects[deploymentA]), referenceTo("RP")); got != want {
			t.Errorf("%s gives %v, want a credential: %t", settings, p.Objects[deploymentA], want)
		}
	}
}

func TestAValueOfAnEnvFileIsACredentialIfAShellPassesItAsOne(t *testing.T) {
	c := cluster{}
	const file = `services: {a: {image: a, env_file: a.env, command: "sh -c 'redis-server --requirepass $$X'"}}`
	c.mustDeploy(t, file, checkout{files: map[string]string{"a.env": "X=word"}})
	if got := c[deploymentA].String(app + "env.X"); strings.Contains(got, "@") {
		t.Errorf("X is %s, a version of an ordinary value", got)
	}
}

func TestAFileThatIsOnlyACredentialIsNoPartOfTheRevision(t *testing.T) {
	for _, c := range []struct{ name, content, want string }{
		{"db_password", "word", "db-password"},
		{"any", "ghp_abcdefghijklmnopqrstuvwxyz", "any"},
		{"cnf", "password = word", "compose-cnf"},
	} {
		services := fmt.Sprintf("a: {image: a, configs: [%s]}}\nconfigs: {%[1]s: {content: %q}", c.name, c.content)
		p, _ := cluster{}.plan(t, services, Options{})
		if p.Objects[secret.Key("p", c.want)] == nil {
			t.Errorf("%v: the objects are %v", c, p.Keys())
		}

		deployed := config.Key("p", nameOf(c.name))
		in := cluster{deployed: {"spec.files.value": api.Str(c.content)}}
		if p, _ = in.plan(t, services, Options{Cluster: in}); p.Objects[deployed] == nil {
			t.Errorf("%v: the deployed config gives way to %v", c, p.Keys())
		}
	}
}

func TestAnEscapedReferenceToTheVariablesStaysText(t *testing.T) {
	const services, ref = `a: {image: a, environment: {A: "${X_TOKEN}", V: "$${secret/variables:X_TOKEN}"}}`, "${secret/variables:X_TOKEN}"
	in := cluster{}
	for range 2 {
		if got := in.apply(t, services, "X_TOKEN=hidden"); got != ref {
			t.Errorf("the container gets %q, want %q", got, ref)
		}
	}

	in[deploymentA][app+"env.V"] = api.Str(ref)
	if got := in.apply(t, services, "X_TOKEN=hidden"); got != "hidden" {
		t.Errorf("a container that is deployed with the reference gets %q, want its value", got)
	}

	for _, command := range []string{`[echo, "$` + ref + `"]`, `"echo $` + ref + `"`} {
		in.applyAll(t, `a: {image: a, environment: {A: "${X_TOKEN}"}, command: `+command+`}`, "X_TOKEN=hidden")
		if got, want := in[deploymentA][app+"args"], api.List("echo", referenceTo(dollar)+ref[1:]); got != want {
			t.Errorf("%s gives %s, want %s", command, got, want)
		}
		delete(in, deploymentA)
	}
}
