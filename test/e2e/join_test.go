//go:build system

package e2e

import (
	"fmt"
	"net"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"starling.dev/starling/peer/identity"
)

// rows returns the number of machines in a list.
func rows(list string) int { return strings.Count(strings.TrimSpace(list), "\n") }

func TestTokensThatAreRefused(t *testing.T) {
	c := need(t)
	g := c.guest(t)
	token := c.invite(t, 1)

	refuses(t, g.join(t, "nonsense"), "token", "peer invite")
	refuses(t, g.join(t, mistyped(token)), "token", "peer invite")
	refuses(t, g.join(t, token[:len(token)/2]), "token", "peer invite")
	refuses(t, g.join(t, c.invite(t, 1, "--ttl", "1ms")), "expired", "peer invite")
	refuses(t, g.join(t, token, "--name=m1"), "m1", "--replace")
	refuses(t, g.join(t, token, "--name=No Name"), "No Name")

	// A token of another cluster is refused.
	g.start(t, "up", "--cluster=other")
	_, foreign, _ := strings.Cut(strings.TrimSpace(g.ask(t, "invite").out), "--token ")
	g.stop(t, syscall.SIGTERM)
	refuses(t, g.join(t, token), "belongs to cluster", "peer leave --purge")
	if a := g.run(t, g.with("leave", "--purge")...); a.code != 0 {
		t.Fatal(a)
	}
	refuses(t, g.run(t, g.with("join", "--no-run", fmt.Sprintf("%s:7947", c.lab.Address(1)), "--token", foreign)...), "cluster")

	if got := c.must(t, 1, "machine", "ls"); rows(got) != machines {
		t.Errorf("somebody joined:\n%s", got)
	}
	// The valid token still works, but only once.
	if a := g.join(t, token); a.code != 0 {
		t.Fatal(a)
	}
	g.forget(t)
	refuses(t, g.join(t, token, "--name=m5"), "used", "peer invite")
	c.must(t, 2, "machine", "remove", g.name)
	c.awaitMachines(t, machines)
}

// mistyped changes one character in the middle of a token.
func mistyped(token string) string {
	at, wrong := len(token)/2, "q"
	if token[at] == 'q' {
		wrong = "p"
	}
	return token[:at] + wrong + token[at+1:]
}

// awaitMachines waits until every machine lists this number of machines.
func (c *cluster) awaitMachines(t *testing.T, count int) {
	t.Helper()
	for n := 1; n <= machines; n++ {
		until(t, fmt.Sprintf("m%d lists %d machines", n, count), func() bool {
			return rows(c.must(t, n, "machine", "ls")) == count
		})
	}
}

