//go:build system

package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/sim/lab"
)

// withDisks starts a lab of three machines that have disks of their own, and returns it with its directory.
func withDisks(t testing.TB, size int64) (c *cluster, dir string) {
	t.Helper()
	c, dir = labWithDisks(t, size)
	c.boot(t)
	return c, dir
}

// withExt4 is like withDisks, with the file system of rented machines.
func withExt4(t testing.TB, size int64) (c *cluster, dir string) {
	t.Helper()
	c, dir = labWithDisks(t, size)
	for n := 1; n <= 3; n++ {
		image := fmt.Sprintf("%s/%d/disk", dir, n)
		check(t, os.MkdirAll(filepath.Dir(image), 0o755))
		check(t, exec.Command("mkfs.ext4", "-q", "-m", "0", "-b", "4096", image, fmt.Sprint(size>>20, "M")).Run())
	}
	c.boot(t)
	return c, dir
}

func labWithDisks(t testing.TB, size int64) (c *cluster, dir string) {
	c, dir = newLab(t, built.peer, 3)
	l, err := lab.Open(lab.Config{Name: labName, Nodes: 3, Program: built.peer, Disk: size})
	check(t, err)
	*c.lab = *l
	return c, dir
}

var reportedLoss = regexp.MustCompile(`to the copy of ([^\s;]+);?\s+up to (\d+) seconds`)

// lostAtMostAsReported checks that the missing rows above a number were all acknowledged in the time that why reports as lost.
func (w *writer) lostAtMostAsReported(t *testing.T, above int64, why string) {
	t.Helper()
	report := reportedLoss.FindStringSubmatch(why)
	if report == nil {
		t.Fatalf("no loss is reported:\n%s", why)
	}
	copied, err := time.Parse(time.RFC3339, report[1])
	check(t, err)
	seconds, err := strconv.Atoi(report[2])
	check(t, err)
	end := copied.Add(time.Duration(seconds+1) * time.Second) // the time of the copy is rounded down

	w.missing(t)
	const query = "select coalesce(string_agg(g::text, ' '), '') from generate_series(%d, %d) g where g not in (select n from t)"
	var lost string
	until(t, "the missing rows are listed", func() bool {
		lost, err = w.call(fmt.Sprintf(query, above+1, w.acked.Load()))
		return err == nil
	})

	for row := range strings.FieldsSeq(lost) {
		n, err := strconv.ParseInt(row, 10, 64)
		check(t, err)
		at, _ := w.times.Load(n)
		if acked := at.(time.Time); acked.Before(copied) || acked.After(end) {
			t.Errorf("row %d of %s is missing, outside of the reported %d seconds from %s", n, acked, seconds, copied)
		}
	}
	pause := time.Duration(w.pause.Swap(0))
	t.Logf("%d rows are missing, %d seconds are reported; longest pause %s", len(strings.Fields(lost)), seconds, pause)
}

// A database without failover loses no row by a power cut, an I/O error, or a slow copy of its nearly full volume.
func TestDatabaseKeepsItsRowsOnAHarshDisk(t *testing.T) {
	c, _ := withDisks(t, 2<<30)
	c.apply(t, 1, "alice", postgres.spec("size: 500Mi"))
	pg := c.writer(t, postgres, 1)
	c.moveTo(t, "pg-0-data", "m2")
	pg.keepsAll(t, "the start")

	check(t, c.lab.Kill(t.Context(), 2))
	check(t, c.lab.Start(t.Context(), 2))
	pg.keepsAll(t, "a power cut")

	home := c.data(t, 1, "pg-0-data", "home")
	if a := finish(t, exec.Command("xfs_io", "-x", "-c", "shutdown", home.GetDir())); a.code != 0 {
		t.Fatal(a)
	}
	pg.keepsAll(t, "an I/O error")

	rest := fmt.Sprint("count=", 450-home.GetUsed()>>20) // to 90 % of the size
	write := []string{"exec", "deployment/pg", "--", "/usr/bin/dd", "if=/dev/urandom", "of=/data/table", "bs=1M", "conv=notrunc,fsync", rest}
	c.must(t, 1, write...)
	c.slowDown(t, 2)
	c.apply(t, 1, "alice", postgres.spec("size: 500Mi, copies: 1"))
	until(t, "the copy is being sent", func() bool { return c.data(t, 1, "pg-0-data", "home").GetSent() > 0 })
	pid := c.awaitReady(t, 1, c.current(t, 1, "deployment/pg").status("slots.0.pod")).number("containers.app.pid")
	c.must(t, 1, write...)
	pg.keepsAll(t, "a slow copy")
	if !alive(pid) {
		t.Error("the database has ended during the copy")
	}
	until(t, "the round has failed instead", func() bool {
		return strings.Contains(c.must(t, 1, "events", "volume/pg-0-data", "-o", "json"), "the snapshot was dropped")
	})
}

