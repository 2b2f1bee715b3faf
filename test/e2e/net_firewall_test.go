//go:build system

package e2e

import (
	"context"
	"net"
	"os"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"starling.dev/starling/internal/syncs"
)

// If a firewall on the machine drops the pods' traffic, `peer doctor` and `peer why` name the rule and a
// command against it. The command works.
func TestHostFirewallIsNamed(t *testing.T) {
	c := need(t)
	c.remove(t, "behind", "outside")
	c.must(t, 1, "machine", "label", "m2", "wall=yes")
	c.must(t, 1, "machine", "label", "m3", "wall=no")
	t.Cleanup(func() {
		c.must(t, 1, "machine", "label", "m2", "wall-")
		c.must(t, 1, "machine", "label", "m3", "wall-")
	})
	c.apply(t, 1, "alice", set(podSpec{name: "behind", args: serve, require: "wall: yes"}, podSpec{name: "outside", args: serve, require: "wall: no"}))
	behind, outside := c.awaitReady(t, 1, "behind"), c.awaitReady(t, 1, "outside")
	c.awaitFetch(t, "behind", outside.url(t), "hello from outside")

	c.sh(t, 2, "nft 'table inet hostwall { chain forward { type filter hook forward priority 0; policy drop; }; }'")
	t.Cleanup(func() { c.sh(t, 2, "nft delete table inet hostwall") })
	// A longer attempt would be a finding of its own for a minute, and the dial of an HTTP client outlives its request.
	connect := func() error {
		conn, err := net.DialTimeout("tcp", net.JoinHostPort(outside.status("address"), "8080"), 2*time.Second)
		if err == nil {
			conn.Close()
		}
		return err
	}
	if err := behind.within(connect); !os.IsTimeout(err) {
		t.Fatalf("the firewall drops nothing: %v", err)
	}
	a := c.ask(t, 2, "", "doctor")
	remedy := regexp.MustCompile(`policy drop of chain forward in table inet hostwall (?s:.*)run: (nft 'insert .*)\n`).
		FindStringSubmatch(a.out)
	if a.code != 1 || remedy == nil {
		t.Fatalf("the doctor says %v", a)
	}
	says := `firewall on m2: policy drop of chain forward in table inet hostwall ` +
		`drops traffic that this machine forwards for its pods\nto do: On m2, run: nft 'insert `
	for n := 1; n <= machines; n++ {
		c.awaitText(t, n, "pod/behind", whyOnly(`^warning: `+says))
		c.awaitText(t, n, "machine/m2", whyOnly(`^critical: `+says))
	}
	c.sh(t, 2, remedy[1])
	c.awaitFetch(t, "behind", outside.url(t), "hello from outside")
	if got := fetchFrom(c, 1, behind.url(t)); got != "hello from behind\n" {
		t.Errorf("after %q, into the pod: %q", remedy[1], got)
	}
	if said, _ := c.awaitAnswerOf(t, 1, "pod/behind", whyOnly("^converged: ")); regexp.MustCompile("hostwall").MatchString(said) {
		t.Errorf("it is still said: %s", said)
	}
	// For a table that iptables created, the remedy uses iptables.
	c.sh(t, 2, "nft 'table ip filter { chain FORWARD { type filter hook forward priority 0; policy drop; }; }'")
	t.Cleanup(func() { c.sh(t, 2, "nft delete table ip filter") })
	c.awaitText(t, 1, "pod/behind", whyOnly(`policy drop of chain FORWARD in table ip filter (?s:.*) iptables -I FORWARD -i slp\+ -j ACCEPT`))

	// Once the machine reports the pod's unanswered connections, the firewall still comes first, and has the only remedy.
	c.sh(t, 2, "nft flush chain inet hostwall forward")
	ctx, cancel := context.WithCancel(t.Context())
	var dialing sync.WaitGroup
	defer dialing.Wait()
	defer cancel()
	for range 3 { // together, they soon repeat enough packets
		dialing.Go(func() {
			for syncs.After(ctx, tick) {
				_ = behind.within(connect) // it times out
			}
		})
	}
	said := c.awaitText(t, 2, "pod/behind", whyOnly(says+`.* get no answer`))
	if !strings.HasPrefix(said, "warning: firewall on m2") || strings.Contains(said, "get no answer\nto do") {
		t.Errorf("the effect comes first, or has a remedy of its own: %s", said)
	}
}

// A program that accepts no IPv6 from outside its pod looks ready, but can't be reached. `peer why` says so, and does not warn
// while nothing calls the port.
func TestUnheardProgramIsNamed(t *testing.T) {
	c := need(t)
	c.remove(t, "pod/unheard")
	image := helloImage + "\n      ports: {http: 8080}"
	c.apply(t, 1, "alice", podSpec{name: "unheard", image: image, args: `[--listen, "127.0.0.1:8080"]`}.String())
	c.awaitReady(t, 1, "unheard")
	c.awaitText(t, 2, "pod/unheard", whyOnly(`^converged: .*also: pod/unheard: port http \(8080\) listens on 127\.0\.0\.1 only`))
}
