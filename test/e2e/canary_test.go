//go:build system

package e2e

import (
	"crypto/rand"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"starling.dev/starling/feature/alerts/notify"
)

// canaryFiles are the files of a project that gets a value in each way that people give one. Its programs print all that they have.
// A name between two @ stands for its value.
var canaryFiles = map[string]string{
	"compose.yaml": `
name: shop
include: [{path: billing/compose.yaml}]
x-base: &base
  image: postgres:17
  stop_grace_period: 1s
  deploy: {placement: {constraints: [node.hostname == m1]}}
  env_file: app.env
  environment:
    A: ${COLOUR}
    B: ${SHELL_TOKEN}
    C: ${MOOD}
    D: ${X}
    DATABASE_URL: postgres://shop:${DB_PASSWORD}@db/shop
    QUEUE: ${QUEUE_URL}
  volumes: ["./app.conf:/app.conf:ro", "./api.key:/api.key:ro"]
  entrypoint: [/bin/sh, -c]
services:
  migrate:
    <<: *base
    restart: "no"
    command: ['set; echo "$$DATABASE_URL ${COMMAND_PASSWORD}"; exit ${FAIL:-0}']
  web:
    <<: *base
    restart: always
    depends_on: {migrate: {condition: service_completed_successfully}}
    command:
      - |
        set; echo ${COMMAND_PASSWORD} ${COMMAND_WORD}
        for file in /app.conf /api.key; do while read -r line; do echo "$$line"; done <$$file; done
        echo "$$DATABASE_URL"; exec sleep 1d
    healthcheck: {test: [CMD-SHELL, 'echo ${PROBE_PASSWORD}'], interval: 1s}
    post_start: [{command: [/bin/sh, -c, 'echo ${HOOK_SECRET}']}]
  bare: # without variables and mounts
    image: postgres:17
    restart: always
    stop_grace_period: 1s
    deploy: {placement: {constraints: [node.hostname == m1]}}
    entrypoint: [/bin/sh, -c, 'echo "argument $$0"; exec sleep 1d', '${COMMAND_PASSWORD}']
    healthcheck: {test: [CMD, /bin/sh, -c, 'echo "probe $$0" >/proc/1/fd/1', '${PROBE_PASSWORD}'], interval: 1s}
    post_start: [{command: [/bin/sh, -c, 'echo "hook $$0" >/proc/1/fd/1', '${HOOK_SECRET}']}]
  crash:
    <<: *base
    restart: always
    profiles: [broken]
    command: ['echo "no answer from $$DATABASE_URL with $$B, $$SLACK_WEBHOOK_URL and ${COMMAND_PASSWORD}"; exit 1']
`,
	".env": "COLOUR=@COLOUR@\nX=@X@\nDB_PASSWORD=@DB_PASSWORD@\nQUEUE_URL=amqp://shop:@QUEUE_URL@@queue/\n" +
		"COMMAND_PASSWORD=@COMMAND_PASSWORD@\nCOMMAND_WORD=@COMMAND_WORD@\nPROBE_PASSWORD=@PROBE_PASSWORD@\nHOOK_SECRET=@HOOK_SECRET@\n",
	"app.env":      "FLAVOUR=@FLAVOUR@\nSLACK_WEBHOOK_URL=https://hooks.example/services/@SLACK_WEBHOOK_URL@\n",
	"app.conf":     "greeting = @app.conf@\npassword = @password@\n",
	"api.key":      "@api.key@\n",
	"billing/.env": "REGION=@REGION@\nBILLING_API_KEY=@BILLING_API_KEY@\n",
	"billing/compose.yaml": `
services:
  billing:
    image: postgres:17
    restart: "no"
    deploy: {placement: {constraints: [node.hostname == m1]}}
    environment: {WHERE: "${REGION}", WITH: "${BILLING_API_KEY}"}
    entrypoint: [/bin/sh, -c, set]
`,
}

// canaries are made-up values by their names.
type canaries struct{ ordinary, credentials map[string]string }

func newCanaries() canaries {
	k := canaries{ordinary: map[string]string{}, credentials: map[string]string{}}
	for _, name := range []string{"COLOUR", "MOOD", "COMMAND_WORD", "FLAVOUR", "app.conf", "REGION"} {
		k.ordinary[name] = "word-" + strings.ToLower(rand.Text()[:9])
	}
	k.ordinary["X"] = strings.ToLower(rand.Text()[:7]) // shorter ones occur by chance
	for _, name := range []string{
		"SHELL_TOKEN", "DB_PASSWORD", "QUEUE_URL", "COMMAND_PASSWORD", "PROBE_PASSWORD", "SLACK_WEBHOOK_URL", "password", "api.key",
		"BILLING_API_KEY",
	} {
		k.credentials[name] = rand.Text()
	}
	k.credentials["HOOK_SECRET"] = rand.Text()[:8]
	return k
}

