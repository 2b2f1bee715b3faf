//go:build system

package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

// oneOffShop has an app with a secret, a volume and a label that a Service and Allows select, a crashing app, and a database.
var oneOffShop = join(
	`{kind: Secret, namespace: shop, name: db, spec: {values: {password: first-of-two-values}}}`+"\n",
	oneOffApp("Deployment", "web", `labels: {app: web}, volumes: {data: {type: directory}}`,
		`ports: {http: 8080}, env: {PASSWORD: "${secret/db:password}"}, mounts: {data: {path: /data}, `+machineTools+`}`),
	oneOffApp("Deployment", "broken", `labels: {app: broken}`, `args: [--exit-after, 0s, --exit-code, "3"], ports: {http: 8080}`),
	oneOffApp("Pod", "db", `labels: {app: db}`, `ports: {http: 8080}`),
	`{kind: Service, namespace: shop, name: front, spec: {select: {app: web}, ports: {http: {port: 8080}}}}`+"\n",
	`{kind: Allow, namespace: shop, name: db, spec: {from: {labels: {app: web}}, to: {labels: {app: db}}}}`+"\n",
	`{kind: Allow, namespace: shop, name: web, spec: {from: {labels: {app: db}}, to: {labels: {app: web}}}}`+"\n",
)

// machineTools mounts the shell of the machine.
const machineTools = `usr: {machine: /usr, path: /usr, readonly: true}, lib: {machine: /lib, path: /lib, readonly: true},
  lib64: {machine: /lib64, path: /lib64, readonly: true}`

func oneOffApp(kind, name, spec, container string) string {
	return fmt.Sprintf("{kind: %s, namespace: shop, name: %s, spec: {%s, containers: {app: {image: %q, %s}}}}\n",
		kind, name, spec, helloImage, container)
}

// oneOffs returns the one-off pods that machine n knows.
func (c *cluster) oneOffs(t *testing.T, n int) (keys []string) {
	t.Helper()
	for _, key := range strings.Fields(c.must(t, n, "get", "pods", "-o", "name")) {
		if strings.Contains(key, "-run-") {
			keys = append(keys, key)
		}
	}
	return keys
}

// console is a one-off command that lasts.
type console struct {
	*exec.Cmd
	output safeBuffer
	pod    string
}

// console starts a command of hello like an app at machine n, once no other one-off pod is left.
func (c *cluster) console(t *testing.T, n int, flags ...string) *console {
	t.Helper()
	until(t, "earlier one-off pods are gone", func() bool { return len(c.oneOffs(t, n)) == 0 })

	args := append([]string{"--socket", c.lab.Socket(n), "run"}, flags...)
	s := &console{Cmd: exec.CommandContext(t.Context(), c.peer, append(args, "--", "hello", "--lines-per-second", "20")...)}
	s.Stdout, s.Stderr = &s.output, &s.output
	check(t, s.Start())
	s.goesOn(t)
	s.pod = c.oneOffs(t, n)[0]
	return s
}

func (s *console) goesOn(t *testing.T) {
	t.Helper()
	before := strings.Count(s.output.String(), "\n")
	until(t, "the command prints", func() bool { return strings.Count(s.output.String(), "\n") > before+10 })
}