func TestMachineJoinsRunsPodsAndIsRemoved(t *testing.T) {
	c := need(t)
	g := c.newcomer(t, 3, "new=yes")
	c.remove(t, "settler", "native")
	c.apply(t, 1, "alice", set(
		podSpec{name: "settler", args: serve, probes: readyOnceListening, require: "new: yes"},
		podSpec{name: "native", args: serve, probes: readyOnceListening, memory: "32Mi"},
	))
	settler := c.awaitReady(t, 2, "settler")
	native := c.awaitReady(t, 2, "native")
	if settler.status("machine") != g.name {
		t.Errorf("the pod that requires the new machine is on %s", settler.status("machine"))
	}
	says(t, c.must(t, 1, "exec", "settler", "--", "/bin/hello", "--get", native.url(t)), "hello from native")
	says(t, c.must(t, 3, "exec", "native", "--", "/bin/hello", "--get", settler.url(t)), "hello from settler")

	// After its removal, the machine's pods are gone, and it can't return as it is.
	refuses(t, c.ask(t, 2, "", "--author", "bob", "machine", "remove", g.name, "--reason", strings.Repeat("x", 600)), "the limit is 512")
	c.must(t, 2, "--author", "alice", "machine", "remove", g.name, "--reason", "its disk died")
	history := c.must(t, 2, "history", "machine/"+g.name)
	says(t, history, "user:alice", "removed from the cluster: its disk died")
	if strings.Contains(history, "user:bob") {
		t.Errorf("the history has the removal that failed:\n%s", history)
	}
	c.awaitMachines(t, machines)
	refuses(t, c.ask(t, 1, "", "delete", "machine/m1"), "machine/m1 is a member of the cluster", "peer machine drain m1", "peer machine remove m1")
	refuses(t, c.ask(t, 1, "", "switch", "machine/m1", "deleted"), "machine/m1 is a member of the cluster")
	says(t, c.awaitText(t, 1, "machine/"+g.name, whyOnly(`was removed from the cluster \(its disk died\), and only its object is left`)), "peer delete machine/"+g.name)
	if all := c.must(t, 1, "status", "machines"); strings.Contains(all, g.name) {
		t.Errorf("the removed machine is listed:\n%s", all)
	}
	until(t, "the metrics count only members", func() bool {
		counts := regexp.MustCompile(`starling_objects\{kind="Machine".* [1-9]`).FindAllString(c.must(t, 1, "metrics"), -1)
		return len(counts) == 1 && strings.HasSuffix(counts[0], " 3")
	})
	says(t, c.awaitText(t, 1, "settler", blockedBy(`schedule: no machine has the label new=yes`)), "blocked")
	g.awaitRemoval(t)
	refusesWith(t, 6, g.run(t, g.with("up")...), "was removed from the cluster", "its disk died", "peer leave --purge")
}

// A machine that was removed while it was down learns this when it is back. It ends its pods and doesn't start again.
func TestMachineRemovedWhileDownIsTold(t *testing.T) {
	c := need(t)
	g := c.newcomer(t, 1, "new=yes")
	c.remove(t, "settler", "service/web")
	c.apply(t, 1, "alice", join(service("web", ""), podSpec{name: "settler", args: serve, require: "new: yes", more: "  labels: {app: web}\n"}.String()))
	pid := c.awaitReady(t, 2, "settler").number("containers.app.pid")
	g.stop(t, syscall.SIGKILL)
	c.must(t, 2, "machine", "remove", g.name, "--reason", "sold")
	c.awaitMachines(t, machines)
	if !alive(pid) {
		t.Fatal("the pod ended before its machine heard of the removal")
	}

	g.begin(t, "up")
	g.awaitRemoval(t)
	if alive(pid) {
		t.Error("the pod continues")
	}
	refusesWith(t, 6, g.run(t, g.with("up")...), "was removed from the cluster", "sold", "peer leave --purge")
}

func TestReinstalledMachineTakesItsPlaceAgain(t *testing.T) {
	c := need(t)
	g := c.guest(t)
	if a := g.join(t, c.invite(t, 1)); a.code != 0 {
		t.Fatal(a)
	}
	g.start(t, "up")
	c.awaitMachines(t, machines+1)
	c.awaitPhase(t, 2, g.name, "ready") // m2 lists it from the log, maybe before gossip has reported it

	token, otherDisk := c.invite(t, 2), "--data="+t.TempDir()
	refuses(t, g.join(t, token, otherDisk), g.name, "--replace")
	refuses(t, g.join(t, token, otherDisk, "--replace", g.name), g.name, "is alive", "only a silent machine can be replaced")

	g.stop(t, syscall.SIGKILL)
	g.forget(t)
	c.awaitPhase(t, 2, g.name, "silent")
	if a := g.join(t, token, "--replace", g.name); a.code != 0 {
		t.Fatal(a)
	}
	g.start(t, "up")
	c.awaitMachines(t, machines+1)
	if a := g.ask(t, "image", "load", "-f", c.archive(helloImage)); a.code != 0 {
		t.Fatal(a)
	}
	c.must(t, 1, "machine", "label", g.name, "again=yes")
	c.remove(t, "resettled")
	c.apply(t, 1, "alice", podSpec{name: "resettled", args: serve, require: "again: yes"}.String())
	if s := c.awaitReady(t, 3, "resettled"); s.status("machine") != g.name {
		t.Errorf("it runs on %s", s.status("machine"))
	}

	// When it leaves in good order, its pods move first, if they can.
	c.apply(t, 1, "alice", podSpec{name: "resettled", args: serve}.String())
	c.awaitRev(t, 3, "resettled", "2")
	if a := g.run(t, g.with("leave")...); a.code != 0 {
		t.Fatal(a)
	}
	c.awaitMachines(t, machines)
	if s := c.awaitReady(t, 1, "resettled"); s.status("machine") == g.name {
		t.Errorf("it still runs on %s, which has left", g.name)
	}

	// A new machine with the same name starts ready, although the old one was drained before it left.
	g.stop(t, syscall.SIGTERM)
	g.forget(t)
	if a := g.join(t, c.invite(t, 1)); a.code != 0 {
		t.Fatal(a)
	}
	g.start(t, "up")
}

