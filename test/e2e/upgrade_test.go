//go:build system

package e2e

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"aead.dev/minisign"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/feature/upgrade/release"
	"starling.dev/starling/feature/upgrade/releasetest"
	"starling.dev/starling/kinds/level"
	"starling.dev/starling/test/compat"
)

// shop is a deployment behind a site.
const shop = `kind: Deployment
name: web
spec:
  replicas: 5
  containers:
    app:
      image: localhost/hello:1
      args: [--listen, "[::]:8080"]
      ports: {http: 8080}
      probes: {readiness: {http: ":8080/ready", period: 1s, timeout: 5s}}
---
kind: Site
name: shop
spec: {hosts: [shop.example.com], to: "web:http"}
`

func writeFile(t *testing.T, path string, content []byte) string {
	t.Helper()
	if err := cmp.Or(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, content, 0o700)); err != nil {
		t.Fatal(err)
	}
	return path
}

func readFile(t testing.TB, path string) []byte {
	t.Helper()
	content, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return content
}

// releaseOf returns the archive of a program.
func releaseOf(t *testing.T, key minisign.PrivateKey, version string, program []byte) string {
	id := release.ID{Version: version, Arch: runtime.GOARCH}
	return writeFile(t, filepath.Join(t.TempDir(), id.File()), releasetest.Archive(t, program, release.Sign(key, id, program)))
}

// broken returns a release that runs a script in place of the peer.
func broken(t *testing.T, key minisign.PrivateKey, script string) string {
	return releaseOf(t, key, "bad", []byte("#!/bin/sh\ncase $1 in version | explain) exec echo bad; esac\n"+script))
}

// processes returns the process of each pod.
func (c *cluster) processes(t *testing.T) map[string]int64 {
	t.Helper()
	got, err := c.lab.Client(1).Get(t.Context(), &apiv1.GetRequest{Kind: "Pod"})
	if err != nil {
		t.Fatal(err)
	}
	pids := map[string]int64{}
	for _, o := range got.GetObjects() {
		if pid := (seen{&apiv1.ObjectState{Object: o}}).number("containers.app.pid"); alive(pid) {
			pids[o.GetKey().GetName()] = pid
		}
	}
	return pids
}

// previousProgram returns the program of the latest release, or the one that STARLING_PREVIOUS names.
func previousProgram(t *testing.T) string {
	if program := os.Getenv("STARLING_PREVIOUS"); program != "" {
		return program
	}
	program := filepath.Join(t.TempDir(), "peer")
	check(t, buildOnce("peer-previous", program, func(file string) error { return compat.Build(t.Context(), "../..", compat.Latest, file) }))
	return program
}

// Five machines of the latest release are upgraded while requests go to a site and a service. No request fails, and
// no container restarts and no data moves, also when a version is broken. The release's program gives all commands, until the cluster gets
// its first user, who begins another upgrade.
func TestUpgradeUnderLoad(t *testing.T) {
	takeCores(t)
	previous := previousProgram(t)
	c, dir := newLab(t, previous, 5)
	c.peer = previous
	next := filepath.Join(t.TempDir(), "peer")
	if err := compile(t.Context(), next, "next"); err != nil {
		t.Fatal(err)
	}
	public, key := releasetest.Keys(t)
	good := releaseOf(t, key, "next", readFile(t, next))
	c.boot(t)
	refuses(t, c.ask(t, 3, "", "upgrade", good), "unknown key", "release.pub")
	for n := 1; n <= 5; n++ {
		writeFile(t, filepath.Join(dir, fmt.Sprint(n), "data/release.pub"), []byte(public.String()))
	}
	c.must(t, 1, "machine", "label", "m4", "at=m4")
	c.apply(t, 1, "alice", join(shop, podSpec{name: "client", args: serve, require: "at: m4", grace: "30s", more: "  onLoss: failover\n"}.String()))
	c.applySample(t)
	c.applyProjectsWithData(t)
	targets := map[string]target{
		"service": {c.awaitReady(t, 1, "client").client(), "http://[" + c.awaitReady(t, 1, "deployment/web").status("address") + "]:8080/"},
		"site":    {clientAt(func(f func() error) error { return c.lab.Within(5, f) }, netip.AddrPortFrom(c.lab.Address(1), 80)), "http://shop.example.com/"},
	}
	before, placesBefore := c.processes(t), c.placesOfData(t)
	for name, to := range targets {
		until(t, "the "+name+" answers", func() bool {
			_, err := get(to.client, to.url)
			return err == nil
		})
		to.client.Timeout = patience // a busy computer can stand still for seconds
		defer startTraffic(name, to.client, to.url).end(t)
	}
	upgrade := func(args ...string) answer {
		return c.ask(t, 3, "", append(append([]string{"upgrade"}, args...), "--check=2s")...)
	}

	refuses(t, upgrade(broken(t, key, "exit 3")), "m1 failed to run bad", "exit status 3", "the upgrade has stopped")
	refuses(t, upgrade(broken(t, key, "exec sleep 600"), "--timeout=5s"), "m1 failed to run bad", "does not answer")
	says(t, c.awaitSaid(t, 2, "does not answer", "upgrade", "status").out, "m1", "failed", "m2", "waiting for m1", "m5", "waiting for m1")
	says(t, c.must(t, 2, "upgrade", "pause"), "m2", "paused", "m5", "paused")

	says(t, upgrade(good, "--only=m2,m4").String(), "exit code 0", "m1", "paused", "m2", "next", "done", "m3", "paused", "m4", "next", "done")
	c.scaleInAMixedCluster(t)
	c.deployInAMixedCluster(t)
	if a := upgrade("finish"); a.code != 0 || strings.Count(a.out, "next") != 5 || strings.Count(a.out, "done") != 5 {
		t.Fatal(a)
	}
	if err := cmp.Or(c.lab.Stop(1), c.lab.Start(t.Context(), 1)); err != nil {
		t.Fatal(err)
	}
	if string(readFile(t, fmt.Sprintf("/proc/%d/exe", c.lab.PID(1)))) != string(readFile(t, next)) {
		t.Error("m1 runs another program after a restart")
	}
	c.awaitSample(t)
	c.addFirstUser(t).upgrades(t, releaseOf(t, key, "dev", readFile(t, built.peer)))
	c.deployProjectsWithDataAgain(t)
	if after := c.processes(t); len(before) != 14 || !maps.Equal(before, after) {
		t.Errorf("the containers were %v, and are %v", before, after)
	}
	for volume, was := range placesBefore {
		if is := c.placesOfData(t)[volume]; is != was {
			t.Errorf("the data of %s was in %s, and is in %s", volume, was, is)
		}
	}
	c.convertData(t)
}

