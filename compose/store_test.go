package compose

import (
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/kinds/config"
	"starling.dev/starling/kinds/secret"
)

func (c cluster) Reveal(_ context.Context, r *apiv1.RevealRequest) (*apiv1.RevealResponse, error) {
	values := c[secret.Key(r.GetKey().GetNamespace(), r.GetKey().GetName())]
	return &apiv1.RevealResponse{Value: values.String(api.Child(secret.Values, r.GetName()))}, nil
}

// applyAll applies a project whose secret keeps its other values, as a peer does. It returns the objects to prune.
func (c cluster) applyAll(t *testing.T, services string, environment ...string) (gone []api.Key) {
	t.Helper()
	p, gone := c.plan(t, services, Options{Cluster: c, Environment: environment})

	key := secret.Key("p", variablesSecret)
	values := c[key].Clone()
	maps.Copy(values, p.Objects[key])
	maps.Copy(c, p.Objects)
	c[key] = values
	return gone
}

// apply is like applyAll, and returns the value that service a gets for V.
func (c cluster) apply(t *testing.T, services string, environment ...string) string {
	t.Helper()
	c.applyAll(t, services, environment...)

	values := c[secret.Key("p", variablesSecret)]
	if generated := values.Keys(secret.Generate); len(generated) > 0 {
		t.Errorf("the secret generates %v, want none", generated)
	}
	env := c[api.Key{Kind: "Deployment", Namespace: "p", Name: "a"}].Map(app + "env")
	return reference.ReplaceAllStringFunc(env["V"]+env["V_TOKEN"], func(ref string) string {
		return values.String(api.Child(secret.Values, reference.FindStringSubmatch(ref)[1]))
	})
}

func TestAStoredVariableSurvivesAnApplyThatLacksIt(t *testing.T) {
	for _, c := range []struct{ environment, variable string }{
		{`{V: "${MAIL_TOKEN}"}`, "MAIL_TOKEN=a-very-long-token"},
		{`{V: "${MAIL_TOKEN:?set it}"}`, "MAIL_TOKEN=a-very-long-token"},
		{`{V: "https://x/$MAIL_TOKEN"}`, "MAIL_TOKEN=a-very-long-token"},
		{`{V: "${DB_PWD}"}`, "DB_PWD=a-very-long-password"},
		{`{V_TOKEN: "${DB_PWD}"}`, "DB_PWD=short"},
		{`{V_TOKEN: "${STRIPE}"}`, "STRIPE=a-very-long-token"},
		{`{V: "${URL}"}`, "URL=postgres://shop:hidden@db/shop"},
		{`{V: "postgres://shop:${WORD}@db/shop"}`, "WORD=hidden"},
		{`[V_TOKEN]`, "V_TOKEN=a-very-long-token"},
	} {
		services, in := "a: {image: a, environment: "+c.environment+"}", cluster{}
		want := in.apply(t, services, c.variable)
		if _, value, _ := strings.Cut(c.variable, "="); !strings.Contains(want, value) {
			t.Errorf("%v: the first apply gives %q", c, want)
		}
		for range 2 {
			if got := in.apply(t, services); got != want {
				t.Errorf("%v: an apply without the variable gives %q, want %q", c, got, want)
			}
		}
	}
}

// forgetOwnNames leaves service a and the secret with a whole value alone, and none of its parts.
func (c cluster) forgetOwnNames() {
	spec := c[api.Key{Kind: "Deployment", Namespace: "p", Name: "a"}]
	wholes := api.Fields{}
	for _, name := range spec.Keys(app + "env") {
		wholes[api.Child(secret.Values, "a."+name)] = api.Str(c.variable("a", name))
		spec[api.Child(app+"env", name)] = api.Str(referenceTo("a." + name))
	}
	c[secret.Key("p", variablesSecret)] = wholes
}

