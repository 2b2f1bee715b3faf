package compose

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/kinds/config"
	"starling.dev/starling/kinds/secret"
)

// checkout is a computer from which a project is deployed.
type checkout struct {
	files map[string]string // beside compose.yaml
	shell string
}

func withEnv(text string) checkout { return checkout{files: map[string]string{".env": text}} }

// deploy applies a Compose file as a peer does, and returns the notes.
func (c cluster) deploy(t *testing.T, file string, from checkout) (string, error) {
	t.Helper()
	dir := t.TempDir()
	files := map[string]string{"compose.yaml": file}
	maps.Copy(files, from.files)
	for name, text := range files {
		path := filepath.Join(dir, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(text), 0o600)); err != nil {
			t.Fatal(err)
		}
	}

	o := Options{Files: []string{filepath.Join(dir, "compose.yaml")}, Name: "p", Cluster: c, Environment: strings.Fields(from.shell)}
	p, err := Read(t.Context(), o)
	if err != nil {
		return "", err
	}
	if _, err := p.Track(t.Context(), c, true); err != nil {
		t.Fatal(err)
	}

	key := secret.Key("p", variablesSecret)
	if values := p.Objects[key]; values != nil {
		for _, name := range values.Keys(secret.Generate) {
			values[api.Child(secret.Values, name)] = api.Str("a-generated-value")
		}
		for path, old := range c[key] {
			if !values.Has(path) && strings.HasPrefix(path, secret.Values) {
				values[path] = old
			}
		}
	}
	maps.Copy(c, p.Objects)
	return strings.Join(p.Notes, "\n"), nil
}

func (c cluster) mustDeploy(t *testing.T, file string, from checkout) string {
	t.Helper()
	notes, err := c.deploy(t, file, from)
	if err != nil {
		t.Fatal(err)
	}
	return notes
}

// variable returns the value that the container of a service gets.
func (c cluster) variable(service, name string) string {
	return c.expand(c[deploymentKey(service)].String(api.Child(app+"env", name)))
}

// expand replaces the references in a text with the secret's current values.
func (c cluster) expand(text string) string {
	return reference.ReplaceAllStringFunc(text, func(ref string) string {
		return c[secret.Key("p", variablesSecret)].String(api.Child(secret.Values, referredTo(ref)[0]))
	})
}

// logged returns the objects whose values the log has in clear text.
func (c cluster) logged() string {
	plain := maps.Clone(c)
	maps.DeleteFunc(plain, func(key api.Key, _ api.Fields) bool { return secret.Is(key) })
	return fmt.Sprint(plain)
}

func withValue(written string) string {
	return `services: {a: {image: a, environment: {V: "` + written + `"}}}`
}

// step is an apply, with the value that it gives and a part of its notes.
type step struct {
	from       checkout
	want, note string
}

// story is a value as a Compose file writes it, and some applies of that file.
type story struct {
	written string
	steps   []step
}

var ci = checkout{}

func shell(text string) checkout     { return checkout{shell: text} }
func both(env, text string) checkout { return checkout{withEnv(env).files, text} }

