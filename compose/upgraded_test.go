package compose

import (
	"strings"
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/config"
	"starling.dev/starling/kinds/secret"
)

// upgraded returns a cluster as 0.4.0 has left it: the service a has some variables, and its URL is stored as a whole.
func upgraded(variables map[string]string, token string) cluster {
	spec := api.Fields{app + "env.URL": api.Str(referenceTo("a.URL"))}
	for name, value := range variables {
		spec[app+"env."+name] = api.Str(value)
	}
	return cluster{
		deploymentKey("a"):               spec,
		config.Key("p", inventory):       {},
		secret.Key("p", variablesSecret): {api.Child(secret.Values, "a.URL"): api.Str(token)},
	}
}

func TestTheVariablesOfAnAbsentFileThatWasNeverStoredStay(t *testing.T) {
	const file = `services: {a: {image: a, env_file: [base.env, {path: app.env, required: false}]}}`
	with := func(base string, app ...string) checkout {
		files := map[string]string{"base.env": base}
		for _, text := range app {
			files["app.env"] = text
		}
		return checkout{files: files}
	}

	c := upgraded(map[string]string{"MODE": "fast"}, "db://u:hidden@db")
	for range 2 {
		notes := c.mustDeploy(t, file, with(""))
		if got := c.variable("a", "MODE") + " " + c.variable("a", "URL"); got != "fast db://u:hidden@db" || !strings.Contains(notes, "MODE") {
			t.Errorf("got %q with the notes %q, want the deployed values", got, notes)
		}
	}
	if _, err := c.deploy(t, file, with("MODE=slow")); err == nil || !strings.Contains(err.Error(), "app.env") {
		t.Errorf("a value that the absent file may have overridden gives %v, want a refusal", err)
	}
	if c.mustDeploy(t, file, with("", "")); c.variable("a", "MODE") != "" {
		t.Error("an empty file does not remove the variable")
	}

	c = cluster{}
	for i, step := range []struct {
		from checkout
		want string
	}{{with("MODE=1"), "1"}, {with("MODE=2"), "2"}, {with(""), ""}, {with("", "MODE=3"), "3"}, {with(""), "3"}} {
		if c.mustDeploy(t, file, step.from); c.variable("a", "MODE") != step.want {
			t.Errorf("apply %d of a new project gives %q, want %q", i, c.variable("a", "MODE"), step.want)
		}
	}
}

func TestAValueThatHasReplacedOneOfAnUnknownSourceGivesWayToNoDefault(t *testing.T) {
	const file = `services: {a: {image: a, environment: {URL: "db://u:word@${HOST:-db}", V: "${LEVEL:-info}"}}}`
	c := upgraded(map[string]string{"V": "warn"}, "db://u:word@h1")
	c[config.Key("p", inventory)][config.InventoryVariables] = api.Str(`{"LEVEL":"warn"}`)

	for _, from := range []checkout{ci, shell("HOST=h8 LEVEL=error"), shell("HOST=h9 LEVEL=error"), ci} {
		c.mustDeploy(t, file, from)
	}
	if got := c.variable("a", "URL") + " " + c.variable("a", "V"); got != "db://u:word@h9 error" {
		t.Errorf("got %q, want the last values that were set", got)
	}
}