// Virtual machines often share the same address on their NAT network. The first invitation still leads to the
// right machine.
func TestInvitationOfMachineBehindNAT(t *testing.T) {
	c := need(t)
	g := c.guest(t)
	for _, n := range []int{1, guestNumber} { // m1 acts as the newcomer
		c.shell(t, n, "ip link add nat0 type veth peer name nat1; ip link set nat0 up; ip link set nat1 up; ip address add 10.0.2.15/24 dev nat0")
		t.Cleanup(func() { c.shell(t, n, "ip link del nat0") })
	}
	c.shell(t, guestNumber, "ip route add default via 10.0.2.2")
	g.start(t, "up", "--cluster=other")
	line := strings.Fields(g.ask(t, "invite").out)

	var a answer
	cmd := exec.CommandContext(t.Context(), c.peer, append(line[1:], "--no-run", "--name=second", "--data="+t.TempDir(), "--machine-id=second")...)
	if err := c.lab.Within(1, func() error { a = finish(t, cmd); return nil }); err != nil {
		t.Fatal(err)
	}
	if a.code != 0 {
		t.Errorf("%q: %v", line, a)
	}
}

// `peer install` returns when the peer has told systemd that it is ready.
func TestPeerIsReadyWhenItSaysSo(t *testing.T) {
	c := need(t)
	g := c.guest(t)
	socket := filepath.Join(t.TempDir(), "notify")
	systemd, err := net.ListenUnixgram("unixgram", &net.UnixAddr{Name: socket, Net: "unixgram"})
	if err != nil {
		t.Fatal(err)
	}
	defer systemd.Close()
	t.Setenv("NOTIFY_SOCKET", socket)
	g.begin(t, "up", "--cluster=other")
	if err := systemd.SetReadDeadline(time.Now().Add(patience)); err != nil {
		t.Fatal(err)
	}
	said := make([]byte, 100)
	n, err := systemd.Read(said)
	if err != nil || string(said[:n]) != "READY=1" {
		t.Fatalf("systemd was told %q, %v", said[:n], err)
	}
	if a := g.ask(t, "invite"); a.code != 0 {
		t.Error(a)
	}
}

// shell runs a script in the network namespace of machine n.
func (c *cluster) shell(t *testing.T, n int, script string) {
	t.Helper()
	var out []byte
	err := c.lab.Within(n, func() (err error) {
		out, err = exec.Command("sh", "-ec", script).CombinedOutput()
		return err
	})
	if err != nil {
		t.Fatalf("%s: %v: %s", script, err, out)
	}
}

// Every machine has the same address on the device of its NAT64, so that address leads to none of them.
func TestAnInvitationLacksTheAddressOfTheNAT64(t *testing.T) {
	token, err := identity.ParseToken(need(t).invite(t, 1))
	check(t, err)
	if addresses := strings.Join(token.Addresses, " "); strings.Contains(addresses, "10.62.") {
		t.Errorf("the token leads to %s", addresses)
	}
}
