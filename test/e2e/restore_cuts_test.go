//go:build system

package e2e

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/kinds/volume/record"
)

// versioned returns a deployment whose program notes the version of the data that it finds, and then migrates that to its own.
func versioned(version int) string {
	script := fmt.Sprintf(`cd /data; echo "%d found $(cat version || echo none)" >>log; `+
		`test "$(cat version)" = %[1]d || echo %[1]d >version; sync -f .; touch /dev/shm/ready; exec sleep 1d`, version)
	return fmt.Sprintf(`{kind: Deployment, name: app, spec: {stop: {grace: 1s}, volumes: {data: {size: 16Mi}},
  containers: {app: {image: %q, user: "65534", command: [/bin/sh, -c, %q], mounts: {data: {path: /data}, %s},
    probes: {readiness: {exec: [/usr/bin/test, -e, /dev/shm/ready]}}}}}}`+"\n", helloImage, script, programMounts())
}

// A rollback and its undo take turns, and each loses its power at another stage. Unsynced data is lost then. STARLING_CUTS sets
// the number of rollbacks; 24 try each stage with each kind of victim, in both directions.
func TestRollbackResumesAfterAPowerCutAtEachStage(t *testing.T) {
	c, _ := withDisks(t, 2<<30)
	c.apply(t, 1, "alice", versioned(1))
	c.awaitReady(t, 1, "deployment/app")
	file := filepath.Join(t.TempDir(), "app.yaml")
	writeFile(t, file, []byte(versioned(2)))
	c.must(t, 1, "deploy", "-f", file, "--snapshot")

	// notes has the lines that each version's data must hold. It may repeat those of its own version.
	notes := map[int][]string{1: {"1 found none"}, 2: {"1 found none", "2 found 1"}}
	cuts, _ := strconv.Atoi(os.Getenv("STARLING_CUTS"))
	for round := range cmp.Or(cuts, len(restoreStages)) {
		from, to := 2-round%2, 1+round%2
		note := fmt.Sprint("round ", round)
		c.must(t, 1, "exec", "deployment/app", "--", "/bin/sh", "-c", "echo "+note+" >>/data/log && sync -f /data")
		notes[from] = append(notes[from], note)

		home := numberOf(t, c.data(t, 1, "app-0-data", "home").GetMachine())
		at := home%machines + 1
		stage := restoreStages[(round+round/12)%len(restoreStages)]
		victims := [][]int{{at}, {home, at, at%machines + 1}, {home}}[round%3]
		t.Logf("to version %d, asked at m%d, with the data on m%d: %v lose power once %s", to, at, home, victims, stage)
		undone := "app"
		if round > 0 {
			undone = c.lastRollback(t, at, "app")
		}
		c.rollBackUntil(t, undone, at, home, stage, victims)

		ownStart := fmt.Sprintf("%d found %[1]d", to)
		var lines []string
		until(t, fmt.Sprintf("version %d runs again", to), func() bool {
			a := c.ask(t, at, "", "exec", "deployment/app", "--", "/bin/sh", "-c", "test -e /dev/shm/ready && cat /data/log")
			lines = strings.Split(strings.TrimSpace(a.out), "\n")
			return a.code == 0 && lines[len(lines)-1] == ownStart
		})
		if lines = slices.DeleteFunc(lines, func(l string) bool { return l == ownStart }); !slices.Equal(lines, notes[to]) {
			t.Fatalf("the data of version %d has %q, want %q", to, lines, notes[to])
		}
		for n := 1; n <= machines; n++ {
			c.awaitPhase(t, 1, fmt.Sprint("m", n), "ready")
		}
		c.awaitReady(t, 1, "deployment/app")
	}
}

// The stages of a rollback with data.
const (
	requested = "it is requested"
	halted    = "the pods have stopped"
	swapped   = "the disk has the other data"
	announced = "the log says so"
)

var restoreStages = []string{requested, halted, swapped, announced}

// rollBackUntil starts a rollback at a machine, cuts the power of some machines as soon as it has reached a stage, and starts them again.
func (c *cluster) rollBackUntil(t *testing.T, undone string, at, home int, stage string, victims []int) {
	t.Helper()
	onDisk := func() string { return c.homeOnDisk(t, home) }
	restoreOf := func(s seen) string { return s.GetObject().GetFields()[volume.FieldRestore] }
	termOf := func(s seen) int64 { return s.number(fmt.Sprintf("claims.m%d.term", home)) }
	before, data := c.current(t, at, "volume/app-0-data"), onDisk()

	ended := make(chan answer, 1) // the command's only answer
	go func() { ended <- c.ask(t, at, "", "rollback", undone, "--with-data", "--yes") }()
	asked := c.await(t, at, "volume/app-0-data", "being restored", func(s seen) bool { return restoreOf(s) != restoreOf(before) })
	switch id := api.Fields(asked.GetObject().GetFields()).Strings(volume.FieldRestore)[0]; stage {
	case halted:
		c.await(t, at, "deployment/app", "halted", func(s seen) bool {
			return s.status("loops.deployment.halted") == id || termOf(c.current(t, at, "volume/app-0-data")) > termOf(before)
		})
	case swapped:
		ctx, cancel := context.WithTimeout(t.Context(), patience)
		defer cancel()
		for onDisk() == data { // the next stage follows within milliseconds
			if !syncs.After(ctx, time.Millisecond) {
				t.Fatal("the disk keeps its data")
			}
		}
	case announced:
		c.await(t, at, "volume/app-0-data", "restored", func(s seen) bool { return termOf(s) > termOf(before) })
	}

	for _, n := range victims { // first, since a whole power cut takes some time
		check(t, c.lab.KillPeer(n))
	}
	t.Log("the disk has the other data:", onDisk() != data)
	if !slices.Contains(victims, at) {
		t.Log("the log says so:", termOf(c.current(t, at, "volume/app-0-data")) > termOf(before))
	}
	for _, n := range victims {
		check(t, c.lab.Kill(t.Context(), n))
	}
	for _, n := range victims {
		check(t, c.lab.Start(t.Context(), n))
	}
	if a := <-ended; a.code != 0 && !slices.Contains(victims, at) {
		t.Fatal(a)
	}
}

// homeOnDisk returns the name of the data that a machine's disk has as the volume's home.
func (c *cluster) homeOnDisk(t *testing.T, n int) string {
	t.Helper()
	var r record.Record
	check(t, json.Unmarshal(readFile(t, filepath.Join(filepath.Dir(c.lab.Log(n)), "data/volumes/default.app-0-data/record.json")), &r))
	for _, d := range r.Data {
		if d.Role == record.Home {
			return d.Name
		}
	}
	t.Fatalf("m%d has no home in %+v", n, r)
	return ""
}
