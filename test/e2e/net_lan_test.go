//go:build system

package e2e

import (
	"fmt"
	"net/http"
	"net/netip"
	"strings"
	"testing"
	"time"

	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/netstack/linux/lan"
	"starling.dev/starling/sim/lab"
)

// inMode starts a lab of two machines in a network mode.
func inMode(t *testing.T, mode string) *cluster {
	t.Helper()
	c, _ := newLab(t, built.peer, 2)
	check(t, c.command(t.Context(), "lab", "up", "--name", labName, "--nodes", "2", "--cpu", "2", "--memory", "1Gi", "--network", mode))
	c.reopen(t)
	for n := 1; n <= 2; n++ {
		c.must(t, n, "image", "load", "-f", c.archive(helloImage))
	}
	return c
}

// answering returns a pod that is ready when it answers. It runs on the machine with the label.
func answering(name, at string) string {
	return probed(name, serve, `readiness: {http: ":8080/ready", period: 200ms}`) + "  require: {at: " + at + "}\n"
}

// strangerNumber is the number of the computer on the LAN without a peer.
const strangerNumber = 3

// In network mode lan, every computer on the LAN reaches the pods directly and at once. Pods keep their addresses
// when they move. Machines that join learn the mode from the cluster.
func TestLan(t *testing.T) {
	c := inMode(t, "lan")
	stranger, err := lan.New(lan.Config{Name: labName, Nodes: strangerNumber})
	check(t, err)
	check(t, stranger.Up(t.Context()))
	node := stranger.Node(1)
	c.apply(t, 1, "alice", join(answering("one", "m1"), answering("two", "m2")))
	for n := 1; n <= 2; n++ {
		c.must(t, 1, "machine", "label", lab.Name(n), "at="+lab.Name(n))
	}
	one, two := c.awaitReady(t, 1, "one"), c.awaitReady(t, 1, "two")
	for _, pod := range []seen{one, two} {
		if a := netip.MustParseAddr(pod.status("address")); !node.IPv6.Masked().Contains(a) {
			t.Fatalf("address %s is not of the LAN %s", a, node.IPv6.Masked())
		}
	}
	outside := lanClient(stranger, strangerNumber, busy)
	for name, ask := range map[string]func() (string, error){
		"pod to pod on another machine": func() (string, error) { return get(one.client(), two.url(t)) },
		"and back":                      func() (string, error) { return get(two.client(), one.url(t)) },
		"a stranger to a pod":           func() (string, error) { return get(outside, one.url(t)) },
		"a stranger to another":         func() (string, error) { return get(outside, two.url(t)) },
	} {
		if answer, err := ask(); err != nil || !strings.HasPrefix(answer, "hello from ") {
			t.Errorf("%s: %q, %v", name, answer, err)
		}
	}
	c.awaitFetch(t, "one", "http://two.default.pod.cluster:8080/", "hello from two")
	if out := c.must(t, 1, "status", "machine/m2", "--net"); !strings.Contains(out, "proxy "+two.status("address")) {
		t.Errorf("the network of m2 shows no proxy for the pod:\n%s", out)
	}

	hasty := lanClient(stranger, strangerNumber, moveAsk)
	moved := c.moves(t, "one", func(url string) error { _, err := get(hasty, url); return err }, func() {
		c.apply(t, 2, "alice", answering("one", "m2"))
	})
	if moved.status("machine") != "m2" || moved.status("address") != one.status("address") {
		t.Errorf("the pod is on %s at %s", moved.status("machine"), moved.status("address"))
	}
}

// lanClient returns an HTTP client on a computer of a LAN. It opens a new connection for each request.
func lanClient(l *lan.LAN, n int, timeout time.Duration) *http.Client {
	return clientWithin(func(f func() error) error { return l.Within(n, f) }, timeout)
}

// moveAsk is the timeout of a request while a pod moves.
const moveAsk = 200 * time.Millisecond

// moves sends requests to a pod while move makes it run on another machine. Once the pod is ready there, it must
// answer within a few attempts; a stale neighbour entry would last much longer. It returns the moved pod.
func (c *cluster) moves(t *testing.T, name string, ask func(url string) error, move func()) seen {
	t.Helper()
	before := c.current(t, 1, name)
	url := before.url(t)
	until(t, name+" answers", func() bool { return ask(url) == nil })
	stop, gap := make(chan struct{}), make(chan time.Duration)
	go func() {
		last, worst := time.Now(), time.Duration(0)
		for {
			if err := ask(url); err == nil {
				worst, last = max(worst, time.Since(last)), time.Now()
			}
			select {
			case <-stop:
				gap <- worst
				return
			default:
			}
		}
	}()
	move()
	after := c.await(t, 1, name, "ready on another machine", func(s seen) bool {
		return s.ready() && s.status("machine") != before.status("machine")
	})
	for left := 10; ask(url) != nil; left-- {
		if left == 0 || !syncs.After(t.Context(), moveAsk) {
			t.Errorf("%s does not answer at its new place", name)
			break
		}
	}
	close(stop)
	t.Logf("the pod was unreachable for %s:\n%s", (<-gap).Round(time.Millisecond), c.must(t, 1, "events", "pod/"+name))
	return after
}

// In mode routed, a pod also keeps its address when it moves. The other machines get one more route.
func TestMoveWithAddress(t *testing.T) {
	c := need(t)
	c.remove(t, "pod/mover")
	c.apply(t, 1, "alice", podSpec{name: "mover", args: serve}.String())
	before := c.awaitReady(t, 1, "mover")
	home := before.machine(t)
	from := clientWithin(func(f func() error) error { return c.lab.Within(other(lab.Name(home)), f) }, moveAsk)
	t.Cleanup(func() { c.must(t, 1, "machine", "resume", lab.Name(home)) })
	after := c.moves(t, "mover", func(url string) error { _, err := get(from, url); return err }, func() {
		c.must(t, 1, "machine", "drain", lab.Name(home))
	})
	if after.status("address") != before.status("address") {
		t.Errorf("the address was %s and is %s", before.status("address"), after.status("address"))
	}
	if fmt.Sprint(after.machine(t)) == fmt.Sprint(home) {
		t.Error("the pod did not move")
	}
}