// In a cluster that is two releases behind, today's program neither passes its probation nor runs on a new machine. Both name the step.
func TestAPeerBelowTheFloorStopsUpgradesAndJoins(t *testing.T) {
	const step = "first upgrade all machines to " + level.FloorRelease
	older := filepath.Join(t.TempDir(), "peer")
	check(t, compat.Build(t.Context(), "../..", withoutForks, older))
	c, dir := newLab(t, older, machines)
	c.peer = older
	c.boot(t)
	c.peer = built.peer

	public, key := releasetest.Keys(t)
	writeFile(t, filepath.Join(dir, "2/data/release.pub"), []byte(public.String()))
	today := releaseOf(t, key, "dev", readFile(t, built.peer))
	refuses(t, c.ask(t, 2, "", "upgrade", today, "--only=m2", "--check=1s"), "m2 failed to run dev", "runs "+withoutForks, step)

	g := c.guest(t)
	if a := g.join(t, c.invite(t, 1)); a.code != 0 {
		t.Fatal(a)
	}
	for range 2 { // also after a restart
		refusesWith(t, 6, g.run(t, g.with("up")...), "runs "+withoutForks, step)
	}
}

// addFirstUser turns users on, and waits until all machines have that. It returns the user's laptop.
func (c *cluster) addFirstUser(t *testing.T) *laptop {
	t.Helper()
	c.peer = built.peer
	alice := c.laptop(t, "ed25519")
	key := alice.publicKey()
	until(t, "all machines are up, and accept users", func() bool { return c.ask(t, 2, "", "user", "add", "alice", "--key", key).code == 0 })
	for n := 1; n <= c.lab.Nodes(); n++ {
		until(t, "the machine knows the user", func() bool { return strings.Contains(c.ask(t, n, "", "user", "ls").out, "alice") })
	}
	return alice
}

// upgrades logs an admin in at m1, and upgrades that machine and another one to the version dev. The login and the trail outlast that.
func (l *laptop) upgrades(t *testing.T, release string) {
	t.Helper()
	l.c.plugInLaptops(t)
	l.works(t, "", "login "+l.c.lab.Address(1).String(), "logged in as alice")
	l.works(t, "", "upgrade "+release+" --only=m1,m2 --check=1s")
	hasLines(t, l.works(t, "", "upgrade status").out, "m1 dev .*done.*", "m2 dev .*done.*", "m3 next .*")
	l.works(t, "", "history --audit", "user add", "user:alice", "machine/m1")
	says(t, l.c.must(t, 2, "user", "ls"), "alice")
}

// The keeper of logs answers a pod's queries while the peer is down.
func TestNamesOutliveThePeer(t *testing.T) {
	c := need(t)
	c.remove(t, "pod/client")
	c.whole(t)
	c.apply(t, 1, "alice", podSpec{name: "client", args: serve, grace: "1m"}.String())
	client := c.awaitReady(t, 1, "client")
	own := c.nameserver(t, client)
	if err := c.lab.Stop(client.machine(t)); err != nil {
		t.Fatal(err)
	}
	says(t, client.resolve(t, own, "client.default.pod.cluster. AAAA"), client.status("address"))
}

// A machine is upgraded although all others are silent, also at the second try.
func TestUpgradeOfTheLastMachine(t *testing.T) {
	c, dir := newLab(t, built.peer, 2)
	next := filepath.Join(t.TempDir(), "peer")
	public, key := releasetest.Keys(t)
	c.boot(t)
	writeFile(t, filepath.Join(dir, "1/data/release.pub"), []byte(public.String()))
	if err := cmp.Or(c.lab.Kill(t.Context(), 2), compile(t.Context(), next, "next")); err != nil {
		t.Fatal(err)
	}
	until(t, "m2 is silent", func() bool { return strings.Contains(c.must(t, 1, "machine", "ls"), "silent") })
	c.apply(t, 1, "alice", podSpec{name: "web", args: serve}.String())
	c.awaitReady(t, 1, "web")
	refuses(t, c.ask(t, 1, "", "upgrade", broken(t, key, "exit 3")), "m1 failed to run bad")
	says(t, c.must(t, 1, "upgrade", releaseOf(t, key, "next", readFile(t, next))), "m1", "next", "done")
}
