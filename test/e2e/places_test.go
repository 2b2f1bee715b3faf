//go:build system

package e2e

import (
	"fmt"
	"net/netip"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/sim/lab"
)

// The machines of the lab in TestTwoHomesAndRentedMachines. The two homes have the same private address.
const (
	rented, inCloud  = 1, 2
	oneHome, another = 3, 4
)

// atHome is the guide's first application, with a secret and a site.
const atHome = `kind: Secret
name: word
spec: {generate: {greeting: 12}}
---
kind: Deployment
name: greeter
spec:
  replicas: 2
  require: {home: "yes"}
  stop: {grace: 1s}
  containers:
    app:
      image: ` + helloImage + `
      env: {GREETING: hello, WORD: "${secret/word:greeting}"}
      ports: {http: 8080}
      probes: {readiness: {http: ":8080/ready"}}
---
kind: Site
name: greeter
spec: {to: "greeter:http"}
`

func TestTwoHomesAndRentedMachines(t *testing.T) {
	c := inPlaces(t, "rented,cloud,home,home", 40*time.Millisecond)
	for _, n := range []int{oneHome, another} {
		c.must(t, n, "machine", "label", lab.Name(n), "home=yes")
	}
	c.apply(t, oneHome, "alice", atHome)
	c.awaitReady(t, rented, "deployment/greeter")
	pods := c.greeters(t)

	t.Run("commands work from each machine", func(t *testing.T) { c.commandsReach(t, pods) })
	t.Run("pods are reached", func(t *testing.T) { c.awaitTraffic(t, pods, rented, inCloud) })
	t.Run("why names the ways", func(t *testing.T) {
		c.awaitSaid(t, oneHome, "m3 reaches m4 only through m", "why", "machine/m3")
		c.awaitSaid(t, rented, "m1 can't dial m3 and m4, so it asks to be called back", "doctor")
		until(t, "doctor finds no problem", func() bool { return c.ask(t, rented, "", "doctor").code == 0 })
	})
	t.Run("a volume moves from home to home", c.volumeChangesHomes)
	t.Run("nothing is written at rest", c.rests)

	t.Run("a router forgets its mappings", func(t *testing.T) {
		check(t, c.lab.Forget(oneHome))
		c.awaitTraffic(t, pods, rented)
	})
	t.Run("a home gets another address", func(t *testing.T) {
		_, err := c.lab.Renumber(another)
		check(t, err)
		c.awaitTraffic(t, pods, rented)
	})
	t.Run("the carrier dies", func(t *testing.T) {
		carrier := c.carrierOf(t, pods[0].status("machine"))
		if plan := c.ask(t, oneHome, "", "plan", "--lose", lab.Name(carrier)); strings.Contains(plan.out, "the link") || plan.out == "" {
			t.Errorf("the other rented machine can carry the link: %v", plan)
		}
		says(t, c.ask(t, oneHome, "", "plan", "--lose", "m1,m2").out, "the link between m3 and m4", "no other machine can carry it")
		check(t, c.lab.Kill(t.Context(), carrier))
		c.awaitTraffic(t, pods, rented+inCloud-carrier)
		c.awaitSaid(t, oneHome, "m3 reaches m4 only through "+lab.Name(rented+inCloud-carrier), "why", "machine/m3")
	})

	for i, now := range c.greeters(t) {
		was := pods[i]
		if now.status("machine") != was.status("machine") || now.number("containers.app.pid") != was.number("containers.app.pid") {
			t.Errorf("%s was started again: %v", was.name(), now)
		}
	}
}

// greeters returns the two pods of the deployment, which are in different homes.
func (c *cluster) greeters(t *testing.T) (pods []seen) {
	t.Helper()
	for _, key := range regexp.MustCompile(`pod/greeter-\S*`).FindAllString(c.must(t, oneHome, "get", "pods", "-o", "name"), -1) {
		pods = append(pods, c.awaitReady(t, oneHome, key))
	}
	if len(pods) != 2 || pods[0].status("machine") == pods[1].status("machine") {
		t.Fatalf("the deployment has the pods %v", pods)
	}
	return pods
}

func (c *cluster) commandsReach(t *testing.T, pods []seen) {
	for n := 1; n <= c.lab.Nodes(); n++ {
		for _, pod := range pods {
			c.awaitReady(t, n, "pod/"+pod.name())
			says(t, c.must(t, n, "logs", "pod/"+pod.name()), "hello")
			says(t, c.must(t, n, "exec", "pod/"+pod.name(), "--", "/bin/hello", "--get", "http://[::1]:8080/"), "hello from "+pod.name())
		}
	}
}

// awaitTraffic waits until the pods reach each other, and the site on each of some machines serves both.
func (c *cluster) awaitTraffic(t *testing.T, pods []seen, fronts ...int) {
	t.Helper()
	for i, pod := range pods {
		other := pods[1-i]
		until(t, pod.name()+" reaches "+other.name(), func() bool {
			got, _ := get(clientWithin(pod.within, time.Second), "http://["+other.status("address")+"]:8080/")
			return strings.Contains(got, "hello from "+other.name())
		})
	}

	for _, front := range fronts {
		visitor := clientAt(func(f func() error) error { return c.lab.Within(oneHome, f) }, netip.AddrPortFrom(c.public(t, front), 80))
		for _, pod := range pods {
			until(t, fmt.Sprintf("the site on m%d serves %s", front, pod.name()), func() bool {
				got, _ := get(visitor, "http://greeter.example/")
				return strings.Contains(got, "hello from "+pod.name())
			})
		}
	}
}

