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

func TestTheHostBesideAShortPasswordIsRemembered(t *testing.T) {
	const services = `a: {image: a, environment: {V: "postgres://shop:${WORD}@${DB_HOST}/shop"}}`
	c := cluster{}
	want := c.apply(t, services, "WORD=hidden", "DB_HOST=primary")
	for range 2 {
		if got := c.apply(t, services); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestARememberedVariableThatBecomesSecretLeavesTheInventory(t *testing.T) {
	for _, c := range []struct{ environment, plain, secret string }{
		{`{V: "${URL}/0"}`, "URL=redis://cache", "URL=redis://:hidden@cache"},
		{`{V_TOKEN: "Bearer ${STRIPE}"}`, "STRIPE=test", "STRIPE=a-hidden-token"},
	} {
		services, in := `a: {image: "a:latest", environment: `+c.environment+"}", cluster{}
		in.apply(t, services, c.plain)
		want := in.apply(t, services, c.secret)
		if text := fmt.Sprint(in[config.Key("p", inventory)]); strings.Contains(text, "hidden") {
			t.Errorf("%v: the inventory is %s", c, text)
		}
		if got := in.apply(t, services); got != want {
			t.Errorf("%v: an apply without the variable gives %q, want %q", c, got, want)
		}
	}
}

func TestAWholeValueOfAServiceThatIsLeftOutSurvives(t *testing.T) {
	const services = `a: {image: a, profiles: [jobs], environment: {V_TOKEN: "Bearer ${STRIPE}"}}, b: {image: b}`
	c := cluster{}
	want := c.apply(t, services, "COMPOSE_PROFILES=jobs", "STRIPE=a-very-long-token")
	c.applyAll(t, services)
	if got := c.apply(t, services, "COMPOSE_PROFILES=jobs"); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestAnEnvFileUsesARememberedVariableLast(t *testing.T) {
	first := cluster{}
	first.apply(t, "a: {image: a, env_file: default.env}", "HOST=old")
	p, _ := first.plan(t, "a: {image: a, env_file: default.env}", Options{Cluster: first})
	if notes := fmt.Sprint(p.Notes); !strings.Contains(notes, "HOST changes") {
		t.Errorf("the notes are %s", notes)
	}

	for settings, want := range map[string]string{
		"env_file: own.env":                               "https://new/",
		"env_file: blank.env":                             "https://old/",
		"env_file: if.env":                                "https://old/",
		"env_file: default.env":                           "https://default/",
		"env_file: default.env, environment: {HOST: own}": "https://own/",
	} {
		c := cluster{}
		c.apply(t, "a: {image: a, env_file: host.env}", "HOST=old")
		if got := c.apply(t, "a: {image: a, "+settings+"}"); got != want {
			t.Errorf("%s: got %q, want %q", settings, got, want)
		}
	}
}

func TestAnAddedServiceGetsAStoredPart(t *testing.T) {
	const service = `{image: a, environment: {V_TOKEN: "Bearer ${STRIPE}"}}`
	c := cluster{}
	want := c.apply(t, "a: "+service, "STRIPE=a-very-long-token")
	c.apply(t, "a: "+service+", b: "+service)
	if got := c.variable("b", "V_TOKEN"); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

// A $ before a reference would make it plain text.
func TestASecretVariableMayFollowADollarSign(t *testing.T) {
	const services = `a: {image: a, environment: {V: "$$2y$$${ADMIN_SECRET}"}}`
	c := cluster{}
	c.apply(t, services, "ADMIN_SECRET=a-very-long-secret")
	if text := fmt.Sprint(c); strings.Contains(text, "$"+referenceTo("ADMIN_SECRET")) {
		t.Errorf("the cluster has %s", text)
	}

	key := api.Key{Kind: "Deployment", Namespace: "p", Name: "a"}
	want := c[key]
	c.applyAll(t, services)
	if !maps.Equal(c[key], want) {
		t.Errorf("an apply without the variable gives %v, want %v", c[key], want)
	}

	c = cluster{}
	if c.mustDeploy(t, "services: {"+services+"}", ci); c.variable("a", "V") != "$2y$a-generated-value" {
		t.Errorf("a first apply without the variable gives %q", c.variable("a", "V"))
	}
}

func TestARememberedVariableMayChangeWhereNoSpecShowsIt(t *testing.T) {
	const services = `a: {image: a, profiles: [jobs], environment: {V: "${URL}"}}, b: {image: b}`
	c := cluster{}
	c.apply(t, services, "COMPOSE_PROFILES=jobs", "URL=redis://old")
	c.applyAll(t, services, "URL=redis://new")
	if got := c.apply(t, services, "COMPOSE_PROFILES=jobs"); got != "redis://new" {
		t.Errorf("got %q, want redis://new", got)
	}

	c.applyAll(t, services, "URL=redis://:hidden@new")
	if text := fmt.Sprint(c[config.Key("p", inventory)]); strings.Contains(text, "hidden") {
		t.Errorf("the inventory is %s", text)
	}
}

func TestAServiceThatIsLeftOutBringsNoEmptiedVariableBack(t *testing.T) {
	const services = `a: {image: a, environment: {V: "${MAIL_TOKEN}"}}, j: {image: j, profiles: [jobs], environment: {V: "${MAIL_TOKEN}%s"}}`
	c := cluster{}
	c.apply(t, fmt.Sprintf(services, ""), "COMPOSE_PROFILES=jobs", "MAIL_TOKEN=a-very-long-token")
	c.mustDeploy(t, "services: {"+fmt.Sprintf(services, "")+"}", withEnv("MAIL_TOKEN="))
	for range 2 {
		if got := c.apply(t, fmt.Sprintf(services, "${NEW}")); got != "" {
			t.Errorf("got %q, want an empty value", got)
		}
	}
}

func TestATokenBesideAPasswordStaysInTheSecret(t *testing.T) {
	const services = `a: {image: a, environment: {V_TOKEN: "${DB_PASSWORD}:${STRIPE}"}}`
	c := cluster{}
	want := c.apply(t, services, "DB_PASSWORD=short", "STRIPE=a-hidden-token")
	for key, fields := range c {
		if text := fmt.Sprint(fields); !secret.Is(key) && strings.Contains(text, "hidden") {
			t.Errorf("%s is %s", key, text)
		}
	}

	c.applyAll(t, services)
	if got := c.variable("a", "V_TOKEN"); got != want || strings.Contains(c.logged(), "hidden") {
		t.Errorf("an apply without the variables gives %q, want %q", got, want)
	}
}

func TestTheHostIsRememberedWhenItsPasswordBecomesShort(t *testing.T) {
	const services = `a: {image: a, environment: {V: "postgres://shop:${DB_TOKEN}@${DB_HOST}/shop"}}`
	c := cluster{}
	c.apply(t, services, "DB_TOKEN=a-very-long-password", "DB_HOST=primary")
	want := c.apply(t, services, "DB_TOKEN=short", "DB_HOST=primary")
	if got := c.apply(t, services); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestASecretOfAServiceThatIsLeftOutIsNotRemembered(t *testing.T) {
	for _, environment := range []string{`{V_TOKEN: "Bearer ${WORD}"}`, `{V: "postgres://shop:${WORD}@db/shop"}`} {
		services, c := `a: {image: a, profiles: [jobs], environment: `+environment+`}, b: {image: "b:latest"}`, cluster{}
		c.apply(t, services, "COMPOSE_PROFILES=jobs", "WORD=test")
		c.applyAll(t, services, "WORD=a-hidden-token")
		if text := fmt.Sprint(c[config.Key("p", inventory)]); strings.Contains(text, "hidden") {
			t.Errorf("%s: the inventory is %s", environment, text)
		}
	}
}

func TestTheHostOfAServiceThatIsLeftOutIsRemembered(t *testing.T) {
	const services = `a: {image: a, profiles: [jobs], environment: {V: "postgres://shop:${DB_TOKEN}@${HOST}/shop"}}, b: {image: b}`
	c := cluster{}
	c.apply(t, services, "COMPOSE_PROFILES=jobs", "DB_TOKEN=a-very-long-password", "HOST=first")
	c.applyAll(t, services, "DB_TOKEN=a-very-long-password", "HOST=second")
	c.applyAll(t, services)

	const want = "postgres://shop:a-very-long-password@second/shop"
	if got := c.apply(t, services, "COMPOSE_PROFILES=jobs"); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestAKeyInAURLWithAShortPasswordStaysInTheSecret(t *testing.T) {
	const services = `a: {image: a, environment: {V: "postgres://shop:${DB_PASSWORD}@db/shop?key=${STRIPE}"}}`
	c := cluster{}
	c.apply(t, services, "DB_PASSWORD=short", "STRIPE=a-hidden-token")
	for key, fields := range c {
		if text := fmt.Sprint(fields); !secret.Is(key) && strings.Contains(text, "hidden") {
			t.Errorf("%s is %s", key, text)
		}
	}
}

func TestAValueThatOccursInASecretByChanceIsRemembered(t *testing.T) {
	const services = `a: {image: a, profiles: [jobs], environment: {API_TOKEN: tok-48151, V: "${WORKERS}"}}, b: {image: b}`
	c := cluster{}
	c.apply(t, services, "COMPOSE_PROFILES=jobs", "WORKERS=2")
	c.applyAll(t, services, "WORKERS=4")
	if got := c.apply(t, services, "COMPOSE_PROFILES=jobs"); got != "4" {
		t.Errorf("got %q, want 4", got)
	}
}

func TestASecretIsGeneratedAlthoughAnotherValueCannotUseIt(t *testing.T) {
	c := cluster{}
	c.apply(t, `a: {image: a, environment: {V: x, W: "${DB_PASSWORD}"}}`, "DB_PASSWORD=a-very-long-password")

	p, _ := c.plan(t, `a: {image: a, environment: {V: "$$${NEW_SECRET}", W: "${NEW_SECRET}"}}`, Options{Cluster: c})
	if got := p.Objects[secret.Key("p", variablesSecret)]; !got.Has(api.Child(secret.Generate, "NEW_SECRET")) {
		t.Errorf("the secret is %v, want NEW_SECRET to be generated", got)
	}
}
