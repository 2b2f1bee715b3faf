//go:build system

package e2e

import (
	"bufio"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"starling.dev/starling/client/past"
	"starling.dev/starling/internal/syncs"
)

// sqliteAndUploads is a deployment with two volumes, in whose container a test runs sqlite3.
const sqliteAndUploads = `{kind: Deployment, name: files, spec: {stop: {signal: SIGKILL},
  volumes: {db: {type: directory}, up: {type: directory}},
  containers: {app: {image: "postgres:17", command: [/bin/sleep, infinity], mounts: {db: {path: /db}, up: {path: /up}}}}}}`

// ledger has the times of the writes 1, 2, 3 and so on.
type ledger struct{ begun, acked []time.Time }

// keep writes until stop is closed.
func (l *ledger) keep(t *testing.T, stop <-chan struct{}, write func(n int) error) {
	for syncs.After(t.Context(), 50*time.Millisecond) {
		select {
		case <-stop:
			return
		default:
		}
		l.begun = append(l.begun, time.Now())
		if err := write(len(l.begun)); err != nil {
			t.Errorf("the write %d fails: %v", len(l.begun), err)
			return
		}
		l.acked = append(l.acked, time.Now())
	}
}

// check compares the writes that some data has with those of an instant, which is rounded down to a millisecond.
func (l *ledger) check(t *testing.T, what string, at time.Time, count, highest int) {
	t.Helper()
	switch {
	case count != highest:
		t.Errorf("%s of %s has %d writes up to number %d", what, at, count, highest)
	case count < len(l.acked) && l.acked[count].Before(at):
		t.Errorf("%s of %s lacks the write %d, which was acknowledged at %s", what, at, count+1, l.acked[count])
	case count > 0 && l.begun[count-1].After(at.Add(time.Millisecond)):
		t.Errorf("%s of %s has the write %d, which was begun at %s", what, at, count, l.begun[count-1])
	}
}

// sqliteSession returns a function that runs statements in one sqlite3 of the project shop.
func (c *cluster) sqliteSession(t *testing.T) func(statements string) error {
	cmd := exec.CommandContext(t.Context(), c.peer, "--socket", c.lab.Socket(1), "exec", "-i", "shop/files", "--",
		"/bin/sqlite3", "-bail", "/db/shop.db")
	in, err := cmd.StdinPipe()
	check(t, err)
	out, err := cmd.StdoutPipe()
	check(t, err)
	check(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Wait() }) // it reports the signal

	answers := bufio.NewReader(out)
	return func(statements string) error {
		fmt.Fprintln(in, statements)
		_, err := answers.ReadString('\n')
		return err
	}
}

// writeForAWhile writes to PostgreSQL, SQLite and the uploads of the project shop, until its volumes have had some timed snapshots.
func (c *cluster) writeForAWhile(t *testing.T, snapshots int) (pg, files *ledger, taken snapshotTimes) {
	pg, files = &ledger{}, &ledger{}
	c.number(t, "shop", "create table if not exists t (n int primary key); select 1")
	address, sqlite := c.databaseOf(t, "shop"), c.sqliteSession(t)
	check(t, sqlite("create table t (n int primary key); pragma journal_mode = wal;"))

	var writers sync.WaitGroup
	stop := make(chan struct{})
	defer writers.Wait()
	defer close(stop)
	writers.Go(func() {
		pg.keep(t, stop, func(n int) error {
			_, err := c.sql(address, fmt.Sprintf("insert into t values (%d)", n))
			return err
		})
	})
	writers.Go(func() {
		files.keep(t, stop, func(n int) error {
			return sqlite(fmt.Sprintf("insert into t values (%d); select writefile('/up/%[1]d', 'upload');", n))
		})
	})

	began := time.Now()
	untilWithin(t, 20*time.Minute, "there are timed snapshots", func() bool {
		taken = nil
		for _, volume := range []string{"files-0-db", "files-0-up", "pg-0-data"} {
			taken = append(taken, slices.DeleteFunc(c.timedSnapshots(t, volume), began.After))
		}
		return !slices.ContainsFunc(taken, func(times []time.Time) bool { return len(times) < snapshots })
	})
	return pg, files, taken
}

