//go:build system

package e2e

import (
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// migrator returns a deployment that runs SQL in the database pg when it starts, and then a shell command.
func migrator(sql, then string) string {
	script := fmt.Sprintf("until /usr/lib/postgresql/*/bin/psql -h pg postgres -c '%s'; do sleep 0.2; done; %s", sql, then)
	return fmt.Sprintf(`{kind: Deployment, name: shop, spec: {replicas: 2, dependsOn: [deployment/pg], stop: {grace: 3s},
  containers: {app: {image: %q, user: "65534", command: [/bin/sh, -c, %q], mounts: {%s},
    probes: {readiness: {exec: [/usr/bin/test, -e, /dev/shm/ready]}}}}}}`+"\n", helloImage, script, programMounts())
}

// A new version drops a column of a real database, and fails twice. One command brings back the old version with the old rows,
// although the power is cut meanwhile. Another brings back the newer data.
func TestRollbackWithData(t *testing.T) {
	takeCores(t)
	c, _ := newLab(t, built.peer, 3)
	c.boot(t)
	database := postgres.spec("size: 200Mi")
	c.apply(t, 1, "alice", join(database, migrator("create table if not exists people (id int, name text)", "touch /dev/shm/ready; sleep 1d")))
	c.awaitReady(t, 1, "deployment/shop")
	pg := &writer{engine: postgres, c: c, from: 1}
	pg.locate(t)
	answers := func(query, want string) {
		t.Helper()
		until(t, query+" gives "+want, func() bool {
			got, err := pg.call(query)
			return err == nil && got == want
		})
	}
	answers("insert into people values (1, 'Ada') returning id", "1")

	file := filepath.Join(t.TempDir(), "shop.yaml")
	writeFile(t, file, []byte(join(database, migrator("alter table people drop column if exists name", "exit 1"))))
	refuses(t, c.ask(t, 1, "", "rollback", "shop", "--with-data"), "no change of deployment/shop took snapshots")
	says(t, c.ask(t, 1, "", "plan", "-f", file, "--snapshot").out, "snapshot of volume/pg-0-data on m")
	failed := c.ask(t, 1, "", "deploy", "-f", file, "--snapshot")
	refuses(t, failed, "taking a snapshot of volume/pg-0-data", "the rollout failed", "--with-data")
	answers("insert into people values (2) returning id", "2")
	writeFile(t, file, []byte(join(database, migrator("alter table people drop column if exists name", "exit 2"))))
	refuses(t, c.ask(t, 1, "", "deploy", "-f", file, "--snapshot"), "returns to before that", "the rollout failed")
	loss := c.ask(t, 2, "", "plan", "--lose", c.data(t, 1, "pg-0-data", "home").GetMachine())
	says(t, loss.out, "not everything comes back", "2 of 3 voters remain", "volume/pg-0-data", "no remaining machine has a copy")
	if loss.code != 2 {
		t.Errorf("want exit code 2: %v", loss)
	}
	says(t, c.must(t, 2, "volume", "ls"), "snapshot", "before change set")
	says(t, c.must(t, 2, "history", "shop"), "(snapshot of volume/pg-0-data)")

	unconfirmed := c.ask(t, 2, "", "rollback", "shop", "--with-data")
	says(t, unconfirmed.out, "of writes are set aside", "deployment/pg, deployment/shop stop")
	refuses(t, unconfirmed, "nothing was changed", "--yes")
	c.rollBackThroughAPowerCut(t)
	c.awaitReady(t, 1, "deployment/shop")
	answers("select string_agg(id || name, ',') from people", "1Ada")

	says(t, c.must(t, 3, "rollback", c.lastRollback(t, 3, "default"), "--with-data", "--yes"), "volume/pg-0-data is restored")
	answers("select string_agg(people::text, '' order by id) from people", "(1)(2)")
}

// lastRollback repeats a rollback with data, and returns the change set that its refusal names.
func (c *cluster) lastRollback(t *testing.T, at int, of string) string {
	t.Helper()
	again := c.ask(t, at, "", "rollback", of, "--with-data", "--yes")
	refuses(t, again, "is a rollback with data already; nothing was changed")
	return regexp.MustCompile(`peer rollback (\w+) --with-data`).FindStringSubmatch(again.String())[1]
}

// rollBackThroughAPowerCut cuts the power of the volume's machine while the pods stop for a rollback with data.
func (c *cluster) rollBackThroughAPowerCut(t *testing.T) {
	t.Helper()
	home := c.data(t, 1, "pg-0-data", "home").GetMachine()
	at := other(home)
	done := make(chan answer, 1) // the command's only answer
	go func() { done <- c.ask(t, at, "", "rollback", "shop", "--with-data", "--yes") }()

	until(t, "the restore waits for the pods", func() bool {
		return strings.Contains(c.ask(t, at, "", "why", "volume/pg-0-data").out, "its data is restored once the pods of")
	})
	c.laboratory(t, "kill", home[1:])
	c.laboratory(t, "start", home[1:])
	if a := <-done; a.code != 0 {
		t.Fatal(a)
	}
}