func TestWhichValueAVariableHas(t *testing.T) {
	checkStories(t, map[string]story{
		"a credential beats the default": {"${SECRET_KEY:-dev}", []step{
			{shell("SECRET_KEY=hidden"), "hidden", ""}, {ci, "hidden", "SECRET_KEY is not set, and keeps"}, {withEnv("A=1"), "hidden", ""},
		}},
		"so does a URL with a password": {"${URL:-db://dev}", []step{
			{shell("URL=db://u:hidden@db"), "db://u:hidden@db", ""}, {ci, "db://u:hidden@db", ""},
		}},
		"and the password of a URL": {"db://u:${WORD:-dev}@db", []step{
			{shell("WORD=hidden"), "db://u:hidden@db", ""}, {ci, "db://u:hidden@db", ""},
		}},
		"the value of an absent file beats the default": {"${LEVEL:-info}", []step{
			{withEnv("LEVEL=warn"), "warn", ""}, {ci, "warn", "LEVEL is not set, and keeps"}, {ci, "warn", ""},
			{withEnv("LEVEL=error"), "error", "LEVEL changes"},
		}},
		"a removed line takes effect": {"${LEVEL:-info}${SUFFIX}", []step{
			{withEnv("LEVEL=warn\nSUFFIX=!"), "warn!", ""}, {withEnv("LEVEL=warn"), "warn", "SUFFIX changes"},
			{withEnv(""), "info", "LEVEL changes"}, {ci, "info", ""},
		}},
		"an emptied line takes effect": {"${DB_PASSWORD}", []step{
			{withEnv("DB_PASSWORD=hidden"), "hidden", ""}, {withEnv("DB_PASSWORD="), "", "DB_PASSWORD changes"}, {ci, "", ""},
		}},
		"a one-off gives way to the default": {"${FAIL:-0}", []step{
			{shell("FAIL=3"), "3", ""}, {ci, "0", "FAIL changes"}, {shell("FAIL=3"), "3", "FAIL changes"}, {ci, "0", "FAIL changes"},
		}},
		"a one-off gives way to no value": {"${FAIL}", []step{{ci, "", ""}, {shell("FAIL=3"), "3", ""}, {ci, "", "FAIL changes"}}},
		"a one-off gives way to the absent file": {"${FAIL:-0}", []step{
			{both("FAIL=77", "FAIL=3"), "3", ""}, {ci, "77", "FAIL changes"},
			{shell("FAIL=4"), "4", "FAIL changes"}, {shell("FAIL=5"), "5", "FAIL changes"}, {ci, "77", "FAIL changes"}, {ci, "77", ""},
		}},
		"what only the shell has given stays": {"${TAG}", []step{
			{shell("TAG=7"), "7", ""}, {shell("TAG=8"), "8", "TAG changes"}, {ci, "8", ""}, {withEnv("A=1"), "8", ""},
		}},
		"an empty shell replaces nothing": {"${SESSION_KEY}/${HOST:-none}", []step{
			{shell("SESSION_KEY=hidden HOST=x"), "hidden/x", ""}, {shell("SESSION_KEY= HOST="), "hidden/x", "SESSION_KEY is not set, and keeps"},
			{both("HOST=y", "HOST="), "hidden/y", "HOST changes"},
		}},
		"a stored value meets a demand": {"${A_KEY:?}", []step{{shell("A_KEY=hidden"), "hidden", ""}, {shell("A_KEY="), "hidden", ""}}},
	})
}

func TestAValueThatIsBuiltFromSeveralFollowsEach(t *testing.T) {
	checkStories(t, map[string]story{
		"each part changes by itself": {"db://u:${WORD}@${HOST}", []step{
			{withEnv("WORD=hidden\nHOST=one"), "db://u:hidden@one", ""}, {shell("HOST=two"), "db://u:hidden@two", "HOST changes"},
			{shell("WORD=hidden-2"), "db://u:hidden-2@one", "HOST changes"},
		}},
		"the line of an absent file is substituted again": {"${URL}", []step{
			{withEnv("DB_PASSWORD=hidden\nHOST=one\nURL=db://u:${DB_PASSWORD}@${HOST}"), "db://u:hidden@one", ""},
			{ci, "db://u:hidden@one", ""}, {shell("DB_PASSWORD=hidden-2"), "db://u:hidden-2@one", ""}, {ci, "db://u:hidden-2@one", ""},
		}},
		"a line gets a stored part": {"${URL}", []step{
			{both("URL=db://u:${WORD}@one", "WORD=hidden"), "db://u:hidden@one", ""},
			{both("URL=db://u:${WORD}@two", "WORD="), "db://u:hidden@two", ""},
		}},
	})
}

func checkStories(t *testing.T, stories map[string]story) {
	for name, c := range stories {
		t.Run(name, func(t *testing.T) {
			in := cluster{}
			for i, s := range c.steps {
				notes := in.mustDeploy(t, withValue(c.written), s.from)
				if got := in.variable("a", "V"); got != s.want || !strings.Contains(notes, s.note) {
					t.Fatalf("step %d gives %q with the notes %q, want %q and %q", i, got, notes, s.want, s.note)
				}
				if strings.Contains(in.logged(), "hidden") {
					t.Fatalf("step %d puts a credential into the log: %s", i, in.logged())
				}
			}
		})
	}
}

