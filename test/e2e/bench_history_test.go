//go:build system

package e2e

import (
	"cmp"
	"crypto/rand"
	"fmt"
	"io"
	mathrand "math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/procfs"

	"starling.dev/starling/internal/syncs"
)

// BenchmarkHistory measures the costs and the savings of the default history of volumes.
func BenchmarkHistory(b *testing.B) {
	for _, part := range []struct {
		name string
		run  func(*testing.B)
	}{
		{"database", benchDatabase}, {"files", benchManyFiles}, {"fork", benchLargeFork}, {"copy", benchCopy}, {"cut", benchPowerCut},
	} {
		b.Run(part.name, func(b *testing.B) {
			part.run(b)
			b.ReportMetric(0, "ns/op")
		})
	}
}

// leastSnapshots is the number of timed snapshots that a measurement spans at least.
const leastSnapshots = 5

// reportGaps reports the times between the timed snapshots of a volume since some time.
func (c *cluster) reportGaps(b *testing.B, volume string, since time.Time) {
	times := slices.DeleteFunc(c.timedSnapshots(b, volume), since.After)
	b.ReportMetric(float64(len(times)), fmt.Sprintf("snapshots(target:%d)", leastSnapshots))
	for i := 1; i < len(times); i++ {
		b.ReportMetric(times[i].Sub(times[i-1]).Round(time.Second).Seconds(), fmt.Sprintf("s-to-snapshot-%02d", i+1))
	}
}

// pgbench runs that program on m1, for the database at an address.
func (c *cluster) pgbench(b *testing.B, address string, args ...string) *exec.Cmd {
	enter := []string{"lab", "exec", "--name", labName, "1", "--", "pgbench", "-h", address, "-U", "nobody"}
	return exec.CommandContext(b.Context(), c.peer, slices.Concat(enter, args, []string{"postgres"})...)
}

func (c *cluster) addressOf(b *testing.B, deployment string) string {
	return c.awaitReady(b, 1, "deployment/shop/"+deployment).status("address")
}

func succeed(b *testing.B, cmd *exec.Cmd) {
	if printed, err := cmd.CombinedOutput(); err != nil {
		b.Fatalf("%s: %v\n%s", cmd, err, printed)
	}
}

// turns sums up some runs of pgbench.
type turns struct {
	transactions int
	lasted       time.Duration
	longest      time.Duration
}

func (t turns) rate() float64 { return float64(t.transactions) / t.lasted.Seconds() }

// turn runs pgbench with four clients for a time.
func (c *cluster) turn(b *testing.B, address string, lasting time.Duration, sum *turns) {
	dir := b.TempDir()
	succeed(b, c.pgbench(b, address, "-n", "-c", "4", "-T", fmt.Sprint(lasting.Seconds()), "-l", "--log-prefix", dir+"/log"))
	logs, _ := filepath.Glob(dir + "/log*") // the pattern is valid

	sum.lasted += lasting
	for line := range strings.Lines(string(readFile(b, logs[0]))) {
		micros, err := strconv.Atoi(strings.Fields(line)[2])
		check(b, err)
		sum.transactions++
		sum.longest = max(sum.longest, time.Duration(micros)*time.Microsecond)
	}
}

// applyShop applies specs to the project shop, and waits until its database answers.
func (c *cluster) applyShop(b *testing.B, specs string) {
	says(b, c.ask(b, 1, specs, "apply", "-n", "shop", "--wait", "-f", "-").String(), "exit code 0")
	c.number(b, "shop", "select 1")
}

// benchDatabase runs pgbench on 2 GB, between two turns with the same pod on a directory of the machine. The first turns age them.
func benchDatabase(b *testing.B) {
	c, _ := newLab(b, built.peer, 1)
	c.boot(b)
	dir := benchDir(b)
	check(b, os.Chmod(dir, 0o777))
	toPlain := strings.NewReplacer("name: pg", "name: plain", "volumes: {data: {}}, ", "", "{path: /data}", "{path: /data, machine: "+dir+"}")
	c.applyShop(b, toPlain.Replace(postgres.spec(""))+"---\n"+postgres.spec("type: directory"))
	plain, pg := c.addressOf(b, "plain"), c.addressOf(b, "pg")
	for _, address := range []string{plain, pg} {
		succeed(b, c.pgbench(b, address, "-q", "-i", "-s", "135"))
	}

	var with, without turns
	c.turn(b, plain, 3*time.Minute, &turns{})
	c.turn(b, plain, 3*time.Minute, &without)
	c.turn(b, pg, 3*time.Minute, &turns{})
	began, before := time.Now(), len(c.timedSnapshots(b, "pg-0-data"))
	for len(c.timedSnapshots(b, "pg-0-data")) < before+leastSnapshots && with.lasted < 40*time.Minute {
		c.turn(b, pg, time.Minute, &with)
	}
	c.reportGaps(b, "pg-0-data", began)
	check(b, c.lab.Stop(1)) // so that no snapshot slows the baseline
	c.turn(b, plain, 3*time.Minute, &without)

	b.ReportMetric(with.rate(), "tps")
	b.ReportMetric(without.rate(), "plain-tps")
	b.ReportMetric(with.rate()/without.rate(), "x(target:0.8)")
	b.ReportMetric(with.longest.Seconds(), "longest-wait-s(target:1)")
	b.ReportMetric(without.longest.Seconds(), "plain-longest-wait-s")
}

