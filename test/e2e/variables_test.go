//go:build system

package e2e

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

const kiosk = `name: kiosk
services:
  web:
    image: ` + helloImage + `
    restart: always
    command: --listen ":${PORT}"
    environment: {GREETING: "${WORD}/${DB_PASSWORD}"}
    ports: ["18097:8097"]
    healthcheck: {test: [CMD, hello, --get, "http://localhost:${PORT}/ready"], interval: 1s}
    post_start: [{command: [hello, --listen=, --exit-after=0s, "--exit-code=${ZERO}"]}]
  other: {image: ` + helloImage + `, restart: always, env_file: other.env}
`

// Variables reach commands, probes and hooks, and are in no spec. A rollback brings back all but the credentials.
func TestVariablesBelongToTheirRevision(t *testing.T) {
	c, dir := need(t), t.TempDir()
	c.remove(t, "secret/kiosk/variables")
	file := filepath.Join(dir, "compose.yaml")
	check(t, os.WriteFile(file, []byte(kiosk), 0o644))
	check(t, os.WriteFile(filepath.Join(dir, "other.env"), []byte("HOOK=canary-hook"), 0o644))
	deploy := func(env string) string {
		check(t, os.WriteFile(filepath.Join(dir, ".env"), []byte("PORT=8097\nZERO=0\n"+env), 0o644))
		return c.must(t, 1, "apply", "-f", file, "--wait")
	}
	awaitGreeting := func(want string) {
		until(t, "web says "+want, func() bool { return fetchFrom(c, 2, "http://127.0.0.1:18097") == want+" from web\n" })
	}

	deploy("WORD=canary-one\nDB_PASSWORD=canary-old")
	defer c.must(t, 1, "delete", "-f", file)
	awaitGreeting("canary-one/canary-old")
	first := regexp.MustCompile(`WORD@\w+`).FindString(c.must(t, 1, "get", "deployment/kiosk/web", "-o", "yaml"))
	says(t, deploy("WORD=canary-two\nDB_PASSWORD=canary-new"), "deployment/kiosk/other unchanged")
	awaitGreeting("canary-two/canary-new")

	// A rollback brings back a version that has left the secret.
	c.must(t, 1, "secret", "unset", "kiosk/variables", first)

	says(t, c.ask(t, 1, "", "rollback", "project/kiosk", "--to", "1").String(), "its credentials stay as they are: DB_PASSWORD;")
	awaitGreeting("canary-one/canary-new")
	c.must(t, 1, "rollback", "secret/kiosk/variables", "--to", "1")
	awaitGreeting("canary-one/canary-old")

	if seen := c.must(t, 1, "get", "all", "-A", "-o", "yaml") + c.must(t, 1, "history", "-A", "--diff"); strings.Contains(seen, "canary-") {
		t.Errorf("a viewer sees a value:\n%s", seen)
	}
}
