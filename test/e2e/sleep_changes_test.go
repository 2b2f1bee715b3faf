//go:build system

package e2e

import (
	"fmt"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/netstack/linux"
)

func TestASleepingPodOutlastsItsPeerAndItsMachine(t *testing.T) {
	c := need(t)
	c.remove(t, "deep")
	c.whole(t)
	spec := sleeper("deep", `probes: {readiness: {http: ":8080/ready"}}`, "")
	c.apply(t, 1, "alice", spec)
	first := c.awaitReady(t, 1, "deep")
	url := urlOf(first)
	c.awaitAsleep(t, "deep")
	c.answersAtOnce(t, 1, url, "hello from deep")

	c.awaitAsleep(t, "deep")
	check(t, c.lab.KillPeer(2))
	check(t, c.lab.Start(t.Context(), 2))
	c.awaitAsleep(t, "deep")
	if n := c.starts(t, "deep", "hello: listening"); n != 2 {
		t.Errorf("the program has started %d times, want 2", n)
	}

	// The client connects while no peer runs.
	check(t, c.lab.KillPeer(2))
	var starting sync.WaitGroup
	starting.Go(func() { _ = c.lab.Start(t.Context(), 2) })
	c.answersAtOnce(t, 1, url, "hello from deep")
	starting.Wait()
	if got, want := c.awaitReady(t, 2, "deep").number("containers.app.pid"), first.number("containers.app.pid"); got != want {
		t.Errorf("the status has the process %d instead of %d, which an upgrade takes for a restart", got, want)
	}

	c.awaitAsleep(t, "deep")
	check(t, c.lab.Kill(t.Context(), 2))
	check(t, linux.RemoveNamespace(first.status("network.namespace"))) // as a real machine loses it
	check(t, c.lab.Start(t.Context(), 2))
	c.await(t, 1, "deep", "started again", func(s seen) bool {
		return s.ready() && s.status("containers.app.id") != first.status("containers.app.id")
	})
	c.awaitAsleep(t, "deep")
	c.answersAtOnce(t, 1, url, "hello from deep")
}

func TestEditsOfASleepingPod(t *testing.T) {
	c := share(t)
	c.remove(t, "edited")
	c.apply(t, 1, "alice", sleeper("edited", "", ""))
	url := urlOf(c.awaitReady(t, 1, "edited"))
	apply := func(rev, spec string) {
		c.awaitAsleep(t, "edited")
		c.apply(t, 1, "alice", spec)
		c.awaitRev(t, 1, "edited", rev)
	}

	apply("2", sleeper("edited", "env: {GREETING: hi}", ""))
	c.answersAtOnce(t, 1, url, "hi from edited")

	probed := sleeper("edited", "env: {GREETING: hi}, probes: {readiness: {tcp: 8080}}", "")
	apply("3", probed)

	// The old containers serve for as long as the new image is missing.
	c.awaitAsleep(t, "edited")
	c.apply(t, 1, "alice", strings.Replace(probed, helloImage, "localhost/missing:1", 1))
	c.awaitSaid(t, 1, "localhost/missing:1", "why", "pod/edited")
	c.answersAtOnce(t, 1, url, "hi from edited")
	c.apply(t, 1, "alice", probed)

	moved := strings.Replace(probed, "m2", "m3", 1)
	apply("6", moved)
	url = urlOf(c.await(t, 1, "edited", "ready on m3", func(s seen) bool { return s.ready() && s.status("machine") == "m3" }))

	firstPID := c.current(t, 1, "edited").number("containers.app.pid")
	apply("7", strings.Replace(moved, "sleep: 1s, ", "", 1))
	until(t, "the pod runs without a connection", func() bool { return c.hasProcesses(t, "edited") })
	c.await(t, 1, "edited", "ready with its real process, as the previous release would report it", func(s seen) bool {
		return s.ready() && s.number("containers.app.pid") != firstPID
	})
	c.answersAtOnce(t, 1, url, "hi from edited")
}

func TestASidecarWakesFirst(t *testing.T) {
	c := share(t)
	c.remove(t, "pair")
	sidecar := fmt.Sprintf(`}, proxy: {image: %[1]q, role: sidecar, args: [--listen, "[::1]:9090"], probes: {readiness: {tcp: 9090}}},
  setup: {image: %[1]q, role: init, args: [--listen, "", --exit-after, 0s]`, helloImage)
	c.apply(t, 1, "alice", sleeper("pair", sidecar, ""))
	url := urlOf(c.awaitReady(t, 1, "pair"))
	c.awaitAsleep(t, "pair")
	c.answersAtOnce(t, 1, url, "hello from pair")

	lastStart := func(container string) (at int64) {
		key := &apiv1.Key{Kind: "Pod", Namespace: c.namespace, Name: "pair"}
		lines, err := c.lab.Client(1).Logs(t.Context(), &apiv1.LogsRequest{Key: key, Container: container})
		check(t, err)
		defer lines.Close()
		for lines.Receive() {
			if !strings.Contains(string(lines.Msg().GetLine()), "asked to stop") {
				at = lines.Msg().GetTimeNs()
			}
		}
		return at
	}
	c.awaitAsleep(t, "pair")
	if setup, proxy, app := lastStart("setup"), lastStart("proxy"), lastStart("app"); setup == 0 || setup > proxy || proxy > app {
		t.Errorf("the last starts were at %d (init), %d (sidecar) and %d; want them in this order", setup, proxy, app)
	}
}