// shopWriter writes rows to the database of the project shop.
func (c *cluster) shopWriter(b *testing.B) *writer {
	w := &writer{engine: postgres, c: c, from: 1}
	w.address.Store(c.databaseOf(b, "shop"))
	w.start(b)
	return w
}

// benchManyFiles measures the longest time between two rows of a database that shares its volume with 100,000 files.
func benchManyFiles(b *testing.B) {
	c, _ := newLab(b, built.peer, 1)
	c.boot(b)
	c.applyShop(b, postgres.spec("type: directory"))
	home := c.dirOf(b, "shop", "pg-0-data")
	for i := range 100_000 {
		dir := fmt.Sprint(home, "/uploads/", i/200)
		check(b, cmp.Or(os.MkdirAll(dir, 0o755), os.WriteFile(fmt.Sprint(dir, "/", i), []byte(rand.Text()), 0o644)))
	}

	pg, began := c.shopWriter(b), time.Now()
	syncs.After(b.Context(), (leastSnapshots+1)*time.Minute)

	b.ReportMetric(time.Duration(pg.pause.Load()).Seconds(), "longest-wait-s(target:1)")
	c.reportGaps(b, "pg-0-data", began)
}

func benchLargeFork(b *testing.B) {
	forked, baseline := forkBesideCopy(b, "", 10)
	b.ReportMetric(forked, "s")
	b.ReportMetric(baseline, "baseline-s")
	b.ReportMetric(forked/baseline, "x(target:0.2)")
}

// benchCopy counts the bytes that the peers of a volume and of its copy read, while random pages of 1 GB change.
func benchCopy(b *testing.B) {
	const size, page, pages, rounds = 1 << 30, 8 << 10, 2000, 8
	c := need(b)
	c.applyShop(b, postgres.spec("copies: 1"))
	table, err := os.Create(c.dirOf(b, "shop", "pg-0-data") + "/table")
	check(b, err)
	defer table.Close()
	_, err = io.CopyN(table, rand.Reader, size)
	check(b, cmp.Or(err, table.Sync()))

	change := func() {
		for range pages {
			_, err := io.CopyN(io.NewOffsetWriter(table, mathrand.Int64N(size/page)*page), rand.Reader, page)
			check(b, err)
		}
		check(b, table.Sync())
		c.awaitCopy(b, "pg-0-data")
	}
	change()
	change()
	home, copied := c.data(b, 1, "pg-0-data", "home").GetMachine(), c.data(b, 1, "pg-0-data", "copy").GetMachine()
	atHome, atCopy := c.bytesRead(b, home), c.bytesRead(b, copied)
	for range rounds {
		change()
	}

	b.ReportMetric((c.bytesRead(b, home)-atHome)/(rounds*pages*page), "x-at-the-home(target:5)")
	b.ReportMetric((c.bytesRead(b, copied)-atCopy)/(rounds*pages*page), "x-at-the-copy(target:5)")
}

// bytesRead returns all that the peer of a machine has read, also from caches and from the network.
func (c *cluster) bytesRead(b *testing.B, machine string) float64 {
	peer, err := procfs.NewProc(c.lab.PID(int(machine[1] - '0')))
	check(b, err)
	counted, err := peer.IO()
	check(b, err)
	return float64(counted.RChar)
}

// benchPowerCut watches the age of a copy under pgbench, and then cuts the power of its home just before the next one would arrive.
func benchPowerCut(b *testing.B) {
	c, _ := withExt4(b, 12<<30)
	c.applyShop(b, postgres.spec("copies: 1, onLoss: failover"))
	if c.data(b, 1, "pg-0-data", "home").GetMachine() != "m2" {
		c.must(b, 1, "volume", "move", "shop/pg-0-data", "m2")
	}
	succeed(b, c.pgbench(b, c.addressOf(b, "pg"), "-q", "-i", "-s", "20"))
	c.awaitCopy(b, "pg-0-data")
	load := c.pgbench(b, c.addressOf(b, "pg"), "-n", "-c", "4", "-T", "600")
	check(b, load.Start())
	b.Cleanup(func() { _ = load.Wait() }) // the cut ends it
	pg, began := c.shopWriter(b), time.Now()

	age := func() time.Duration { return time.Since(time.UnixMilli(c.data(b, 1, "pg-0-data", "copy").GetTimeMs())) }
	var oldest time.Duration
	for time.Since(began) < (leastSnapshots+1)*time.Minute && syncs.After(b.Context(), time.Second) {
		oldest = max(oldest, age())
	}
	c.reportGaps(b, "pg-0-data", began)
	until(b, "the copy is about to be replaced", func() bool { return age() > 15*time.Second })
	acked := pg.acked.Load()
	last, _ := pg.times.Load(acked)
	check(b, c.lab.Kill(b.Context(), 2))

	c.await(b, 1, "volume/shop/pg-0-data", "failed over", func(s seen) bool { return s.status("machine") != "m2" })
	kept, _ := pg.times.Load(int64(c.number(b, "shop", fmt.Sprint("select max(n) from t where n <= ", acked))))
	b.ReportMetric(last.(time.Time).Sub(kept.(time.Time)).Seconds(), "lost-s(target:30)")
	b.ReportMetric(oldest.Seconds(), "oldest-copy-s(target:30)")
}
