//go:build system

package e2e

import (
	"fmt"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

const homeProject = `
name: home
networks: {front: {}, back: {}}
x-hello: &hello {image: "` + helloImage + `", deploy: {placement: {constraints: [node.hostname == m2]}}}
services:
  hub:
    <<: *hello
    command: [--listen, "0.0.0.0:8123"]
    environment: {GREETING: hub}
    network_mode: host
    labels:
      traefik.http.routers.hub.rule: Host("wiki.example.com")
      traefik.http.routers.hub.middlewares: login
      traefik.http.services.hub.loadbalancer.server.port: 8123
      traefik.http.middlewares.login.forwardauth.address: http://door:8080/ready
  login: {<<: *hello, container_name: door, networks: [front]}
  local: {<<: *hello, command: [--listen, "0.0.0.0:8080"], networks: [back], ports: ["127.0.0.1:8124:8080", "127.0.0.1:8125:81"]}
`

func TestComposeServicesMeetTheMachinesNetwork(t *testing.T) {
	c, file := need(t), filepath.Join(t.TempDir(), "compose.yaml")
	var other net.Listener
	check(t, c.lab.Within(2, func() (err error) {
		other, err = net.Listen("tcp4", ":8125")
		return err
	}))
	defer other.Close()

	check(t, os.WriteFile(file, []byte(homeProject), 0o644))
	says(t, c.ask(t, 2, "", "apply", "-f", file).String(), "127.0.0.1:8125 is in use on m2")
	for n := 1; n <= machines; n++ {
		client := clientAt(func(f func() error) error { return c.lab.Within(n, f) }, netip.MustParseAddrPort("127.0.0.1:80"))
		until(t, fmt.Sprint("the site answers on m", n), func() bool { return strings.HasPrefix(askWiki(client, "", "/", nil), "200 hub") })
	}

	c.awaitReady(t, 1, "deployment/home/local")
	local := "home/" + regexp.MustCompile(`local-\w+-0`).FindString(c.must(t, 1, "get", "pods", "-n", "home"))
	c.awaitFetch(t, local, "http://hub:8123/", "hub from")
	says(t, c.fetch(t, local, "http://hub:8125/"), "refused") // the name leads to no other program of the machine

	until(t, "the port answers at 127.0.0.1", func() bool { return strings.Contains(fetchFrom(c, 2, "http://127.0.0.1:8124"), "from local") })
	address, _, _ := net.SplitHostPort(c.peerAddress(2))
	for _, host := range []string{address, "127.0.0.1"} {
		if got, err := c.getOnce(t.Context(), 1, "http://"+net.JoinHostPort(host, "8124")); err == nil {
			t.Errorf("m1 gets %q from %s", got, host)
		}
	}
	c.awaitSaid(t, 1, "taken by another program", "why", "pod/"+local)
}

func TestAPodWakesThoseThatItDependsOn(t *testing.T) {
	c := need(t)
	c.apply(t, 1, "alice", sleeper("db", "", ""))
	c.awaitReady(t, 1, "db")
	c.awaitAsleep(t, "db")
	expectStarts := func(want int) {
		t.Helper()
		if got := c.starts(t, "db", "hello: listening"); got != want {
			t.Fatalf("db has started %d times, want %d", got, want)
		}
	}

	c.apply(t, 1, "alice", strings.Replace(sleeper("app", "", "dependsOn: [pod/db],"), "m2", "m3", 1))
	url := urlOf(c.awaitReady(t, 1, "app"))
	expectStarts(2)

	c.awaitAsleep(t, "app")
	c.awaitAsleep(t, "db")
	_, err := c.getOnce(t.Context(), 1, url)
	check(t, err)
	expectStarts(3)
}
