//go:build system

package e2e

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"starling.dev/starling/sim/lab"
)

// delegated returns the prefix that the cloud delegates to a machine.
func delegated(machine string) string {
	return fmt.Sprintf("2001:db8:c10d:%s::/80", strings.TrimPrefix(machine, "m"))
}

// cloudLab starts a lab of two machines in network mode cloud, and a metadata service that returns the
// machines' prefixes. attach starts the loop that allocates the pods' addresses.
func cloudLab(t *testing.T) (c *cluster, attach func()) {
	t.Helper()
	c = inMode(t, "cloud")
	metadata := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprintln(w, delegated(strings.TrimPrefix(r.URL.Path, "/")))
	}))
	t.Cleanup(metadata.Close)
	program := c.buildLoop(t, "cloud")
	return c, func() {
		for n := 1; n <= 2; n++ {
			state := filepath.Join(t.TempDir(), lab.Name(n)+".json")
			p := exec.Command(program, "--socket", c.lab.Socket(n), "--metadata", metadata.URL+"/%s", "--state", state)
			if err := p.Start(); err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { _ = p.Process.Signal(os.Interrupt); _ = p.Wait() })
		}
	}
}

// In network mode cloud, a pod waits until the cloud's loop has allocated its address from the machine's
// prefix. Other machines reach the pod there. A pod that moves gets an address from its new machine's prefix.
func TestCloud(t *testing.T) {
	c, attach := cloudLab(t)
	for n := 1; n <= 2; n++ {
		c.must(t, 1, "machine", "label", lab.Name(n), "at="+lab.Name(n))
	}
	c.apply(t, 1, "alice", join(answering("one", "m1"), answering("two", "m2")))
	c.awaitWhy(t, 2, "one", `address: the network of this cluster is cloud, and no loop called cloud has given the pod an address; run one`)
	attach()
	one, two := c.awaitReady(t, 1, "one"), c.awaitReady(t, 1, "two")
	for pod, machine := range map[*seen]string{&one: "m1", &two: "m2"} {
		a := netip.MustParseAddr(pod.status("address"))
		if p := netip.MustParsePrefix(delegated(machine)); !p.Contains(a) || pod.status("loops.cloud.address") != a.String() {
			t.Errorf("a pod of %s has address %s (the loop says %s), want one of %s", machine, a, pod.status("loops.cloud.address"), p)
		}
	}
	for _, pair := range [][2]seen{{one, two}, {two, one}} {
		until(t, pair[0].name()+" reaches "+pair[1].name(), func() bool { return pair[0].reaches(t, pair[1]) })
	}
	c.awaitFetch(t, "one", "http://two.default.pod.cluster:8080/", "hello from two")

	c.apply(t, 2, "alice", answering("one", "m2"))
	moved := c.await(t, 1, "one", "on m2", func(s seen) bool { return s.ready() && s.status("machine") == "m2" })
	if a := netip.MustParseAddr(moved.status("address")); !netip.MustParsePrefix(delegated("m2")).Contains(a) {
		t.Errorf("the pod that moved has address %s", a)
	}
	until(t, "two reaches the pod that moved", func() bool { return two.reaches(t, moved) })
}