// snapshotTimes has the times of the snapshots of each volume, oldest first.
type snapshotTimes [][]time.Time

// random returns a time after the first snapshots of all volumes, and before their last ones.
func (s snapshotTimes) random() time.Time {
	var firsts, lasts []time.Time
	for _, times := range s {
		firsts, lasts = append(firsts, times[0]), append(lasts, times[len(times)-1])
	}
	from := slices.MaxFunc(firsts, time.Time.Compare).Add(time.Millisecond) // the times are rounded down
	return from.Add(rand.N(slices.MinFunc(lasts, time.Time.Compare).Sub(from)))
}

// oldestFor returns the oldest of the volumes' last snapshots before a time.
func (s snapshotTimes) oldestFor(wanted time.Time) time.Time {
	var lasts []time.Time
	for _, times := range s {
		later, _ := slices.BinarySearchFunc(times, wanted.Truncate(time.Millisecond), time.Time.Compare)
		lasts = append(lasts, times[max(later-1, 0)])
	}
	return slices.MinFunc(lasts, time.Time.Compare)
}

// Forks of random instants are sound, and have exactly the writes up to the instants that the command prints.
func TestForksOfTwentyInstants(t *testing.T) {
	c := need(t)
	c.must(t, 1, "image", "load", "-f", shopImages(t))
	specs := postgres.specWith("type: directory", "postgres:17", "") + "---\n" + sqliteAndUploads
	says(t, c.ask(t, 1, specs, "apply", "-n", "shop", "--wait", "-f", "-").String(), "exit code 0")

	pg, files, taken := c.writeForAWhile(t, 4)

	for i := range 20 {
		name, wanted := fmt.Sprint("fork", i), taken.random()
		instants := instantsIn(t, c.must(t, 1+i%machines, "fork", "shop", name, "--at", wanted.Format(past.Layout)))
		if len(instants) != 3 {
			t.Fatalf("the fork has the instants %v, want one for each volume", instants)
		}
		ofDB, ofUploads, ofPostgres := instants[0], instants[1], instants[2]
		for _, at := range instants {
			if at.After(wanted) || at.Before(taken.oldestFor(wanted)) {
				t.Errorf("a fork at %s has the data of %s", wanted, at)
			}
		}

		damage := c.number(t, name, "create extension if not exists amcheck; select bt_index_parent_check('t_pkey', true); "+
			"select count(*) from verify_heapam('t')")
		pg.check(t, "PostgreSQL", ofPostgres, c.number(t, name, "select count(*) from t"), c.number(t, name, "select max(n) from t"))

		var soundness string
		var count, highest int
		const query = "pragma integrity_check; select count(*) from t; select coalesce(max(n), 0) from t"
		_, err := fmt.Sscan(strings.ReplaceAll(c.must(t, 1, "exec", name+"/files", "--", "/bin/sqlite3", "/db/shop.db", query), "\n", " "),
			&soundness, &count, &highest)
		check(t, err)
		if damage != 0 || soundness != "ok" {
			t.Errorf("at %s, PostgreSQL has %d damaged rows, and SQLite says %q", wanted, damage, soundness)
		}
		files.check(t, "SQLite", ofDB, count, highest)

		count, highest = numberedFiles(t, c.dirOf(t, name, "files-0-up"))
		files.check(t, "the uploads", ofUploads, count, highest)
		c.must(t, 1, "delete", "project/"+name, "--with-data")
	}
}

// numberedFiles returns the number of files in a directory, and the highest number that one has as its name.
func numberedFiles(t *testing.T, dir string) (count, highest int) {
	entries, err := os.ReadDir(dir)
	check(t, err)
	for _, e := range entries {
		n, err := strconv.Atoi(e.Name())
		check(t, err)
		highest = max(highest, n)
	}
	return len(entries), highest
}
