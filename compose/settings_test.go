package compose

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/kinds/level"
	"starling.dev/starling/kinds/secret"
)

func TestZeroIsAValue(t *testing.T) {
	converts(t, `a: {image: a, user: "0", hostname: "0", sysctls: {net.ipv4.ip_unprivileged_port_start: 0},
  post_start: [{command: [id], user: "0"}]}`, map[string]string{
		"Deployment/a " + app + "user":                                    `"0"`,
		"Deployment/a " + app + "postStart.hook-01.user":                  `"0"`,
		"Deployment/a spec.hostname":                                      `"0"`,
		`Deployment/a spec.sysctls."net.ipv4.ip_unprivileged_port_start"`: `"0"`,
	})
}

func TestUserWithAnEmptyPartIsThatOfDocker(t *testing.T) {
	for given, want := range map[string]string{":1000": `"0:1000"`, "1000:": `"1000"`, ":": `"0"`, "": ""} {
		converts(t, `a: {image: a, user: "`+given+`"}`, map[string]string{"Deployment/a " + app + "user": want})
	}
}

func TestMisplacedExtensionsAreLeftOut(t *testing.T) {
	p := converts(t, `a: {image: a, x-shedule: "@daily", x-bake: {}, x-podman: {}, deploy: {x-sleep: 5m}}`, nil)
	want := "services.a.deploy.x-sleep: write x-sleep beside deploy, not below it\n" +
		"services.a.x-shedule: it is unknown; did you mean x-schedule?"
	if got := strings.Join(p.Omitted, "\n"); got != want {
		t.Errorf("left out:\n%s\nwant:\n%s", got, want)
	}
}

// including writes a project that includes one with a secret for each line of .env, and returns its options.
func including(t *testing.T, lines map[string]string) Options {
	dir := t.TempDir()
	files := map[string]string{"compose.yaml": "include:\n"}
	for _, name := range []string{"first", "second"} {
		line, isIncluded := lines[name]
		if !isIncluded {
			continue
		}
		files["compose.yaml"] += "- " + name + "/compose.yaml\n"
		files[name+"/compose.yaml"] = strings.ReplaceAll(
			"{services: {NAME: {image: a, secrets: [NAME]}}, secrets: {NAME: {environment: DB_PASSWORD}}}", "NAME", name)
		files[name+"/.env"] = line
	}

	for name, content := range files {
		os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o755)
		os.WriteFile(filepath.Join(dir, name), []byte(content), 0o644)
	}
	return Options{Files: []string{filepath.Join(dir, "compose.yaml")}, Name: "p"}
}

// mountedValue returns the value that a service gets as its secret.
func mountedValue(p *Project, service string) string {
	name := p.Objects[api.Key{Kind: "Deployment", Namespace: "p", Name: service}].String(app + "mounts.run-secrets-" + service + ".file")
	return p.Objects[secret.Key("p", variablesSecret)].String(api.Child(secret.Values, name))
}

func TestSecretOfAnIncludedProjectHasItsOwnValue(t *testing.T) {
	p, err := Read(t.Context(), including(t, map[string]string{"first": "DB_PASSWORD=one", "second": "DB_PASSWORD=two"}))
	if err != nil {
		t.Fatal(err)
	}
	if first, second := mountedValue(p, "first"), mountedValue(p, "second"); first != "one" || second != "two" {
		t.Errorf("the secrets are %q and %q, want one and two", first, second)
	}
}

func TestSecretGetsNoRandomValueForAnEmptyOrForeignVariable(t *testing.T) {
	const project = "a: {image: a, secrets: [s]}}\nsecrets: {s: {environment: "
	p, err := read(t, project+"MAIL_PASSWORD}", Options{Environment: []string{"MAIL_PASSWORD="}})
	if err != nil || p.Objects[secret.Key("p", variablesSecret)].Has(secret.Generate+".MAIL_PASSWORD") {
		t.Errorf("an empty variable: %v, %v", p, err)
	}
	if _, err := read(t, project+"STRIPE_TOKEN}", Options{}); err == nil || !strings.Contains(err.Error(), "STRIPE_TOKEN is not set") {
		t.Errorf("a token that is not set: %v", err)
	}
}

func TestBuildGetsItsSecretsFromEnvFiles(t *testing.T) {
	file := filepath.Join(t.TempDir(), "live.env")
	os.WriteFile(file, []byte("LICENCE_TOKEN=paid-for"), 0o644)

	var got Build
	_, err := read(t, "a: {build: {context: ., secrets: [s]}}}\nsecrets: {s: {environment: LICENCE_TOKEN}", Options{
		EnvFiles: []string{file},
		Build:    func(_ context.Context, b Build) (string, error) { got = b; return b.Image, nil },
	})
	if err != nil || got.Secrets["LICENCE_TOKEN"] != "paid-for" || strings.Contains(strings.Join(got.Flags, " "), "paid-for") {
		t.Errorf("got %+v, %v", got, err)
	}
}

