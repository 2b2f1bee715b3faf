//go:build system

package e2e

import (
	"fmt"
	"net"
	"net/netip"
	"regexp"
	"testing"
)

// hostPod returns a pod with a host port.
func hostPod(name string, port int, more string) string {
	image := fmt.Sprintf("%s\n      ports: {http: 8080}\n      hostPorts: {http: %d}", helloImage, port)
	return podSpec{name: name, image: image, args: serve, more: more}.String()
}

// Other machines reach a pod by its host port over IPv6 and IPv4, also after the rules were flushed. A machine
// gives the port to only one pod.
func TestHostPort(t *testing.T) {
	c := need(t)
	c.remove(t, "pod/front", "pod/second", "pod/third", "pod/fourth")
	c.apply(t, 1, "alice", hostPod("front", 18080, ""))
	pod := c.awaitReady(t, 1, "front")
	n := pod.machine(t)
	six := "http://" + netip.AddrPortFrom(c.lab.AddressIPv6(n), 18080).String()
	four := "http://" + netip.AddrPortFrom(c.lab.Address(n), 18080).String()
	answers := func() {
		t.Helper()
		for _, url := range []string{six, four} {
			for from := 1; from <= machines; from++ {
				until(t, fmt.Sprintf("m%d gets an answer from %s", from, url), func() bool { return fetchFrom(c, from, url) == "hello from front\n" })
			}
		}
	}
	answers()
	for _, url := range []string{"http://127.0.0.1:18080", "http://[::1]:18080"} {
		until(t, "the machine itself gets an answer from "+url, func() bool { return fetchFrom(c, n, url) == "hello from front\n" })
	}
	c.flush(t, n)
	answers()

	// Each of the other machines accepts one more pod with that port. Then no machine is left.
	c.apply(t, 1, "alice", join(hostPod("second", 18080, ""), hostPod("third", 18080, "")))
	for _, name := range []string{"second", "third"} {
		c.awaitReady(t, 2, name)
	}
	c.apply(t, 1, "alice", hostPod("fourth", 18080, ""))
	c.awaitWhy(t, 3, "fourth", `schedule: no machine fits: m1 host port 18080 is taken by pod/\w+; m2 host port 18080 is taken by pod/\w+; m3 .*`)
	c.must(t, 1, "delete", "pod/front")
	c.awaitReady(t, 1, "fourth")
}

// `peer why` doesn't advise to stop the peer for the sake of a pod.
func TestHostPortOfTheCluster(t *testing.T) {
	c := need(t)
	c.remove(t, "pod/front")
	c.apply(t, 1, "alice", hostPod("front", 7947, ""))
	c.awaitWhy(t, 2, "front", `schedule: .* m1 port 7947 is in use on the host by the cluster's peer.*Choose another host port\.`)
}

// If another program on the machine uses a port, no pod gets it. `peer why` names the program. The pod runs as
// soon as the port is free.
func TestHostPortInUse(t *testing.T) {
	c := need(t)
	c.remove(t, "pod/front")
	var listeners []net.Listener
	for n := 1; n <= machines; n++ {
		err := c.lab.Within(n, func() error {
			l, err := net.Listen("tcp", ":18081")
			listeners = append(listeners, l)
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	c.apply(t, 1, "alice", hostPod("front", 18081, ""))
	c.awaitWhy(t, 2, "front", `schedule: no machine fits: m1 port 18081 is in use on the host by e2e\.test \(pid \d+\); m2 port 18081 is in use .*; m3 port`)
	for _, l := range listeners {
		l.Close()
	}
	c.awaitReady(t, 1, "front")
}

// Every machine answers at a published port, although the program listens on 0.0.0.0 only.
func TestPublishedPort(t *testing.T) {
	c := need(t)
	c.remove(t, "pod/public")
	const spec = `{kind: Pod, name: public, spec: {network: {publish: true}, containers: {app: {
  image: "%s", args: [--listen, "0.0.0.0:8080"], ports: {http: 8080}, hostPorts: {http: 18082}}}}}`
	allAnswer := func(t *testing.T) {
		for from := 1; from <= machines; from++ {
			for n := 1; n <= machines; n++ {
				for _, a := range []netip.Addr{c.lab.AddressIPv6(n), c.lab.Address(n), netip.IPv6Loopback()} {
					url := "http://" + netip.AddrPortFrom(a, 18082).String()
					until(t, fmt.Sprintf("m%d gets an answer from %s", from, url), func() bool { return fetchFrom(c, from, url) == "hello from public\n" })
				}
			}
		}
	}

	c.apply(t, 1, "alice", fmt.Sprintf(spec, helloImage))
	c.awaitReady(t, 1, "public")
	allAnswer(t)

	t.Run("a misspelt image leaves the old container in service", func(t *testing.T) {
		c.apply(t, 1, "alice", fmt.Sprintf(spec, "localhost/helo:1"))
		for n := 1; n <= machines; n++ {
			c.awaitText(t, n, "pod/public", regexp.MustCompile("ImageNotFound"))
		}
		allAnswer(t)
	})
}