func TestNoContainerWakesWhileTheProbeOfASidecarFails(t *testing.T) {
	c := share(t)
	c.remove(t, "tunnelled", "exit")
	c.apply(t, 1, "alice", podSpec{name: "exit"}.String())
	exit := urlOf(c.awaitReady(t, 1, "exit"))
	sidecar := fmt.Sprintf(`}, tunnel: {image: %q, role: sidecar, args: [--listen, ""],
  probes: {readiness: {exec: [/bin/hello, --get, %q], period: 500ms, timeout: 10s, failures: 1}}`, helloImage, exit)
	c.apply(t, 1, "alice", sleeper("tunnelled", sidecar, ""))
	url := urlOf(c.awaitReady(t, 1, "tunnelled"))
	c.awaitAsleep(t, "tunnelled")
	c.apply(t, 1, "alice", podSpec{name: "exit", args: `[--listen, ""]`}.String())
	c.awaitRev(t, 1, "exit", "2")

	c.apply(t, 1, "alice", sleeper("tunnelled", "env: {GREETING: hi}"+sidecar, ""))
	c.awaitSaid(t, 1, "the readiness probe of container tunnel", "why", "pod/tunnelled")
	c.must(t, 1, "exec", "pod/tunnelled", "--container", "tunnel", "--", "/bin/hello", "--listen", "", "--exit-after", "0s")
	if n := strings.Count(c.must(t, 1, "logs", "pod/tunnelled", "--container", "app"), "hello: listening"); n != 1 {
		t.Errorf("the main container has started %d times, want 1", n)
	}

	c.apply(t, 1, "alice", podSpec{name: "exit"}.String())
	c.awaitRev(t, 1, "tunnelled", "2")
	c.answersAtOnce(t, 1, url, "hi from tunnelled")
}

func TestWhyOfAPodThatCannotWake(t *testing.T) {
	c := share(t)
	c.remove(t, "broken")
	dir := filepath.Join(t.TempDir(), "files")
	c.shell(t, 2, "mkdir "+dir)
	c.apply(t, 1, "alice", sleeper("broken", fmt.Sprintf("mounts: {files: {machine: %q, path: /files}}", dir), ""))
	url := urlOf(c.awaitReady(t, 1, "broken"))
	c.awaitAsleep(t, "broken")

	c.shell(t, 2, "rmdir "+dir)
	says(t, c.fetch(t, "broken", url), "can't wake")
	c.await(t, 1, "broken", "failing", func(s seen) bool { return !s.ready() })
	c.awaitSaid(t, 1, dir, "why", "pod/broken")

	c.shell(t, 2, "mkdir "+dir)
	c.awaitReady(t, 1, "broken")
	c.answersAtOnce(t, 1, url, "hello from broken")
}

func TestAConnectionWaitsForAPodThatIsFallingAsleep(t *testing.T) {
	c := share(t)
	c.remove(t, "stubborn")
	c.apply(t, 1, "alice", sleeper("stubborn", "", "stop: {signal: SIGHUP, grace: 3s},"))
	url := urlOf(c.awaitReady(t, 1, "stubborn"))
	c.awaitSaid(t, 1, "asked to reload", "logs", "pod/stubborn")

	c.answersAtOnce(t, 1, url, "hello from stubborn")
	if n := c.starts(t, "stubborn", "hello: listening"); n != 2 {
		t.Errorf("the answer came from start %d of the program, want 2", n)
	}
}

func TestAConnectionWaitsForTheProbeOfAWakingPod(t *testing.T) {
	c := share(t)
	c.remove(t, "slow", "needed")
	c.apply(t, 1, "alice", podSpec{name: "needed"}.String())
	probe := fmt.Sprintf("probes: {readiness: {exec: [/bin/hello, --get, %q], failures: 30}}", urlOf(c.awaitReady(t, 1, "needed")))
	c.apply(t, 1, "alice", sleeper("slow", probe, ""))
	url := urlOf(c.awaitReady(t, 1, "slow"))
	c.awaitAsleep(t, "slow")
	c.apply(t, 1, "alice", podSpec{name: "needed", args: `[--listen, ""]`}.String())
	c.awaitRev(t, 1, "needed", "2")

	answer := make(chan string, 1)
	go func() {
		got, err := c.getOnce(t.Context(), 1, url)
		answer <- fmt.Sprint(got, ", ", err)
	}()
	c.awaitSaid(t, 1, "connections still wait: the readiness probe of container app fails", "why", "pod/slow")
	if len(answer) > 0 {
		t.Fatalf("the request has ended with %q", <-answer)
	}

	c.apply(t, 1, "alice", podSpec{name: "needed"}.String())
	says(t, <-answer, "hello from slow")
}

func TestARolloutProbesThePodsThatItWakes(t *testing.T) {
	c := share(t)
	c.remove(t, "deployment/rolled")
	spec := func(more string) string {
		return fmt.Sprintf(`{kind: Deployment, name: rolled, spec: {sleep: 1s, containers: {app: {image: %q, ports: {http: 8080}, %s,
  probes: {readiness: {http: ":8080/ready", period: 200ms}}}}}}`, helloImage, more)
	}
	c.apply(t, 1, "alice", spec("env: {GREETING: one}"))
	url := urlOf(c.awaitReady(t, 1, "deployment/rolled"))
	c.awaitAsleep(t, c.onlyPod(t, "rolled"))

	c.apply(t, 1, "alice", spec("env: {GREETING: two}"))
	c.awaitRev(t, 1, "deployment/rolled", "2")
	pod := c.onlyPod(t, "rolled")
	c.awaitAsleep(t, pod)
	got, err := c.getOnce(t.Context(), 1, url)
	check(t, err)
	says(t, got, "two from")

	c.awaitAsleep(t, pod)
	c.apply(t, 1, "alice", spec("args: [--fail-ready]"))
	c.awaitSaid(t, 1, "503", "why", "deployment/rolled")
}
