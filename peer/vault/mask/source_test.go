package mask

import (
	"strings"
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/config"
	"starling.dev/starling/kinds/secret"
)

const app = "spec.containers.app."

func env(name, text string) api.Fields {
	return api.Fields{app + "env." + name: api.Str(text), app + "image": api.Str("rabbitmq:4")}
}

// credentialsOf returns the credentials of a pod with some specs, and whether its output may be quoted. secrets has "NAME=VALUE" for
// each version of a value, or only the name if the machine lacks it.
func credentialsOf(s *Source, secrets map[string][]string, specs ...api.Fields) (string, bool) {
	s.Value = func(_ api.Key, ref string) (string, bool) {
		_, value, held := strings.Cut(ref, "=")
		return value, held
	}

	u, versions := usesOf(api.DefaultNamespace, specs), map[api.Key][]version{}
	for v := range u.given {
		versions[v.secret] = nil
		for _, ref := range secrets[v.secret.Name] {
			name, _, _ := strings.Cut(ref, "=")
			versions[v.secret] = append(versions[v.secret], version{name, ref})
		}
	}
	found, complete := s.collect(u, versions)
	return strings.Join(found, " "), complete
}

func TestWhichValuesAreAPodsCredentials(t *testing.T) {
	archive := config.Pack(map[string]string{"app.ini": "[db]\nhost = db.internal\npassword = in-a-file\n"}, nil)
	secrets := map[string][]string{
		"db":     {"password=OLD-4711-abc", "password=NEW-0815-xyz", "user=bob", "host=db.internal"},
		"stripe": {"live=made-up-0123", "plan=enterprise"},
		"erased": {"password", "password=NEW-0815-xyz"},
		"short":  {"password=test", "user=bob"},
		"words":  {"password=postgres", "pass=rabbitmq"},
		"files":  {"all=" + archive},

		"compose-site": {"index.html=<h1>Welcome to the shop</h1>", "app.env=A=1\nAPI_TOKEN=in-a-mount\n"},
		"variables": {
			"ENV@1a=production", "TZ@2b=Europe/Berlin", "X@3c=plain-name", "URL=postgres://shop:in-the-url@db/shop", "PORT@4d=80",
			"GIT_SHA@5e=e797e366a9f143f619b9bf0c44085419f559dec3", `.settings={"A_TOKEN": "of-no-container"}`,
		},
	}
	const mount, db = app + "mounts.m.", "NEW-0815-xyz OLD-4711-abc"

	for _, tt := range []struct {
		what     string
		specs    []api.Fields
		want     string
		withheld bool
	}{
		{"all revisions of a value", []api.Fields{env("A", "${secret/db:password}")}, db, false},
		{"an earlier spec", []api.Fields{env("A", "${secret/db:user}"), env("A", "${secret/stripe:live}")}, db + " made-up-0123", false},
		{"a mount", []api.Fields{{mount + "secret": `"db"`}}, db, false},
		{"an archive", []api.Fields{{mount + "secret": `"files"`, mount + "unpack": "true"}}, "in-a-file", false},
		{"mounted files", []api.Fields{{mount + "secret": `"compose-site"`}}, "in-a-mount", false},
		{"ordinary variables", []api.Fields{env("A", "${secret/variables:PORT@4d}")}, "in-the-url", false},
		{"used as a password", []api.Fields{env("DB_PASSWORD", "${secret/variables:X@3c}")}, "in-the-url plain-name", false},
		{"used in a URL", []api.Fields{env("A", "redis://:${secret/variables:X@3c}@cache")}, "in-the-url plain-name", false},
		{"in clear text", []api.Fields{env("DB_PASSWORD", "in-the-spec")}, "in-the-spec", false},
		{"words that logs have anyway", []api.Fields{env("A", "${secret/words:password}")}, "", false},
		{"a short password of others", []api.Fields{env("A", "${secret/short:user}")}, "", false},
		{"a short password", []api.Fields{env("A", "${secret/short:password}")}, "", true},
		{"an erased value", []api.Fields{env("A", "${secret/erased:password}")}, "NEW-0815-xyz", true},
		{"an unknown secret", []api.Fields{env("A", "${secret/other:password}")}, "", true},
	} {
		if got, complete := credentialsOf(&Source{}, secrets, tt.specs...); got != tt.want || complete == tt.withheld {
			t.Errorf("%s: got %q, complete: %v; want %q", tt.what, got, complete, tt.want)
		}
	}
}

func TestThePasswordInAConfigIsMasked(t *testing.T) {
	u := usesOf(api.DefaultNamespace, []api.Fields{{app + "mounts.m.config": `"my-cnf"`}, env("A", "${config/missing:a}")})
	versions := map[api.Key][]version{}
	for key := range u.configs {
		versions[key] = nil
	}
	versions[config.Key(api.DefaultNamespace, "my-cnf")] = []version{
		{"my.cnf", "[client]\nhost = db.internal\npassword = in-a-file\n"},
		{"short.cnf", "password = abc"},
		{"all", config.Pack(map[string]string{"a.env": "A=1\nAPI_TOKEN=in-an-archive\n"}, nil)},
	}

	found, complete := (&Source{}).collect(u, versions)
	if got := strings.Join(found, " "); got != "in-a-file in-an-archive" || !complete {
		t.Errorf("got %q, complete: %v", got, complete)
	}
}

func TestADeliveredValueCountsBeforeTheVaultHasIt(t *testing.T) {
	s := &Source{}
	values, versions := map[string]string{"password": "just-arrived"}, map[string]string{"password": config.Version("password")}
	db := secret.Key(api.DefaultNamespace, "db")
	if !s.Deliver(db, values, versions) || s.Deliver(db, values, versions) {
		t.Error("a value must be new exactly once")
	}

	got, complete := credentialsOf(s, map[string][]string{"db": {"password"}}, env("A", "${secret/db:password}"))
	if got != "just-arrived" || !complete {
		t.Errorf("got %q, complete: %v", got, complete)
	}
}