// slowDown limits what a machine sends on the LAN to 8 Mbit/s.
func (c *cluster) slowDown(t *testing.T, n int) {
	t.Helper()
	const script = `tc qdisc add dev "$(ip -o -4 address show to "$0" | cut -d" " -f2)" root tbf rate 8mbit burst 256k latency 20ms`
	check(t, c.command(t.Context(), "lab", "exec", "--name", labName, fmt.Sprint(n), "--", "sh", "-c", script, c.lab.Address(n).String()))
}

// awaitCopy waits for a copy that has all rows up to now.
func (c *cluster) awaitCopy(t testing.TB, volume string) {
	t.Helper()
	since := time.Now().UnixMilli()
	untilWithin(t, 3*time.Minute, "there is a newer copy", func() bool {
		got, _ := c.lab.Client(1).Volumes(t.Context(), &apiv1.VolumesRequest{})
		return slices.ContainsFunc(got.GetData(), func(d *apiv1.VolumeData) bool {
			return d.GetKey().GetName() == volume && d.GetRole() == "copy" && d.GetTimeMs() > since
		})
	})
}

// A database fails over when the disk of its machine is so full that the peer can't write, and loses no row. If the disk
// dies, it loses only the rows that are reported.
func TestFailoverFromADiskThatTakesNoWrites(t *testing.T) {
	c, dir := withDisks(t, 2<<30)
	c.apply(t, 1, "alice", postgres.spec("size: 200Mi, copies: 1, every: 3s, onLoss: failover, grace: 1s"))
	pg := c.writer(t, postgres, 1)
	ballast := dir + "/2/data/ballast"

	failOver := func(reason string, fault func()) (copied int64) {
		t.Helper()
		c.moveTo(t, "pg-0-data", "m2")
		pg.missing(t)
		copied = pg.acked.Load()
		c.awaitCopy(t, "pg-0-data")

		fault()

		until(t, "why names the fault", func() bool {
			_, said, _ := strings.Cut(c.ask(t, 1, "", "why", "machine/m2").String(), "withdrawn from the cluster: ")
			return strings.Contains(said, reason)
		})
		until(t, "status shows the silence", func() bool { return strings.Contains(c.ask(t, 1, "", "status").String(), "silent") })
		says(t, c.must(t, 1, "volume", "ls"), "pg-0-data")
		c.await(t, 1, "volume/pg-0-data", "failed over", func(s seen) bool {
			return s.status("machine") != "m2" && s.step("hold").GetState() == "done"
		})
		return copied
	}

	failOver("disk is full", func() {
		fill(t, ballast)
		pg.missing(t) // the volume has its space already
		c.useUpTheLog(t, 2)
	})
	pg.keepsAll(t, "a failover from a full disk")
	says(t, c.must(t, 1, "why", "deployment/pg", "--details"), "which has all writes")
	check(t, os.Remove(ballast))
	c.awaitReady(t, 1, "machine/m2")

	copied := failOver("disk has failed", func() { check(t, c.command(t.Context(), "lab", "break", "--name", labName, "2", "disk")) })
	pg.missing(t) // until the database serves, `why` explains its start
	pg.lostAtMostAsReported(t, copied, c.ask(t, 1, "", "why", "deployment/pg").String())
	refuses(t, c.ask(t, 2, "", "volume", "ls"), "disk has failed")
	if doctor := c.ask(t, 2, "", "doctor").String(); strings.Contains(doctor, "reset-quorum") {
		t.Errorf("the others have their quorum:\n%s", doctor)
	}
	says(t, c.program(t, "", "lab", "status", "--name", labName).String(), "disk has failed")
}

// useUpTheLog makes ever smaller writes on a machine with a full disk, until its write-ahead log has no room for any.
func (c *cluster) useUpTheLog(t *testing.T, n int) {
	t.Helper()
	refuses(t, c.writeUntilRefused(t, c.lab.Socket(n)), "MiB free")

	count := 0
	var last answer
	defer func() {
		if t.Failed() {
			t.Logf("the last write: %v\nthe doctor: %v", last, c.ask(t, n, "", "doctor"))
		}
	}()
	write := func(size int) bool {
		const spec = "{kind: Config, name: pad, spec: {values: {pad: '%d%s'}}}"
		count++
		last = c.ask(t, n, fmt.Sprintf(spec, count, strings.Repeat("x", size)), "apply", "-f", "-")
		return last.code == 0
	}
	for _, size := range []int{30_000, 2_000, 0} {
		until(t, "the peer writes again or has given up", func() bool {
			return write(0) || strings.Contains(c.ask(t, n, "", "doctor").String(), "withdrawn")
		})
		for write(size) {
			if count > 300 {
				t.Fatal("a full disk takes every write")
			}
		}
	}
}
