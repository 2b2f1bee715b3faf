//go:build system

package e2e

import (
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
)

func (s seen) alias() string { return s.status("loops.address.alias") }

// tellClients answers each connection to a port at 0.0.0.0 in a pod with the client's address, as a web server.
func (s seen) tellClients(t *testing.T, port string) {
	var l net.Listener
	check(t, s.within(func() (err error) { l, err = net.Listen("tcp4", ":"+port); return err }))
	t.Cleanup(func() { l.Close() })

	go func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			_, _ = conn.Read(make([]byte, 4096)) // the request
			fmt.Fprintf(conn, "HTTP/1.0 200 OK\r\n\r\nfrom %s.", conn.RemoteAddr().(*net.TCPAddr).IP)
			conn.Close()
		}
	}()
}

// refusedBy reports whether a connection or a datagram from the pod is refused at once.
func (s seen) refusedBy(network, to string) bool {
	conn, err := s.dial(network, to, func(int) error { return nil })
	if err == nil {
		defer conn.Close()
		fmt.Fprint(conn, "x")
		_, err = io.ReadAll(conn)
	}
	return errors.Is(err, unix.ECONNREFUSED) || errors.Is(err, unix.EHOSTUNREACH)
}

const aliasSpecs = `
{kind: Deployment, name: four, spec: {require: {four: "yes"}, network: {alias: true}, labels: {app: four}, stop: {grace: 1s},
  containers: {app: {image: "localhost/hello:1", ports: {old: 7000}}}}}
---
{kind: Pod, name: caller, spec: {require: {caller: "yes"}, network: {alias: true}, labels: {app: caller}, hostname: me,
  containers: {app: {image: "localhost/hello:1"}}}}
---
{kind: Pod, name: six, spec: {require: {caller: "yes"}, containers: {app: {image: "localhost/hello:1"}}}}
---
{kind: Site, name: four, spec: {hosts: [four.test], to: "four:old"}}
`

// A server that listens on 0.0.0.0 is reached by every kind of client, on another machine.
func TestAliases(t *testing.T) {
	c := need(t)
	c.label(t, "m1", "four")
	c.label(t, "m2", "caller")
	c.remove(t, "deployment/four", "pod/caller", "pod/six", "site/four", "allow/four")
	c.whole(t)
	c.apply(t, 1, "alice", aliasSpecs)
	caller, deployment := c.awaitReady(t, 1, "caller"), c.awaitReady(t, 1, "deployment/four")
	server := c.awaitReady(t, 1, deployment.status("slots.0.pod"))
	c.awaitReady(t, 1, "six")
	server.tellClients(t, "7000")

	reachable := func() {
		c.awaitFetch(t, "caller", "http://four-0.four:7000/", "from "+caller.alias()+".")
		c.awaitFetch(t, "caller", "http://four:7000/", "from "+caller.alias()+".")
		c.awaitFetch(t, server.name(), "http://four:7000/", "from 172.16.") // through its machine
	}
	reachable()
	c.awaitFetch(t, "six", "http://four:7000/", "from 192.0.0.6.")
	if got := caller.resolve(t, c.nameserver(t, caller), "four.default.svc.cluster. A"); got != deployment.alias() {
		t.Errorf("the deployment's name leads to %q, not to its alias %s", got, deployment.alias())
	}
	says(t, caller.sees("root/etc/hosts"), caller.alias()+" me\n")
	for _, to := range []string{server.alias() + ":7001", deployment.alias() + ":7001"} {
		if !caller.refusedBy("tcp", to) || !caller.refusedBy("udp", to) {
			t.Errorf("%s does not refuse", to)
		}
	}

	site := clientAt(caller.within, netip.AddrPortFrom(c.nameserverOf(t, 3), 80))
	until(t, "the site's machine is seen under its alias", func() bool {
		got, _ := get(site, "http://four.test/")
		return strings.Contains(got, "from 172.16.")
	})

	c.laboratory(t, "kill", "2")
	c.laboratory(t, "start", "2")
	reachable()
	caller = c.awaitReady(t, 2, "caller")

	allow := "{kind: Allow, name: four, spec: {from: {labels: {app: %s}}, to: {labels: {app: four}}}}"
	c.apply(t, 1, "alice", fmt.Sprintf(allow, "nobody"))
	until(t, "the Allow holds", func() bool {
		return caller.refusedBy("tcp", server.alias()+":7000") && caller.refusedBy("tcp", deployment.alias()+":7000")
	})
	c.apply(t, 1, "alice", fmt.Sprintf(allow, "caller"))
	reachable()
}