func TestAKeptVariableIsNoChange(t *testing.T) {
	const file = `services:
  a:
    image: "a:${TAG:-dev}"
    command: [--password, "${REDIS_PASSWORD:-dev}"]
    mem_limit: ${MEMORY:-64m}
    ports: ["${PORTS:-80:80}"]
    env_file: [{path: extra.env, required: false}]
    environment: {URL: "${URL}", A_TOKEN: "Bearer ${STRIPE:-test}", NEW: "${NEW_SECRET}", HASH: "$$2y$$${ADMIN_SECRET}"}`
	laptop := checkout{files: map[string]string{
		".env": "TAG=7\nREDIS_PASSWORD=short\nMEMORY=512m\nPORTS=8080:81\nWORD=hidden\nURL=db://u:${WORD}@db\nSTRIPE=a-hidden-token\n" +
			"ADMIN_SECRET=a-long-admin-secret",
		"extra.env": "MODE=fast\nMAIL_PASSWORD=a-hidden-password\nADMIN_SECRET=a-long-admin-secret",
	}}
	c := cluster{}
	c.mustDeploy(t, file, laptop)
	want := fmt.Sprint(c)

	blanks, some := shell("TAG= STRIPE= WORD= REDIS_PASSWORD="), shell("TAG=7 STRIPE=a-hidden-token")
	for i, from := range []checkout{ci, laptop, blanks, some, laptop} {
		notes := c.mustDeploy(t, file, from)
		if got := fmt.Sprint(c); got != want || strings.Contains(notes, "changes") {
			t.Fatalf("apply %d has the notes %q, and gives\n%s\nwant\n%s", i, notes, got, want)
		}
	}
	if log := c.logged(); strings.Contains(log, "hidden") || strings.Contains(log, "512m") {
		t.Errorf("the log has a value that no spec shows: %s", log)
	}
}

func TestARequiredVariableIsNeverGenerated(t *testing.T) {
	for _, written := range []string{
		"${A_KEY:?ask Bob}", "${A_KEY?ask Bob}", "${A_KEY}${A_KEY:?ask Bob}", `${A_KEY}", W: "${A_KEY:?ask Bob}`,
	} {
		_, err := cluster{}.deploy(t, withValue(written), checkout{})
		if err == nil || !strings.Contains(err.Error(), "A_KEY") || !strings.Contains(err.Error(), "ask Bob") {
			t.Errorf("%s: got %v, want a refusal with the file's message", written, err)
		}
	}
}

func TestAKeptCredentialReachesNoNewPlaceInClearText(t *testing.T) {
	c := cluster{}
	c.mustDeploy(t, withValue("${DB_PASSWORD}"), checkout{shell: "DB_PASSWORD=hidden"})

	from := checkout{files: map[string]string{"a.env": "V=x${DB_PASSWORD}"}}
	c.mustDeploy(t, `services: {a: {image: a, env_file: a.env, environment: {W: "$$${DB_PASSWORD}"}}}`, from)
	if got := c.variable("a", "V") + c.variable("a", "W"); got != "xhidden$hidden" || strings.Contains(c.logged(), "hidden") {
		t.Errorf("the values are %q, and the log has %s", got, c.logged())
	}
}

func TestAValueThatIsStoredOnlyAsAWholeNeverKeepsHalfOfAChange(t *testing.T) {
	const file = `services: {a: {image: a, environment: {V_TOKEN: "%s"}}}`
	for _, written := range []string{"Bearer ${STRIPE}", "Bearer ${STRIPE:-test}"} {
		c := cluster{
			secret.Key("p", variablesSecret):                       {api.Child(secret.Values, "a.V_TOKEN"): api.Str("Bearer hidden")},
			api.Key{Kind: "Deployment", Namespace: "p", Name: "a"}: {app + "env.V_TOKEN": api.Str(referenceTo("a.V_TOKEN"))},
		}
		for range 2 {
			notes := c.mustDeploy(t, fmt.Sprintf(file, written), checkout{})
			if got := c.variable("a", "V_TOKEN"); got != "Bearer hidden" || !strings.Contains(notes, "STRIPE is not set") {
				t.Errorf("%s: got %q with the notes %q", written, got, notes)
			}
		}

		_, err := c.deploy(t, fmt.Sprintf(file, "Token ${STRIPE}"), checkout{})
		if err == nil || !strings.Contains(err.Error(), "its part STRIPE") {
			t.Errorf("%s: a change of the rest gives %v, want a refusal", written, err)
		}
	}
}

