//go:build system

package e2e

import (
	"cmp"
	"fmt"
	"maps"
	"path/filepath"
	"strings"
	"testing"

	"starling.dev/starling/feature/upgrade/releasetest"
)

const chatty = `kind: Pod
name: chatty
spec:
  containers:
    app: {image: "localhost/hello:1", args: [--listen=, --lines-per-second=10000], resources: {logs: 1Gi}}
`

// Package oci tests the death of the keeper of the logs.
func TestOutputIsCompleteThroughAKillAndAnUpgrade(t *testing.T) {
	c, dir := newLab(t, built.peer, 1)
	next := filepath.Join(t.TempDir(), "peer")
	public, key := releasetest.Keys(t)
	check(t, compile(t.Context(), next, "next"))
	c.boot(t)
	writeFile(t, filepath.Join(dir, "1/data/release.pub"), []byte(public.String()))
	c.apply(t, 1, "alice", chatty)
	c.awaitReady(t, 1, "chatty")
	before := c.processes(t)

	check(t, cmp.Or(c.lab.KillPeer(1), c.lab.Start(t.Context(), 1)))
	says(t, c.must(t, 1, "upgrade", "--check=2s", releaseOf(t, key, "next", readFile(t, next))), "m1", "next", "done")
	if after := c.processes(t); len(before) != 1 || !maps.Equal(before, after) {
		t.Fatalf("the containers were %v, and are %v", before, after)
	}
	last := c.must(t, 1, "logs", "chatty", "--tail=1")
	until(t, "the log grows after the upgrade", func() bool { return c.must(t, 1, "logs", "chatty", "--tail=1") != last })

	n := 0
	for line := range strings.Lines(c.must(t, 1, "logs", "chatty")) {
		n++
		if want := fmt.Sprintf("hello: line %d\n", n); line != want {
			t.Fatalf("got %q, want %q", line, want)
		}
	}
	if n < 10_000 {
		t.Errorf("the log has only %d lines", n)
	}
}
