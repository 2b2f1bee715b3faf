//go:build system

package e2e

import (
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/prometheus/procfs"

	"starling.dev/starling/internal/syncs"
)

// twoReplicas returns a site whose two pods say a greeting, and enough other pods that each shim has several.
func twoReplicas(greeting string) string {
	web := strings.NewReplacer("replicas: 5", "replicas: 2", "      ports:", "      env: {GREETING: "+greeting+"}\n      ports:").Replace(shop)
	return join(web, fmt.Sprintf("kind: Deployment\nname: crowd\nspec: {replicas: 4, containers: {app: {image: %q}}}\n", helloImage))
}

// shims returns the processes of the pods whose names begin with a prefix, by their shims.
func (c *cluster) shims(t *testing.T, prefix string) map[int][]int64 {
	t.Helper()
	found := map[int][]int64{}
	for name, pid := range c.processes(t) {
		process, err := procfs.NewProc(int(pid))
		if err != nil || !strings.HasPrefix(name, prefix) {
			continue
		}
		if stat, err := process.Stat(); err == nil {
			found[stat.PPID] = append(found[stat.PPID], pid)
		}
	}
	return found
}

// On one machine, a shim is killed at rest and during a rollout, and then hangs during another.
func TestTwoReplicasServeWhileASharedShimFails(t *testing.T) {
	c, _ := newLab(t, built.peer, 1)
	c.boot(t)
	c.apply(t, 1, "alice", twoReplicas("first"))
	defer func() {
		if t.Failed() {
			t.Log(c.must(t, 1, "events"))
		}
	}()
	settled := func() {
		until(t, "all pods run", func() bool {
			return c.current(t, 1, "deployment/web").ready() && c.current(t, 1, "deployment/crowd").ready() && len(c.processes(t)) == 6
		})
		if web, all := c.shims(t, "web"), c.shims(t, ""); len(web) != 2 || len(all) != 4 {
			t.Fatalf("the replicas have the shims %v, and all pods %v", web, all)
		}
	}
	settled()

	const url = "http://shop.example.com/"
	visitor := clientAt(func(f func() error) error { return c.lab.Within(1, f) }, netip.AddrPortFrom(c.lab.Address(1), 80))
	visitor.Timeout = patience
	answers := func(greeting string) {
		until(t, "the site says "+greeting, func() bool {
			answer, _ := get(visitor, url)
			return strings.HasPrefix(answer, greeting)
		})
	}
	answers("first")
	defer startTraffic("site", visitor, url).end(t)

	for _, round := range []struct {
		greeting string
		signal   syscall.Signal
	}{{"first", syscall.SIGKILL}, {"second", syscall.SIGKILL}, {"third", syscall.SIGSTOP}} {
		var shim int
		for name := range c.processes(t) {
			if strings.HasPrefix(name, "web") && strings.HasSuffix(name, "-1") {
				shim = slices.Collect(maps.Keys(c.shims(t, name)))[0]
			}
		}
		victims := c.shims(t, "")[shim]
		c.apply(t, 1, "alice", twoReplicas(round.greeting))
		answers(round.greeting)

		check(t, syscall.Kill(shim, round.signal))
		if round.signal == syscall.SIGSTOP {
			syncs.After(t.Context(), 30*time.Second) // the peer waits at least that long, which would use up the test's patience
		}
		for _, pid := range append(victims, int64(shim)) {
			until(t, "the shim and its containers end", func() bool { return !alive(pid) })
		}
		settled()
	}
}

// The second machine stays on the latest release, so that the first can return to it.
func TestLatestReleaseTakesOverSharedShims(t *testing.T) {
	previous := previousProgram(t)
	c, dir := newLab(t, previous, 2)
	c.boot(t)
	c.must(t, 1, "machine", "label", "m1", "at=m1")
	deploy := func(name string) {
		const spec = "kind: Deployment\nname: %s\nspec: {replicas: 5, require: {at: m1}, containers: {app: {image: %q}}}\n"
		c.apply(t, 1, "alice", fmt.Sprintf(spec, name, helloImage))
		c.awaitReady(t, 1, "deployment/"+name)
	}
	switchTo := func(program string) {
		file := filepath.Join(dir, "1", "peer")
		check(t, errors.Join(c.lab.Stop(1), os.Remove(file)))
		writeFile(t, file, readFile(t, program))
		check(t, c.lab.Start(t.Context(), 1))
	}

	switchTo(built.peer)
	deploy("shared")
	before, shims := c.processes(t), c.shims(t, "shared")
	if len(shims) != 4 {
		t.Fatalf("five pods have the shims %v", shims)
	}

	switchTo(previous)
	deploy("later") // so the startup scan has ended
	after := c.processes(t)
	for name, pid := range before {
		if after[name] != pid {
			t.Fatalf("the containers were %v, and are %v", before, after)
		}
		check(t, syscall.Kill(int(pid), syscall.SIGHUP))
		until(t, name+" logs the signal", func() bool { return strings.Contains(c.must(t, 1, "logs", "pod/"+name), "asked to reload") })
	}

	c.must(t, 1, "delete", "deployment/shared", "deployment/later") // both use these shims
	for shim := range shims {
		until(t, "the shim ends", func() bool { return !alive(int64(shim)) })
	}
}
