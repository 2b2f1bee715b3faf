//go:build system

package e2e

import (
	"fmt"
	"os"
	"strings"
	"testing"
)

// The commands notice the mistakes that would cost data, or leave a volume stuck.
func TestMistakesWithVolumes(t *testing.T) {
	c, dir := newLab(t, built.peer, 2)
	c.boot(t)
	backup := ", backup: {secret: backup, to: " + t.TempDir() + "}"
	plan := func(spec string) string { return c.ask(t, 1, spec, "plan", "-f", "-").String() }
	c.apply(t, 1, "alice", join(keeper("db", "size: 30Mi"+backup), "{kind: Secret, name: backup, spec: {generate: {password: 40}}}"))
	if got := strings.TrimSpace(c.must(t, 1, "secret", "reveal", "backup", "password")); len(got) != 40 {
		t.Errorf("the password has %d characters, not the 40 of its spec", len(got))
	}
	pid := c.awaitReady(t, 1, "db").number("containers.app.pid")
	writeFile(t, fmt.Sprintf("/proc/%d/root/data/rows", pid), []byte(strings.Repeat("x", 25<<20)))
	c.must(t, 1, "volume", "backup", "db-data")

	says(t, plan(keeper("db", "type: directory")), "keeps its limit of 30Mi")
	says(t, plan(strings.ReplaceAll(keeper("db", "size: 30Mi"), "data:", "files:")), "files does not get the data of data")
	says(t, plan("{kind: Secret, name: backup, spec: {values: {password: another}}}"), "backup password of volume/db-data")
	says(t, c.apply(t, 1, "alice", keeper("db", "size: 1Mi"+backup)).String(), "can't write with a size of 1Mi")
	refuses(t, c.ask(t, 1, "", "volume", "restore", "db-data", "--as=old", "--at=0s"), "does not fit into 1Mi")
	c.awaitGone(t, 1, "volume/old")

	c.moveTo(t, "db-data", "m2")
	first := c.data(t, 1, "db-data", "home")
	c.must(t, 1, "delete", "db", "volume/db-data", "--yes")
	c.awaitGone(t, 1, "volume/db-data")
	refuses(t, c.ask(t, 1, keeper("db", "size: 30Mi"+backup), "apply", "-f", "-"), "will begin empty", "peer rollback volume/db-data")
	says(t, c.ask(t, 1, keeper("db", "size: 30Mi"+backup), "apply", "-f", "-", "--yes").String(), "exit code 0")
	c.must(t, 1, "volume", "backup", "db-data")
	refuses(t, c.ask(t, 1, "", "volume", "restore", "db-data"), "was re-created")

	c.apply(t, 1, "alice", "{kind: Volume, name: huge, spec: {size: 1000Ti}}")
	until(t, "why suggests a move", func() bool {
		return strings.Contains(c.ask(t, 1, "", "why", "volume/huge").String(), "peer volume move")
	})
	other := map[string]string{"m1": "m2", "m2": "m1"}[c.current(t, 1, "volume/huge").status("machine")]
	until(t, "the move is accepted", func() bool { return c.ask(t, 1, "", "volume", "move", "huge", other, "--plan").code == 0 })
	c.must(t, 1, "delete", "volume/huge", "--yes")

	purge := c.program(t, "", "leave", "--purge", "--scope=unused", "--data="+dir+"/2/data", "--listen-socket="+c.lab.Socket(2))
	refuses(t, purge, first.GetDir(), "add --yes")
	if _, err := os.Stat(first.GetDir() + "/rows"); err != nil {
		t.Error(err)
	}

	refuses(t, c.ask(t, 1, "", "machine", "remove", "m2"), "volume/db-data will be cut off from m2/"+first.GetName(), "add --yes")

	c.must(t, 1, "machine", "resume", "m2")
	c.moveTo(t, "db-data", "m2")
	refuses(t, c.ask(t, 1, "", "machine", "remove", "m2"), "volume/db-data will be cut off", "add --yes")
	says(t, c.ask(t, 1, "", "machine", "remove", "m2", "--yes").String(), "the data of volume/db-data is on m2")
}
