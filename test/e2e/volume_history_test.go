//go:build system

package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client/past"
)

var printedInstant = regexp.MustCompile(`as of (\S+ \S+ [-+]\d\d:\d\d)`)

// instantsIn returns the instants that a command says it has taken.
func instantsIn(t *testing.T, output string) (list []time.Time) {
	for _, match := range printedInstant.FindAllStringSubmatch(output, -1) {
		at, err := time.Parse(past.Layout, match[1])
		check(t, err)
		list = append(list, at)
	}
	return list
}

// timedSnapshots returns the times in the history of a volume of the project shop, oldest first.
func (c *cluster) timedSnapshots(t testing.TB, volume string) (times []time.Time) {
	key := &apiv1.Key{Kind: "Volume", Namespace: "shop", Name: volume}
	got, err := c.lab.Client(1).Volumes(t.Context(), &apiv1.VolumesRequest{PastOf: key})
	check(t, err)
	for _, d := range got.GetData() {
		if d.GetRole() == string(past.Timed) {
			times = append(times, time.UnixMilli(d.GetTimeMs()))
		}
	}
	slices.SortFunc(times, time.Time.Compare)
	return times
}

// number returns the answer of a project's database to a query, once that has recovered.
func (c *cluster) number(t testing.TB, project, query string) (n int) {
	t.Helper()
	until(t, "the database of "+project+" answers", func() bool {
		answer, err := c.sql(c.databaseOf(t, project), query)
		n, _ = strconv.Atoi(answer)
		return err == nil
	})
	return n
}

// With default settings, a project is forked as it was, and its volumes go back in time and forward again.
func TestAProjectGoesBackToBeforeAMistake(t *testing.T) {
	c := need(t)
	c.must(t, 1, "image", "load", "-f", shopImages(t))
	files := `{kind: Secret, name: key, spec: {values: {value: %s}}}
---
{kind: Volume, name: uploads, spec: {}}
---
kind: Deployment
name: files
spec:
  dependsOn: [deployment/pg]
  containers: {app: {image: %q, refresh: %q, env: {KEY: "${secret/key:value}"}, mounts: {up: {path: /up, volume: uploads}}}}
---
` + postgres.specWith("type: directory", "postgres:17", "")
	apply := func(key, refresh string) string {
		a := c.ask(t, 1, fmt.Sprintf(files, key, helloImage, refresh), "apply", "-n", "shop", "--wait", "-f", "-")
		says(t, a.String(), "exit code 0")
		return a.out
	}
	const count = "select count(*) from t"
	execute := func(request string) {
		_, err := c.sql(c.databaseOf(t, "shop"), request)
		check(t, err)
	}

	apply("first", "1")
	c.number(t, "shop", "select 1")
	execute("create table t as select generate_series(1, 34) as n")
	check(t, os.WriteFile(filepath.Join(c.dirOf(t, "shop", "uploads"), "photo"), []byte("cat"), 0o600))
	written := time.Now()
	untilWithin(t, 3*time.Minute, "both volumes have a timed snapshot with that", func() bool {
		got := instantsIn(t, c.ask(t, 2, "", "fork", "shop", "before", "--at", "0s", "--dry-run").out)
		return len(got) == 2 && got[0].After(written) && got[1].After(written)
	})
	good := time.Now().Format(past.Layout)

	execute("delete from t")
	check(t, os.Remove(filepath.Join(c.dirOf(t, "shop", "uploads"), "photo")))
	apply("second", "1")

	t.Log("A fork has the data and the secret of that time, and changes nothing.")
	c.must(t, 2, "fork", "shop", "before", "--at", good)
	photo := readFile(t, filepath.Join(c.dirOf(t, "before", "uploads"), "photo"))
	if rows, live := c.number(t, "before", count), c.number(t, "shop", count); rows != 34 || live != 0 || string(photo) != "cat" {
		t.Errorf("the fork has %d rows and the photo %q, and its source %d rows", rows, photo, live)
	}
	says(t, c.must(t, 1, "secret", "reveal", "before/key", "value"), "first")
	c.must(t, 1, "delete", "project/before", "--with-data")

	t.Log("The volume goes back, and that can be undone.")
	execute("insert into t values (99)")
	newer := c.dataOf(t, "shop")["home"][0]
	undo := "peer volume recover volume/shop/pg-0-data " + newer.GetMachine() + "/" + newer.GetName()
	says(t, c.ask(t, 3, "", "volume", "restore", "shop/pg-0-data", "--at", good).String(), "exit code 0", "timed snapshot", "as of", undo)
	until(t, "the rows are back", func() bool { return c.number(t, "shop", count) == 34 })
	says(t, c.must(t, 3, "volume", "history", "shop/pg-0-data"), "timed snapshot", "set aside")
	c.must(t, 3, strings.Fields(undo)[1:]...)
	until(t, "the newer row is back", func() bool { return c.number(t, "shop", count) == 1 })

	t.Log("A new image takes a snapshot without --snapshot.")
	says(t, apply("second", "2"), "volume/shop/pg-0-data has a snapshot in its history")
	execute("drop table t")
	says(t, c.must(t, 2, "rollback", "deployment/shop/files", "--with-data", "--yes"), "volume/shop/pg-0-data is restored")
	until(t, "the table is back", func() bool { return c.number(t, "shop", count) == 1 })

	t.Log("A drain leaves the history behind, so the removal of the machine asks.")
	c.must(t, 1, "machine", "drain", newer.GetMachine())
	removal := c.ask(t, other(newer.GetMachine()), "", "machine", "remove", newer.GetMachine())
	refuses(t, removal, "volume/shop/pg-0-data will be cut off from its timed snapshots", "add --yes")
}