func TestSecretOfAnIncludedProjectNeverReplacesAnotherValue(t *testing.T) {
	variables := secret.Key("p", variablesSecret)
	generated := cluster{variables: {secret.Generate + ".DB_PASSWORD": "32", secret.Values + ".DB_PASSWORD": `"random"`}}
	both := cluster{variables: {secret.Values + ".DB_PASSWORD": `"one"`, api.Child(secret.Values, "DB_PASSWORD.2"): `"two"`}}

	for _, tt := range []struct {
		in    cluster
		lines map[string]string
		want  string
	}{
		{generated, map[string]string{"first": "DB_PASSWORD=one"}, "differs from the generated value"},
		{generated, map[string]string{"first": "DB_PASSWORD=random"}, "<nil>"},
		{generated, map[string]string{"first": ""}, "<nil>"},
		{both, map[string]string{"first": "", "second": ""}, "its own value in each included project"},
		{both, map[string]string{"first": "", "second": "DB_PASSWORD=two"}, "its own value in each included project"},
	} {
		o := including(t, tt.lines)
		o.Cluster = tt.in
		if _, err := Read(t.Context(), o); !strings.Contains(fmt.Sprint(err), tt.want) {
			t.Errorf("%v: got %v, want %q", tt.lines, err, tt.want)
		}
	}
}

// withMachine is a cluster that has one machine, with a status.
type withMachine struct {
	cluster
	status oneMachine
}

func (c withMachine) Get(ctx context.Context, r *apiv1.GetRequest) (*apiv1.GetResponse, error) {
	return c.status.Get(ctx, r)
}

func TestPlatformChoosesMachinesUnlessNoneWouldRunTheService(t *testing.T) {
	for _, tt := range []struct {
		platform, has string
		level         int
		want          string
	}{
		{"linux/amd64", "amd64", level.Latest(), "amd64"}, {"linux/x86_64", "amd64", level.Latest(), "amd64"},
		{"linux/arm64/v8", "arm64", level.Latest(), "arm64"}, {"arm64", "arm64", level.Latest(), "arm64"},
		{"linux/amd64", "arm64", level.Latest(), ""}, {"linux/amd64", "amd64", level.Floor, ""},
	} {
		var built Build
		status := oneMachine{"status.version": `"1"`, level.Field: api.Int(tt.level), "status.architecture": api.Str(tt.has)}
		p, err := read(t, "a: {build: ., platform: "+tt.platform+"}", Options{
			Cluster: withMachine{status: status},
			Build:   func(_ context.Context, b Build) (string, error) { built = b; return b.Image, nil },
		})
		if err != nil {
			t.Fatal(err)
		}

		got := p.Objects[deploymentA].String(fieldArchitecture)
		if got != tt.want || built.Architecture != tt.want || (len(p.Omitted) > 0) != (tt.want == "") {
			t.Errorf("%+v: requires %q, builds for %q, and leaves out %q", tt, got, built.Architecture, p.Omitted)
		}
	}
}

func TestStopSignalMayBeANumber(t *testing.T) {
	converts(t, `a: {image: a, stop_signal: "3"}`, map[string]string{"Deployment/a spec.stop.signal": `"SIGQUIT"`})
}

func TestAnInitHookIsNoGuest(t *testing.T) {
	p := converts(t, `a: {image: a, pre_start: [{command: [prepare], per_replica: true}]}`, nil)
	if _, isWorker := p.workers[deploymentA]; !isWorker {
		t.Error("the service is no worker, and may run twice")
	}
	if _, container := SharedPod(t.Context(), listing(p.Objects), deploymentA); container != "" {
		t.Errorf("the service's name means only the container %s", container)
	}
}

func TestAServiceWithASiteIsNoJob(t *testing.T) {
	converts(t, `a: {image: a, restart: "no", x-site: a.test}`, map[string]string{"Deployment/a spec.restart": `"never"`})
}

func TestAnExtensionAtTheTopIsLeftOutUnlessAServiceHasIt(t *testing.T) {
	p := converts(t, "a: {image: a, x-apart: one}}\nx-apart: one\nx-site: {hosts: [a.test]", nil)
	if got := strings.Join(p.Omitted, "\n"); got != "x-site: it has no effect at the top of the file; write it below a service" {
		t.Errorf("left out: %s", got)
	}
}

func TestAPreStartRunsAgainOnlyForAChangedCredential(t *testing.T) {
	const services = `a: {image: a, environment: {T: "${API_TOKEN}"}, pre_start: [{command: [render]}]}`
	c, hook := cluster{}, api.Key{Kind: "Job", Namespace: "p", Name: "a-pre-start-1"}
	specAfter := func(environment ...string) string {
		c.applyAll(t, services, environment...)
		return fmt.Sprint(c[hook])
	}

	first := specAfter("API_TOKEN=the-first-token")
	if specAfter("API_TOKEN=the-first-token") != first || specAfter() != first {
		t.Error("the job changes although its credential stays")
	}
	if specAfter("API_TOKEN=the-second-token") == first {
		t.Error("the job stays although its credential changes")
	}
}