// carrierOf returns the number of the machine that carries a home's tunnel to the other home.
func (c *cluster) carrierOf(t *testing.T, machine string) int {
	t.Helper()
	said := c.awaitSaid(t, oneHome, "is carried by m", "why", "machine/"+machine)
	_, rest, _ := strings.Cut(said.out, "is carried by m")
	return int(rest[0] - '0')
}

func (c *cluster) volumeChangesHomes(t *testing.T) {
	c.apply(t, another, "alice", strings.Replace(keeper("keeper", "type: directory"), "spec: {", `spec: {require: {home: "yes"}, `, 1))
	before := c.awaitReady(t, rented, "keeper")
	note := fmt.Sprintf("/proc/%d/root/data/note", before.number("containers.app.pid"))
	check(t, os.WriteFile(note, []byte("from the first home"), 0o644))

	to := lab.Name(oneHome + another - before.machine(t))
	c.moveTo(t, "keeper-data", to)
	after := c.await(t, rented, "keeper", "on "+to, func(s seen) bool { return s.ready() && s.status("machine") == to })
	if got := after.sees("root/data/note"); got != "from the first home" {
		t.Errorf("the volume has %q", got)
	}
	if alive(before.number("containers.app.pid")) {
		t.Error("the pod runs twice")
	}
}

// rests waits until all machines have had the same state for some seconds. Two executors of one object would never let that happen.
func (c *cluster) rests(t *testing.T) {
	hashes := func() map[string]bool {
		all := map[string]bool{}
		for n := 1; n <= c.lab.Nodes(); n++ {
			all[c.must(t, n, "debug", "state-hash")] = true
		}
		return all
	}

	until(t, "the state stays the same", func() bool {
		before := hashes()
		return len(before) == 1 && syncs.After(t.Context(), 5*time.Second) && fmt.Sprint(hashes()) == fmt.Sprint(before)
	})
}

// toPeers matches the packets to the ports of peers.
const toPeers = "meta l4proto { tcp, udp } th dport { 7946, 7947 }"

// dropping makes a machine drop the packets that it sends and that match a rule, until the test ends.
func (c *cluster) dropping(t *testing.T, n int, match string) {
	t.Helper()
	c.nft(t, n, "table inet dropping { chain out { type filter hook output priority 0; "+match+" drop; }; }")
	t.Cleanup(func() { c.nft(t, n, "delete table inet dropping") })
}

func TestFirewallsLeaveOnlyWaysThroughOneMachine(t *testing.T) {
	c := need(t)
	c.remove(t, "far")
	c.apply(t, 1, "alice", podSpec{name: "far", args: serve, grace: "30s", require: "node.hostname: m3"}.String())
	before := c.awaitReady(t, 1, "far")
	t.Cleanup(func() { // runs last
		for n := 1; n <= machines; n++ {
			until(t, "the direct ways are back", func() bool {
				return !regexp.MustCompile("called back|only through|don't arrive").MatchString(c.ask(t, n, "", "doctor").out)
			})
		}
		c.whole(t)
	})

	c.dropping(t, 1, toPeers)
	c.awaitSaid(t, 1, "hello", "logs", "far")
	c.awaitSaid(t, 1, "so it asks to be called back", "doctor")

	c.dropping(t, 2, fmt.Sprintf("ip daddr %s %s", c.lab.Address(3), toPeers))
	c.dropping(t, 3, fmt.Sprintf("ip daddr %s %s", c.lab.Address(2), toPeers))
	c.awaitSaid(t, 3, "m2 reaches m3 only through m1", "why", "machine/m2")
	c.awaitSaid(t, 2, "hello", "logs", "far")
	if now := c.awaitReady(t, 2, "far"); now.number("containers.app.pid") != before.number("containers.app.pid") {
		t.Errorf("the pod was started again: %v", now)
	}
}

func TestClusterCallsNewcomerThatCanDialNobody(t *testing.T) {
	c := need(t)
	g := c.guest(t)
	c.nft(t, guestNumber, "table inet closed { chain out { type filter hook output priority 0; "+toPeers+" reject; }; }")
	t.Cleanup(func() { c.nft(t, guestNumber, "delete table inet closed") })

	refuses(t, c.ask(t, 2, "", "invite", "--call", "root@m4"), "not the address of a machine")
	refuses(t, g.join(t, c.invite(t, 2), "--wait=1s"), "did not call", "peer invite --call")
	if a := g.join(t, c.invite(t, 2, "--call", c.lab.Address(guestNumber).String()), "--wait=1m"); a.code != 0 {
		t.Fatal(a)
	}
	g.start(t, "up")

	c.remove(t, "far")
	c.apply(t, 1, "alice", podSpec{name: "far", args: serve, require: "node.hostname: m3"}.String())
	c.awaitReady(t, 1, "far")
	until(t, "the newcomer reads the logs of another machine", func() bool { return strings.Contains(g.ask(t, "logs", "far").out, "hello") })
	c.awaitSaid(t, 1, "so it asks to be called back", "why", "--details", "machine/"+g.name)
}