func TestAValueThatIsStoredOnlyAsAWholeSurvives(t *testing.T) {
	for _, c := range []struct{ environment, variable string }{
		{`{V: "${URL}"}`, "URL=postgres://shop:hidden@db/shop"},
		{`["V=postgres://shop:${WORD}@db/shop"]`, "WORD=hidden"},
		{`{V_TOKEN: "Bearer ${STRIPE}"}`, "STRIPE=a-very-long-token"},
		{`{V_TOKEN: "the long text before ${STRIPE}"}`, "STRIPE=x"},
		{`{}, env_file: linked.env`, "WORD=hidden"},
		{`[V_TOKEN]`, "V_TOKEN=a-very-long-token"},
	} {
		services, in := "a: {image: a, environment: "+c.environment+"}", cluster{}
		want := in.apply(t, services, c.variable)
		in.forgetOwnNames()
		for range 2 {
			if got := in.apply(t, services); got != want {
				t.Errorf("%v: an apply without the variable gives %q, want %q", c, got, want)
			}
		}

		name, value, _ := strings.Cut(c.variable, "=")
		emptied := filepath.Join(t.TempDir(), ".env")
		if err := os.WriteFile(emptied, []byte(name+"="), 0o600); err != nil {
			t.Fatal(err)
		}
		p, _ := in.plan(t, services, Options{Cluster: in, EnvFiles: []string{emptied}})
		maps.Copy(in, p.Objects)
		if got := in.variable("a", "V") + in.variable("a", "V_TOKEN"); strings.HasSuffix(got, value) || got == want {
			t.Errorf("%v: %s= gives %q, want the variable emptied", c, name, got)
		}
	}
}

