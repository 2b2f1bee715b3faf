//go:build system

package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

const stall = `name: stall
services:
  web:
    image: ` + helloImage + `
    restart: always
    environment: {GREETING: "${WORD}"}
    volumes: ["./app.ini:/app.ini:ro", "./conf:/conf:ro"]
`

// Mounted files are in no spec, go back with their revision, and are readable in differences on request.
func TestMountedFilesBelongToTheirRevision(t *testing.T) {
	c, dir := need(t), t.TempDir()
	c.remove(t, "secret/stall/variables", "secret/stall/compose-app-ini", "secret/stall/compose-conf-zip")
	file := filepath.Join(dir, "compose.yaml")
	check(t, os.Mkdir(filepath.Join(dir, "conf"), 0o755))
	write := func(version string) {
		for name, content := range map[string]string{
			"compose.yaml": stall, ".env": "WORD=canary-word-" + version, "app.ini": "canary-ini-" + version, "conf/a": "canary-a-" + version,
		} {
			check(t, os.WriteFile(filepath.Join(dir, name), []byte(content), 0o644))
		}
	}
	awaitFiles := func(version string) {
		for path, want := range map[string]string{"/app.ini": "canary-ini-" + version, "/conf/a": "canary-a-" + version} {
			until(t, path+" has "+want, func() bool {
				to := filepath.Join(t.TempDir(), "copy")
				c.ask(t, 1, "", "cp", "deployment/stall/web:"+path, to)
				got, _ := os.ReadFile(to)
				return string(got) == want
			})
		}
	}

	write("1")
	c.must(t, 1, "apply", "-f", file, "--wait")
	defer c.must(t, 1, "delete", "-f", file)
	awaitFiles("1")

	write("2")
	plan := c.ask(t, 1, "", "plan", "-f", file, "--reveal").out
	c.must(t, 1, "apply", "-f", file, "--wait")
	awaitFiles("2")
	history := c.must(t, 2, "history", "project/stall", "--reveal")
	for _, value := range []string{"canary-word", "canary-ini", "canary-a"} {
		says(t, plan, `"`+value+`-1" -> "`+value+`-2"`)
		says(t, history, `"`+value+`-1" -> "`+value+`-2"`)
	}

	c.must(t, 1, "rollback", "project/stall", "--to", "1")
	awaitFiles("1")
	if seen := c.must(t, 1, "get", "all", "-A", "-o", "yaml") + c.must(t, 1, "history", "-A", "--diff"); strings.Contains(seen, "canary-") {
		t.Errorf("a viewer sees a value:\n%s", seen)
	}
}
