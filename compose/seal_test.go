package compose

import (
	"fmt"
	"maps"
	"strings"
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/level"
)

// words returns a list of service a as its container gets it.
func (c cluster) words(path string) string {
	var words []string
	for _, word := range c[deploymentKey("a")].Strings(app + path) {
		words = append(words, c.expand(word))
	}
	return strings.Join(words, "|")
}

func TestNoValueFromOutsideTheFilesIsInTheLog(t *testing.T) {
	const file = `include: [other/compose.yaml]
services:
  a:
    image: a
    entrypoint: run --as ${WHO}
    command: [--pass, "x${DB_PASSWORD}", "${EXPORTED}"]
    healthcheck: {test: "ping ${WHO}"}
    post_start: [{command: 'seed "${SENTENCE}" ${FLAGS}', environment: {A: "to ${WHO}", PGPASSWORD: "${DB_PASSWORD}"}}]
    pre_stop: [{command: [flush, "${NEW_SECRET}"], environment: ["URL=db://u:canary-literal@db"]}]
    env_file: [app.env, {path: raw.env, format: raw}]
    environment: [WHO, "HASH=sha$$${WHO}", "${PAIR}"]`
	files := map[string]string{"other/compose.yaml": `services: {b: {image: b, environment: [OWN, "V=${OWN}"]}}`}
	bare := checkout{files: maps.Clone(files)}
	bare.files["app.env"], bare.files["raw.env"] = "HOOK=https://x/canary-file\nBUILT=a ${WHO}", "RAW=canary-raw"
	laptop := checkout{files: maps.Clone(bare.files), shell: "EXPORTED=canary-shell"}
	laptop.files["other/.env"] = "OWN=canary-included"
	laptop.files[".env"] = "WHO=canary\nDB_PASSWORD=canary-pw\nSENTENCE=canary sings\nFLAGS=-v --password canary-flag\nPAIR=K=canary-pair"

	c := cluster{}
	c.mustDeploy(t, file, laptop)
	if log := c.logged(); strings.Contains(log, "canary") {
		t.Errorf("the log has a value: %s", log)
	}
	for path, want := range map[string]string{
		"command": "run|--as|canary", "args": "--pass|xcanary-pw|canary-shell", "probes.readiness.exec": "/bin/sh|-c|ping canary",
		"postStart.hook-01.command": "seed|canary sings|-v|--password|canary-flag", "preStop.hook-01.command": "flush|a-generated-value",
	} {
		if got := c.words(path); got != want {
			t.Errorf("%s is %q, want %q", path, got, want)
		}
	}
	for name, want := range map[string]string{
		"HOOK": "https://x/canary-file", "BUILT": "a canary", "RAW": "canary-raw", "WHO": "canary", "HASH": "sha$canary", "K": "canary-pair",
	} {
		if got := c.variable("a", name); got != want {
			t.Errorf("%s is %q, want %q", name, got, want)
		}
	}

	want := fmt.Sprint(c[deploymentKey("a")], c[deploymentKey("b")])
	c.mustDeploy(t, file, bare)
	if got := fmt.Sprint(c[deploymentKey("a")], c[deploymentKey("b")]); got != want {
		t.Errorf("an apply without the variables gives\n%s\nwant\n%s", got, want)
	}
}

func TestAValueBelongsToItsRevisionUnlessItIsACredential(t *testing.T) {
	const file = `services: {a: {image: a, environment: {V: "db://u:${WORD}@${HOST}"}}, b: {image: b, environment: {V: "${LEVEL}"}}}`
	c := cluster{}
	c.mustDeploy(t, file, withEnv("WORD=first\nHOST=one\nLEVEL=info"))
	a, b := c[deploymentKey("a")], c[deploymentKey("b")]

	c.mustDeploy(t, file, withEnv("WORD=second\nHOST=two\nLEVEL=info"))
	if maps.Equal(c[deploymentKey("a")], a) || !maps.Equal(c[deploymentKey("b")], b) {
		t.Errorf("the specs are %v, want a new one for a alone", c.logged())
	}
	if got := c.expand(a.String(app + "env.V")); got != "db://u:second@one" {
		t.Errorf("the earlier spec gives %q, want its host and the new password", got)
	}
}

func TestTheVersionOfAValueDoesNotHelpToGuessIt(t *testing.T) {
	one, other := cluster{}, cluster{}
	one.mustDeploy(t, withValue("${LEVEL}"), withEnv("LEVEL=info"))
	other.mustDeploy(t, withValue("${LEVEL}"), withEnv("LEVEL=info"))
	if got := one[deploymentKey("a")][app+"env.V"]; got == other[deploymentKey("a")][app+"env.V"] {
		t.Errorf("two clusters give one value the same name, %s", got)
	}
}

func TestADeployedValueInClearTextStaysUntilItChanges(t *testing.T) {
	const file = `services: {a: {image: a, command: [--pass, "${WORD_PASSWORD}"], environment: {V: "${LEVEL}"}}}`
	c := upgraded(map[string]string{"V": "info"}, "")
	c[deploymentKey("a")][app+"args"] = api.List("--pass", "old")

	c.mustDeploy(t, file, withEnv("LEVEL=info\nWORD_PASSWORD=old"))
	if spec := c[deploymentKey("a")]; spec.String(app+"env.V") != "info" || spec[app+"args"] != api.List("--pass", "old") {
		t.Errorf("the same values give %v, which restarts the service", spec)
	}
	c.mustDeploy(t, file, withEnv("LEVEL=hidden\nWORD_PASSWORD=hidden"))
	if log := c.logged(); strings.Contains(log, "hidden") {
		t.Errorf("the log has a new value: %s", log)
	}
}

func TestAVariableInACommandWaitsForAllPeersToBeUpgraded(t *testing.T) {
	p, err := read(t, `a: {image: a, command: ["${LEVEL}"]}`, Options{Environment: []string{"LEVEL=info"}})
	if err != nil {
		t.Fatal(err)
	}
	old := oneMachine{"status.version": `"0.4.0"`, level.Field: api.Int(level.Privacy - 1)}
	if _, err := p.Track(t.Context(), old, false); err == nil || !strings.Contains(err.Error(), "peer upgrade") {
		t.Errorf("got %v, want a refusal", err)
	}
}