func TestAValueWhoseVariableWasNeverSetFollowsTheFiles(t *testing.T) {
	c := cluster{}
	for _, host := range []string{"one", "two", "three"} {
		want := "postgres://shop:hidden@" + host
		if got := c.apply(t, `a: {image: a, environment: {V: "`+want+`${OPTIONS}"}}`); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestAnEmptyValueBesideAMissingVariableIsApplied(t *testing.T) {
	c := cluster{}
	c.apply(t, `a: {image: a, environment: {V: "postgres://shop:hidden@db"}}`)
	if got := c.apply(t, `a: {image: a, environment: {V: "", W: "${OTHER}"}}`); got != "" {
		t.Errorf("got %q, want an empty value", got)
	}
}

func TestAppliesWithAndWithoutTheVariablesChangeNoSpec(t *testing.T) {
	const services = `a: {image: "a:${TAG}", labels: {caddy: "${HOST}", caddy.reverse_proxy: "{{upstreams 80}}"},
  env_file: host.env, environment: {V: "${URL}", GREETING: "hello ${WHO}", KEY_TOKEN: "${STRIPE}", HOOK: "https://x/?k=${STRIPE}"}},
db: {image: db, environment: ["POSTGRES_USER=${DB_USER}", "POSTGRES_PASSWORD=${DB_PASSWORD}", MODE, MAIL_TOKEN,
  "SELF=postgres://${DB_USER}:${DB_PASSWORD}@db"]}}
include: [{path: one.yaml, env_file: other.env}]
volumes: {`
	all := []string{
		"TAG=7", "HOST=a.test", "URL=redis://u:first@db", "WHO=you", "STRIPE=a-very-long-token", "DB_USER=postgres", "DB_PASSWORD=postgres",
		"MODE=fast", "ACME_EMAIL=ops@a.test", "MAIL_TOKEN=another-long-token",
	}
	c := cluster{}
	c.applyAll(t, services, all...)
	want := maps.Clone(c)

	for i, variables := range [][]string{nil, nil, all, all[:2], nil} {
		if gone := c.applyAll(t, services, variables...); len(gone) > 0 {
			t.Errorf("apply %d prunes %v", i, gone)
		}
		for key := range want {
			if !secret.Is(key) && !maps.Equal(c[key], want[key]) {
				t.Errorf("apply %d changes %s to\n%v\nfrom\n%v", i, key, c[key], want[key])
			}
		}
	}
	if text := fmt.Sprint(c[config.Key("p", inventory)]); strings.Contains(text, "first") || strings.Contains(text, "long-token") {
		t.Errorf("the inventory has a secret: %s", text)
	}
}

func TestAValueFollowsItsFileAndItsVariableInTurn(t *testing.T) {
	c := cluster{}
	for i, step := range []struct{ written, variable, want string }{
		{"db://u:${WORD}@one", "WORD=first", "db://u:first@one"},
		{"db://u:${WORD}@one", "", "db://u:first@one"},
		{"db://u:${WORD}@one", "WORD=second", "db://u:second@one"},
		{"db://u:${WORD}@two", "", "db://u:second@two"},
		{"db://u:${WORD}@two", "WORD=third", "db://u:third@two"},
		{"${PLAIN}", "PLAIN=one", "one"},
		{"${PLAIN} more", "", "one more"},
	} {
		if got := c.apply(t, `a: {image: a, environment: {V: "`+step.written+`"}}`, strings.Fields(step.variable)...); got != step.want {
			t.Errorf("step %d, %v: got %q", i, step, got)
		}
	}
}

func TestAWholeValueKeepsItsReferenceWhileItsVariableIsSet(t *testing.T) {
	const services = `a: {image: a, environment: {V: "db://u:${WORD}@db"}}`
	c, key := cluster{}, api.Key{Kind: "Deployment", Namespace: "p", Name: "a"}
	c.apply(t, services, "WORD=first")
	c.forgetOwnNames()
	if got := c.apply(t, services, "WORD=second"); got != "db://u:second@db" || c[key].String(app+"env.V") != referenceTo("a.V") {
		t.Errorf("the value is %q, and the spec %v", got, c[key])
	}
}

func TestAPasswordBesideAStoredVariableStaysOutOfTheSpec(t *testing.T) {
	c := cluster{}
	c.apply(t, `a: {image: a, environment: {V: "db://u:literal@db/?k=${A_PASS}"}}`, "A_PASS=short")
	if spec := fmt.Sprint(c[api.Key{Kind: "Deployment", Namespace: "p", Name: "a"}]); strings.Contains(spec, "literal") {
		t.Errorf("the spec is %s", spec)
	}
}

func TestTheVariablesOfAServiceThatIsLeftOutAreNotForgotten(t *testing.T) {
	const services = `a: {image: a, profiles: [jobs], environment: [V]}, b: {image: b}`
	c := cluster{}
	c.applyAll(t, services, "COMPOSE_PROFILES=jobs", "V=mail")
	c.applyAll(t, services)
	if got := c.apply(t, services, "COMPOSE_PROFILES=jobs"); got != "mail" {
		t.Errorf("got %q, want mail", got)
	}
}

func TestABuildGetsItsStoredArgumentsFromTheSecret(t *testing.T) {
	const services = `a: {image: a, build: {context: ., args: {NPM: "${NPM}", GIT: "${GIT_TOKEN:-none}"}}}`
	c := cluster{}
	c.applyAll(t, services, "NPM=hidden-1", "GIT_TOKEN=hidden-2")

	var flags string
	c.plan(t, services, Options{Cluster: c, Build: func(ctx context.Context, b Build) (string, error) {
		flags = fmt.Sprint(b.Flags)
		return build(ctx, b)
	}})
	if !strings.Contains(flags, "NPM=hidden-1") || !strings.Contains(flags, "GIT=hidden-2") || strings.Contains(c.logged(), "hidden") {
		t.Errorf("the build gets %s, and the log has %s", flags, c.logged())
	}
}

func TestAMissingVariableTakesNoStoredValueOutOfAnotherValue(t *testing.T) {
	const password = "WORD_PASSWORD=a-very-long-password"
	for _, c := range []struct{ services, variable string }{
		{`a: {image: a, environment: {V_TOKEN: "Bearer ${STRIPE}${SUFFIX}"}}`, "STRIPE=a-very-long-token"},
		{`a: {image: a, env_file: password.env}, db: {image: a, environment: {A: "${WORD_PASSWORD}"}}`, password},
	} {
		in := cluster{}
		first, _ := in.plan(t, c.services, Options{Cluster: in, Environment: []string{c.variable}})
		maps.Copy(in, first.Objects)

		second, _ := in.plan(t, c.services, Options{Cluster: in})
		if key := (api.Key{Kind: "Deployment", Namespace: "p", Name: "a"}); !maps.Equal(second.Objects[key], first.Objects[key]) {
			t.Errorf("%v: the spec becomes %v, want %v", c, second.Objects[key], first.Objects[key])
		}
		for path, written := range second.Objects[secret.Key("p", variablesSecret)] {
			if written != first.Objects[secret.Key("p", variablesSecret)][path] {
				t.Errorf("%v: it overwrites %s", c, path)
			}
		}
	}
}

func TestAVariableOfDotEnvThatLacksAPartKeepsItsStoredValue(t *testing.T) {
	file := filepath.Join(t.TempDir(), "vars.env")
	if err := os.WriteFile(file, []byte("URL=postgres://shop:${WORD}@db"), 0o600); err != nil {
		t.Fatal(err)
	}

	const services = `a: {image: a, environment: {V: "${URL}"}}`
	c := cluster{}
	first, _ := c.plan(t, services, Options{Cluster: c, EnvFiles: []string{file}, Environment: []string{"WORD=hidden"}})
	maps.Copy(c, first.Objects)
	second, _ := c.plan(t, services, Options{Cluster: c, EnvFiles: []string{file}})
	key := api.Key{Kind: "Deployment", Namespace: "p", Name: "a"}
	if got := second.Objects[key].String(app + "env.V"); !reference.MatchString(got) || strings.Contains(got, ":@") {
		t.Errorf("got %q, want a reference to the stored value", got)
	}
}

func TestTheStoredValueOfADeletedServiceIsNotOverwritten(t *testing.T) {
	const services = `a: {image: a, environment: {V_TOKEN: "Bearer ${STRIPE}"}}`
	c := cluster{}
	want := c.apply(t, services, "STRIPE=a-very-long-token")
	maps.DeleteFunc(c, func(key api.Key, _ api.Fields) bool { return !secret.Is(key) })
	if got := c.apply(t, services); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestAVariableThatKeepsItsReferenceIsStillConcealedElsewhere(t *testing.T) {
	const variable = "STRIPE=a-very-long-token"
	c := cluster{}
	c.apply(t, `a: {image: a, environment: {V_TOKEN: "${STRIPE}"}}`, variable)
	c.apply(t, `a: {image: a, environment: {V_TOKEN: "${STRIPE}"}}`)
	c.apply(t, `a: {image: a, environment: {V_TOKEN: "${STRIPE}", V: "https://x/?k=${STRIPE}"}}`, variable)
	if got := c[api.Key{Kind: "Deployment", Namespace: "p", Name: "a"}].String(app + "env.V"); !reference.MatchString(got) {
		t.Errorf("the spec has %q, want a reference", got)
	}
}

func TestAVariableThatWasForgottenOnceIsKeptLater(t *testing.T) {
	const services = `a: {image: a, env_file: linked.env, environment: {A: "${A_TOKEN}"}}`
	c := cluster{}
	c.apply(t, services, "A_TOKEN=a-very-long-token")
	want := c.apply(t, services, "WORD=hidden")
	if got := c.apply(t, services); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestTheInventoryGetsNoPartOfAPassword(t *testing.T) {
	c := cluster{}
	c.apply(t, `a: {image: a, environment: {V_TOKEN: "ab$Tr0ub4dor"}}`)
	if got := fmt.Sprint(c[config.Key("p", inventory)]); strings.Contains(got, "Tr0ub4dor") {
		t.Errorf("the inventory is %s", got)
	}
}

func TestAStoredVariableIsNeitherAskedForNorEmptiedInACommand(t *testing.T) {
	c := cluster{}
	c.apply(t, `a: {image: a, environment: {V: "${A_TOKEN}"}}`, "A_TOKEN=a-very-long-token")

	p, err := read(t, `a: {image: a, command: ["${A_TOKEN}"]}`, Options{Cluster: c, Ask: func(name string) (string, error) {
		t.Errorf("it asks for %s", name)
		return "", nil
	}})
	if err != nil {
		t.Fatal(err)
	}
	if got := p.Objects[deploymentKey("a")][app+"args"]; got != api.List(referenceTo("A_TOKEN")) {
		t.Errorf("the arguments are %s, want a reference", got)
	}
}