func TestAVariableOfAnUnknownSourceStaysWithoutAnEnvFile(t *testing.T) {
	c := cluster{config.Key("p", inventory): {config.InventoryVariables: api.Str(`{"LEVEL":"warn"}`)}}
	var got []string
	for _, from := range []checkout{{}, {}, withEnv("A=1")} {
		c.mustDeploy(t, withValue("${LEVEL:-info}"), from)
		got = append(got, c.variable("a", "V"))
	}
	if want := []string{"warn", "warn", "info"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// afterDeletion is a cluster in which only the history has the objects without data.
type afterDeletion struct{ cluster }

func (c afterDeletion) Get(_ context.Context, r *apiv1.GetRequest) (*apiv1.GetResponse, error) {
	got := &apiv1.GetResponse{}
	for key, f := range c.cluster {
		isNamed := key.Kind == r.GetKind() && (r.GetName() == "" || key.Name == r.GetName())
		if isNamed && (holdsData(key) || r.GetAt() != "") {
			got.Objects = append(got.Objects, &apiv1.Object{Fields: f})
		}
	}
	return got, nil
}

func TestVariablesLastAsLongAsTheDataOfADeletedProject(t *testing.T) {
	const user = `a: {image: a, user: "${DB_USER:-dev}"`
	for more, want := range map[string]string{
		`, volumes: ["./data:/data"]`: "shop",
		``:                            "dev",
		`}, b: {image: b, environment: {DB_PASSWORD: "${DB_PASSWORD}"}`: "shop",
	} {
		c := cluster{}
		c.mustDeploy(t, "services: {"+user+more+"}}", withEnv("DB_USER=shop"))

		p, err := read(t, user+more+"}", Options{Cluster: afterDeletion{c}})
		if err != nil {
			t.Fatal(err)
		}
		if got := p.Objects[deploymentKey("a")].String(app + "user"); got != want {
			t.Errorf("%s: got %q, want %q", more, got, want)
		}
	}
}

func TestTheVariablesOfIncludedProjectsSurviveTheirFiles(t *testing.T) {
	const file = `include: [one/compose.yaml, two/compose.yaml]`
	service := func(name string) string {
		return `services: {` + name + `: {image: a, environment: {V: "${PORT:-1}", W: "${DB_PASSWORD}"}}}`
	}
	bare := checkout{files: map[string]string{"one/compose.yaml": service("one"), "two/compose.yaml": service("two")}}
	laptop := checkout{files: maps.Clone(bare.files)}
	laptop.files["one/.env"] = "PORT=81\nDB_PASSWORD=a-hidden-password"
	laptop.files["two/.env"] = "PORT=81\nDB_PASSWORD=another-hidden-password"

	c := cluster{}
	c.mustDeploy(t, file, laptop)
	want := fmt.Sprint(c)
	c.mustDeploy(t, file, bare)
	if got := fmt.Sprint(c); got != want {
		t.Errorf("an apply without their .env gives\n%s\nwant\n%s", got, want)
	}

	laptop.files["two/.env"] = "PORT=82"
	c.mustDeploy(t, file, laptop)
	if _, err := c.deploy(t, file, bare); err == nil || !strings.Contains(err.Error(), "PORT has its own value") {
		t.Errorf("with two values, it gives %v, want a refusal", err)
	}
}

func TestTheChangedVariablesOfAnEnvFileAreNamed(t *testing.T) {
	const file = `services: {a: {image: a, env_file: app.env, environment: {URL: "pg://a:${DB_PASSWORD}@db"}}}`
	with := func(lines string) checkout {
		return checkout{files: map[string]string{"app.env": lines, ".env": "DB_PASSWORD=a-very-long-secret"}}
	}
	c := cluster{}
	c.mustDeploy(t, file, with("SAME=1\nOTHER=1\nGONE_TOKEN=a-very-long-token"))

	changed := with("SAME=1\nOTHER=2\nNEW=1")
	if notes := c.mustDeploy(t, file, changed); !strings.Contains(notes, "changes in GONE_TOKEN, NEW, OTHER") {
		t.Errorf("the notes are %q", notes)
	}
	if notes := c.mustDeploy(t, file, changed); strings.Contains(notes, "changes") {
		t.Errorf("without a change, the notes are %q", notes)
	}
}