func TestOneOffCommands(t *testing.T) {
	c := need(t)
	c.apply(t, 1, "alice", oneOffShop)
	c.awaitReady(t, 1, "pod/shop/db")
	c.awaitReady(t, 1, "deployment/shop/web")
	shell := func(n int, input, script string, flags ...string) string {
		args := append([]string{"run", "--like", "shop/web", "--rm"}, flags...)
		return c.ask(t, n, input, append(args, "--", "/usr/bin/sh", "-c", script)...).String()
	}

	t.Run("it has the app's variables, and its own stay out of the log", func(t *testing.T) {
		says(t, shell(2, "typed\n", `read line; echo $line $PASSWORD $OWN; exit 7 # own-command`, "-i", "-e", "OWN=own-value-of-a-run"),
			"exit code 7", "typed first-of-two-values own-value-of-a-run")
		c.hides(t, "own-value-of-a-run", "# own-command")
		refusesWith(t, 127, c.ask(t, 3, "", "compose", "run", "-n", "shop", "--entrypoint=", "db", "absent", "-x"), "executable file not found")
	})

	t.Run("a service of a Compose file runs before its first deploy", c.composeRunsBeforeADeploy)
	t.Run("a service that has completed runs again on its volumes", c.composeRunsACompletedService)

	t.Run("it gets volumes only on request", func(t *testing.T) {
		says(t, shell(3, "", "echo kept >/data/file", "--volumes"), "exit code 0")
		says(t, c.must(t, 1, "exec", "shop/web", "--", "/usr/bin/cat", "/data/file"), "kept")
		says(t, shell(1, "", "test -e /data/file"), "exit code 1", "lacks the app's data in /data; --volumes mounts it")
	})

	t.Run("it works while the app crashes, under the app's Allows", func(t *testing.T) {
		says(t, c.ask(t, 2, "", "run", "--like", "shop/broken").String(), "exit code 3")
		says(t, c.ask(t, 2, "", "run", "--like", "shop/broken", "hello", "--get", "http://db:8080/").String(), "connection refused")

		const retrying = `until /bin/hello --get http://db:8080/; do /usr/bin/sleep 0.2; done` // db's machine may not know the pod yet
		says(t, shell(2, "", retrying), "exit code 0", "hello from db")
	})

	t.Run("a signal to peer reaches the command and its children", c.signalsReachCommands)
	t.Run("it gets no visitors, outlasts a deploy, and ends with its command", c.oneOffOutlastsADeploy)
	t.Run("its pod goes after the end of the peer that took it", c.oneOffGoesWithItsPeer)
	t.Run("a drain ends it, and says so", c.oneOffEndsInADrain)
}

func (c *cluster) composeRunsBeforeADeploy(t *testing.T) {
	file := filepath.Join(t.TempDir(), "compose.yaml")
	check(t, os.WriteFile(file, fmt.Appendf(nil, `
name: blog
services:
  db: {image: %[1]q, expose: [8080], healthcheck: {test: [CMD, hello, --get, "http://localhost:8080/"], interval: 1s}}
  client: {image: %[1]q, profiles: [tools], command: [--exit-code, "3"], depends_on: {db: {condition: service_healthy}}}
  shell:
    image: %[1]q
    profiles: [tools]
    entrypoint: [/usr/bin/sh, -c]
    pre_start: [{command: ["exit 1"]}]
    environment: {DB_PASSWORD: only-for-one-command}
    volumes: ["/usr:/usr:ro", "/lib:/lib:ro", "/lib64:/lib64:ro", "backups:/backups"]
volumes: {backups: {}}
`, helloImage), 0o600))
	run := func(n int, words ...string) string {
		return c.ask(t, n, "", append([]string{"compose", "run", "-f", file, "--rm"}, words...)...).String()
	}

	says(t, run(1, "client", "--exit-after", "0s", "--exit-code", "5"), "exit code 5", "deployment/blog/db created")
	says(t, run(2, "shell", "echo ${#DB_PASSWORD} letters >/backups/file"), "exit code 0")
	c.hides(t, "only-for-one-command")
	says(t, run(2, "shell", "/usr/bin/cat /backups/file"), "20 letters")
	c.must(t, 1, "scale", "blog/db", "2")
	c.must(t, 1, "compose", "down", "-f", file)
	c.awaitGone(t, 1, "deployment/blog/db")
	c.must(t, 1, "delete", "volume/blog/backups", "--yes")
}

func (c *cluster) composeRunsACompletedService(t *testing.T) {
	file := filepath.Join(t.TempDir(), "compose.yaml")
	const format = `{name: done, volumes: {data: {}}, services: {setup: {image: %q, command: [--exit-after, 0s], volumes: ["data:/data"]}}}`
	check(t, os.WriteFile(file, fmt.Appendf(nil, format, helloImage), 0o600))

	c.must(t, 1, "apply", "-f", file)
	until(t, "the command runs", func() bool {
		return strings.Contains(c.ask(t, 1, "", "compose", "run", "-f", file, "setup").String(), "exit code 0")
	})
	c.must(t, 1, "compose", "down", "-f", file)
	c.awaitGone(t, 1, "deployment/done/setup")
	c.must(t, 1, "delete", "volume/done/data", "--yes")
}

