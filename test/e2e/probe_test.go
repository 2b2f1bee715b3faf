//go:build system

package e2e

import (
	"strings"
	"testing"
	"time"

	"starling.dev/starling/internal/syncs"
)

// probed returns a pod with one container and the given probes, which are lines of YAML.
func probed(name, args string, probes ...string) string {
	return podSpec{name: name, args: args, probes: "\n        " + strings.Join(probes, "\n        ")}.String()
}

// Each type of probe reaches the container, and distinguishes good answers from bad ones.
func TestReadinessWaitsForItsProbe(t *testing.T) {
	c := share(t)
	for _, tt := range []struct{ name, probe, bad, says string }{
		{"http", `readiness: {http: ":8080/ready", period: 500ms, failures: 2}`, `readiness: {http: ":8080/nosuch", period: 500ms, failures: 2}`,
			`ready: the readiness probe of container app \(GET :8080/nosuch\) fails: the answer is 404 Not Found`},
		{"tcp", `readiness: {tcp: 8080, period: 500ms, failures: 2}`, `readiness: {tcp: 8081, period: 500ms, failures: 2}`,
			`ready: the readiness probe of container app \(TCP :8081\) fails: .*connection refused`},
		{"exec", `readiness: {exec: [/bin/hello, --get, "http://[::1]:8080/ready"], timeout: 5s, period: 500ms, failures: 2}`,
			`readiness: {exec: [/bin/hello, --get, "http://[::1]:8080/nosuch"], timeout: 5s, period: 500ms, failures: 2}`,
			`ready: the readiness probe of container app .* fails: it exited with code 1: .*404 Not Found`},
		{"grpc", "", `readiness: {grpc: 8080, period: 500ms, failures: 2, timeout: 500ms}`, `ready: the readiness probe of container app \(gRPC :8080\) fails: `},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			name := "probe-" + tt.name
			c.remove(t, name)
			c.apply(t, 1, "alice", probed(name, serve, tt.bad))
			for n := 1; n <= machines; n++ {
				c.awaitWhy(t, n, name, tt.says)
			}
			bad := c.current(t, 1, name)
			if bad.status("machine") == "" || bad.number("containers.app.pid") == 0 {
				t.Errorf("a pod that is not ready should run; it is %v", bad)
			}
			if tt.probe == "" {
				return
			}
			c.apply(t, 1, "alice", probed(name, serve, tt.probe))
			good := c.awaitReady(t, 2, name)
			if bad.number("containers.app.pid") != good.number("containers.app.pid") {
				t.Error("a change of its probe restarted the container")
			}
		})
	}
}

// A failed liveness probe restarts the container in place.
func TestLivenessRestartsTheContainer(t *testing.T) {
	c := share(t)
	c.remove(t, "alive")
	c.apply(t, 1, "alice", probed("alive", serve, `liveness: {http: ":8080/", period: 300ms, failures: 2}`))
	before := c.awaitReady(t, 1, "alive")
	c.apply(t, 1, "alice", probed("alive", serve, `liveness: {http: ":8080/nosuch", period: 300ms, failures: 2}`))
	for n := 1; n <= machines; n++ {
		c.awaitWhy(t, n, "alive", `container on m\d: the liveness probe of container app \(GET :8080/nosuch\) fails: `+
			`the answer is 404 Not Found; .*it will be retried`)
	}
	c.apply(t, 1, "alice", probed("alive", serve, `liveness: {http: ":8080/", period: 300ms, failures: 2}`))
	after := c.awaitReady(t, 3, "alive")
	if before.number("containers.app.pid") == after.number("containers.app.pid") {
		t.Error("the container was not restarted")
	}
	if after.number("containers.app.restarts") == 0 {
		t.Error("the restart was not counted")
	}
	if before.status("address") != after.status("address") || before.status("machine") != after.status("machine") {
		t.Error("the pod was moved; it should be restarted in place")
	}
}

// A slow container gets no other probes before its startup probe succeeds.
func TestStartupHoldsTheOthersBack(t *testing.T) {
	c := share(t)
	c.remove(t, "slow")
	c.apply(t, 1, "alice", probed("slow", serve,
		`startup: {http: ":8080/ready", period: 200ms, failures: 100}`, `liveness: {http: ":8080/", period: 200ms, failures: 1}`))
	c.awaitReady(t, 1, "slow")
	c.remove(t, "stuck")
	c.apply(t, 1, "alice", probed("stuck", serve, `startup: {tcp: 9, period: 200ms, failures: 3}`))
	c.awaitWhy(t, 2, "stuck", `container on m\d: the startup probe of container app \(TCP :9\) fails: `)
}

// Only changes of readiness are written to the log, not the results of probes.
func TestProbesWriteNothingAtRest(t *testing.T) {
	c := share(t)
	c.remove(t, "quiet")
	c.apply(t, 1, "alice", probed("quiet", serve, `readiness: {http: ":8080/ready", period: 100ms}`))
	c.awaitReady(t, 1, "quiet")
	events := func() string { return c.must(t, 1, "events", "quiet") }
	before := events()
	syncs.After(t.Context(), time.Second)
	if after := events(); after != before {
		t.Errorf("events before:\n%s\nand a second later:\n%s", before, after)
	}
	says(t, before, "ready")
}