func (k canaries) all() map[string]string {
	all := maps.Clone(k.ordinary)
	maps.Copy(all, k.credentials)
	return all
}

// write writes the project's files into a directory.
func (k canaries) write(t *testing.T, dir string) {
	for file, text := range canaryFiles {
		for name, value := range k.all() {
			text = strings.ReplaceAll(text, "@"+name+"@", value)
		}
		check(t, os.Chmod(writeFile(t, filepath.Join(dir, file), []byte(text)), 0o600))
	}
}

// lacks checks that a text has none of some values.
func lacks(t *testing.T, place, text string, values map[string]string) {
	t.Helper()
	for name, value := range values {
		if strings.Contains(text, value) {
			t.Errorf("%s has the value of %s:\n%s", place, name, text)
		}
	}
}

// No value from outside the YAML gets into a spec, the log or a member that has nothing to do with it. No credential gets to CI's
// output, a viewer or the receiver of an alert.
func TestNoCanaryGetsOut(t *testing.T) {
	c, disks := newLab(t, built.peer, 3)
	check(t, c.command(t.Context(), "lab", "up", "--name", labName, "--nodes", "3", "--members", "1"))
	c.reopen(t)
	c.boot(t)
	c.must(t, 1, "image", "load", "-f", shopImages(t))
	hook := c.receiver(t)
	c.setSecret(t, "hook", "url", hook.url)
	c.apply(t, 1, "alice", alertSpec("default", "ops", ""))

	k, dir := newCanaries(), t.TempDir()
	k.write(t, dir)
	ci := func(code int, env []string, args ...string) {
		t.Helper()
		a := c.run(t, "", env, append([]string{"--socket", c.lab.Socket(1)}, args...)...)
		if (a.code == 0) != (code == 0) {
			t.Fatalf("%q: %v", args, a)
		}
		lacks(t, fmt.Sprint("the output of ", args), a.String(), k.credentials)
	}
	shell := []string{"SHELL_TOKEN=" + k.credentials["SHELL_TOKEN"], "MOOD=" + k.ordinary["MOOD"]}
	ci(0, shell, "deploy", dir)
	ci(1, append(shell, "FAIL=1"), "deploy", dir)
	ci(0, shell, "deploy", dir)
	ci(0, nil, "fork", "shop", "pr")
	c.awaitReady(t, 1, "deployment/pr/web")
	ci(0, append(shell, "COMPOSE_PROFILES=broken"), "apply", "-f", filepath.Join(dir, "compose.yaml"))
	alert := hook.await(t, "alert/ops", "deployment/shop/crash", notify.Firing)
	lacks(t, "the alert", fmt.Sprintf("%+v", alert), k.credentials)

	for _, project := range []string{"shop", "pr"} { // the programs have got the values, and print them
		raw := c.must(t, 1, "logs", "deployment/"+project+"/web", "--raw")
		for _, name := range []string{"COLOUR", "X", "SHELL_TOKEN", "DB_PASSWORD", "COMMAND_PASSWORD", "SLACK_WEBHOOK_URL", "api.key"} {
			says(t, raw, k.all()[name])
		}
	}
	bare := c.must(t, 1, "logs", "deployment/shop/bare", "--raw")
	for place, name := range map[string]string{"argument": "COMMAND_PASSWORD", "probe": "PROBE_PASSWORD", "hook": "HOOK_SECRET"} {
		says(t, bare, place+" "+k.credentials[name])
	}
	c.viewerSeesNoCredential(t, k)

	values := slices.Collect(maps.Values(k.all()))
	for _, place := range []string{"1/data/store", "2/data/store", "3"} {
		check(t, findInFiles(filepath.Join(disks, place), values))
	}
	for _, line := range []string{"get all -A -o json", "history -A --diff"} {
		lacks(t, line, c.must(t, 3, strings.Fields(line)...), k.all())
	}
	held, _ := filepath.Glob(filepath.Join(disks, "3/data/secrets/*"))
	if len(held) > 0 {
		t.Errorf("the member has the secrets %q", held)
	}
}

func (c *cluster) viewerSeesNoCredential(t *testing.T, k canaries) {
	c.plugInLaptops(t)
	alice := c.addFirstUser(t)
	alice.works(t, "", "login "+c.lab.Address(2).String())
	viewer := alice.add(t, "vera", "--role viewer -n shop -n pr")

	for _, project := range []string{"shop", "pr"} {
		says(t, viewer.works(t, "", "logs deployment/web -n "+project).out, k.ordinary["COLOUR"], k.ordinary["app.conf"])
		for _, line := range []string{
			"logs --all", "why deployment/web", "why deployment/crash", "why job/migrate", "status", "events", "get pods -o json",
			"history --diff", "history --diff --reveal", "logs deployment/web --raw",
		} {
			lacks(t, "a viewer's "+line, viewer.run(t, "", line+" -n "+project).String(), k.credentials)
		}
	}
}