func (c *cluster) signalsReachCommands(t *testing.T) {
	// A shell runs its trap only after the child has ended, so the child must get the signal too.
	const traps = `trap 'echo got INT; exit' INT; trap 'echo got TERM; exit' TERM; /usr/bin/sh -c 'echo GO; exec /usr/bin/sleep 40'`
	const deaf = `trap '' INT; /usr/bin/sh -c 'echo $$ >/data/child; echo GO; exec /usr/bin/sleep 40'; echo too late`

	interrupt := func(n int, line, script string, signal syscall.Signal) string {
		args := append([]string{"--socket", c.lab.Socket(n)}, strings.Fields(line)...)
		cmd := exec.CommandContext(t.Context(), c.peer, append(args, "--", "/usr/bin/sh", "-c", script)...)
		var output safeBuffer
		cmd.Stdout, cmd.Stderr = &output, &output
		check(t, cmd.Start())
		until(t, "the command runs", func() bool { return strings.Contains(output.String(), "GO") })

		check(t, cmd.Process.Signal(signal))
		err := cmd.Wait()
		if cmd.ProcessState.ExitCode() != 130 || strings.Contains(output.String(), "too late") {
			t.Errorf("peer %s: %v after %q, want an early end with the exit code 130", line, err, output.String())
		}
		return output.String()
	}

	says(t, interrupt(1, "exec shop/web", traps, syscall.SIGINT), "got INT")
	says(t, interrupt(2, "exec -i shop/web", traps, syscall.SIGTERM), "got TERM")
	says(t, interrupt(3, "run --like shop/web", traps, syscall.SIGINT), "got INT")
	says(t, interrupt(1, "compose run -T -n shop --entrypoint= web", traps, syscall.SIGTERM), "got TERM")

	says(t, interrupt(2, "exec shop/web", deaf, syscall.SIGINT), "has not ended")
	until(t, "the child is killed", func() bool {
		return strings.Contains(c.must(t, 1, "exec", "shop/web", "--", "/usr/bin/sh", "-c",
			`read child </data/child; test -d /proc/$child || echo gone`), "gone")
	})
}

func (c *cluster) oneOffOutlastsADeploy(t *testing.T) {
	s := c.console(t, 1, "--like", "shop/web")
	c.awaitReady(t, 1, s.pod)
	for range 12 {
		if got := c.must(t, 1, "exec", "shop/db", "--", "hello", "--get", "http://front:8080/"); strings.Contains(got, "-run-") {
			t.Fatalf("the service leads to the one-off pod: %s", got)
		}
	}

	next := strings.Replace(oneOffShop, "first-of", "second-of", 1)
	if plan := c.plan(t, 1, next); strings.Contains(plan, s.pod) {
		t.Errorf("the plan affects the one-off pod:\n%s", plan)
	}
	c.apply(t, 1, "alice", next)
	until(t, "the app has the new value", func() bool {
		return strings.Contains(c.ask(t, 1, "", "exec", "shop/web", "--", "/usr/bin/env").out, "second-of")
	})
	s.goesOn(t)

	check(t, s.Process.Kill())
	_ = s.Wait() // it was killed
	c.awaitGone(t, 1, s.pod)
}

func (c *cluster) oneOffGoesWithItsPeer(t *testing.T) {
	s := c.console(t, 3, "--like", "shop/db")
	check(t, syscall.Kill(c.lab.PID(3), syscall.SIGKILL))
	if s.Wait() == nil {
		t.Errorf("the command has succeeded without its peer: %s", s.output.String())
	}
	c.laboratory(t, "start", "3")
	c.awaitGone(t, 1, s.pod)
}

func (c *cluster) oneOffEndsInADrain(t *testing.T) {
	s := c.console(t, 1, "--like", "shop/db")
	machine := c.current(t, 1, s.pod).status("machine")
	c.must(t, 1, "delete", "deployment/shop/broken", "deployment/shop/web")
	c.must(t, 1, "machine", "drain", machine)
	if s.Wait() == nil {
		t.Error("the command has succeeded")
	}
	says(t, s.output.String(), "had to leave "+machine)
	c.awaitGone(t, 1, s.pod)
}
