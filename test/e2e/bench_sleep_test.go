//go:build system

package e2e

import (
	"os/exec"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"starling.dev/starling/internal/syncs"
)

// BenchmarkWake compares the median time until a sleeping pod on another machine answers with the time that its program needs to
// answer as a plain process.
func BenchmarkWake(b *testing.B) {
	c := need(b)
	c.remove(b, "nap")
	c.apply(b, 1, "alice", sleeper("nap", `probes: {readiness: {http: ":8080/ready"}}`, ""))
	url := urlOf(c.awaitReady(b, 1, "nap"))

	const rounds = 15
	var woken, plain []float64
	for range rounds {
		c.awaitAsleep(b, "nap")
		woken = append(woken, 1000*seconds(func() {
			if got, err := c.getOnce(b.Context(), 1, url); got != "hello from nap" {
				b.Fatal(got, err)
			}
		}))
		plain = append(plain, c.plainStart(b))
	}
	slices.Sort(woken)
	slices.Sort(plain)

	b.ReportMetric(0, "ns/op")
	b.ReportMetric(woken[rounds/2], "ms")
	b.ReportMetric(plain[rounds/2], "baseline-ms")
	b.ReportMetric(woken[rounds/2]-plain[rounds/2], "added-ms(target:300)")
}

// plainStart starts the program of the pods on m1, and returns the milliseconds until it answers.
func (c *cluster) plainStart(b *testing.B) float64 {
	const address = "127.0.0.1:8473"
	program := exec.Command(filepath.Join(c.dir, "hello"), "--listen", address)
	began := time.Now()
	if err := c.lab.Within(1, program.Start); err != nil {
		b.Fatal(err)
	}
	defer program.Wait()
	defer program.Process.Kill()

	for time.Since(began) < patience && syncs.After(b.Context(), time.Millisecond) {
		if _, err := c.getOnce(b.Context(), 1, "http://"+address); err == nil {
			return 1000 * time.Since(began).Seconds()
		}
	}
	b.Fatal("the program does not answer")
	return 0
}
