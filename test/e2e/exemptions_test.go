//go:build system

package e2e

import (
	"fmt"
	"maps"
	"net/netip"
	"path/filepath"
	"strings"
	"testing"

	"starling.dev/starling/feature/upgrade/releasetest"
	"starling.dev/starling/test/compat"
)

// neighbours are Compose projects by their names, each with its file.
type neighbours map[string]string

// add writes a project with one service.
func (n neighbours) add(t *testing.T, name, service string) {
	dir := t.TempDir()
	writeFile(t, filepath.Join(dir, ".env"), []byte("MOOD=calm\n"))
	writeFile(t, filepath.Join(dir, "app.conf"), []byte("workers = 2\n"))
	n[name] = writeFile(t, filepath.Join(dir, "compose.yaml"), fmt.Appendf(nil, "name: %s\nservices: {app: %s}", name, service))
}

func (n neighbours) deploy(t *testing.T, c *cluster) {
	t.Helper()
	for _, file := range n {
		c.must(t, 1, "apply", "-f", file, "--wait")
	}
}

func placedOn(machine string) string {
	return "deploy: {placement: {constraints: [node.hostname == " + machine + "]}}"
}

func greeterOn(machine string) string {
	const service = `{image: %q, restart: always, expose: [8080], environment: {MOOD: "${MOOD}"}, volumes: ["./app.conf:/app.conf:ro"], %s}`
	return fmt.Sprintf(service, helloImage, placedOn(machine))
}

// What relied on the open defaults of the latest release goes on working after the upgrade and the next deploy, until its exemption ends.
func TestAnUpgradeCutsNothingOff(t *testing.T) {
	takeCores(t)
	previous := previousProgram(t)
	c, dir := newLab(t, previous, machines)
	c.peer = previous
	c.boot(t)
	public, key := releasetest.Keys(t)
	for n := 1; n <= machines; n++ {
		writeFile(t, filepath.Join(dir, fmt.Sprint(n), "data/release.pub"), []byte(public.String()))
	}

	projects := neighbours{}
	projects.add(t, "blog", greeterOn("m1"))
	projects.add(t, "store", greeterOn("m2"))
	projects.add(t, "mail", mirrorService(helloImage, `ports: ["18090:80"], `+placedOn("m2")))
	projects.add(t, "beat", fmt.Sprintf("{image: %q}", helloImage))
	projects.deploy(t, c)
	c.must(t, 1, "fork", "store", "scratch")
	c.sh(t, 3, "nft 'table inet wall { chain input { type filter hook input priority 0; th dport 18090 drop; }; }'")
	s := stranger{c.lan(t)}
	check(t, s.Up(t.Context()))

	blog := "blog/" + c.podOf(t, "blog", "app")
	allConnect := func() {
		t.Helper()
		c.awaitFetch(t, blog, "http://app.store:8080/", "hello")
		for _, network := range []string{"tcp", "udp"} {
			s.awaitSeen(t, network, c.lab.Address(3), 18090, netip.MustParsePrefix("fd00::/8"))
		}
	}
	allConnect()
	before := c.processes(t)
	client := c.awaitReady(t, 1, "pod/"+blog).client()
	client.Timeout = patience // a busy computer can stand still for seconds
	calls := startTraffic("the blog's calls of the store", client, c.awaitReady(t, 1, "pod/store/"+c.podOf(t, "store", "app")).url(t))

	c.must(t, 1, "upgrade", releaseOf(t, key, "dev", readFile(t, built.peer)), "--check=1s")
	c.peer = built.peer
	for n := 1; n <= machines; n++ {
		c.awaitSaid(t, n, "exemption/store/open-project", "get", "exemptions", "-A", "-o", "name")
		c.awaitGone(t, n, "exemption/upgrade")
	}
	allConnect()
	projects.deploy(t, c)
	allConnect()
	calls.continues(t, 20)
	calls.end(t)
	if after := c.processes(t); len(before) != len(projects)+1 || !maps.Equal(before, after) {
		t.Errorf("the containers were %v, and are %v", before, after)
	}

	says(t, c.must(t, 2, "why", "deployment/store/app"), "peer delete exemption/store/metadata exemption/store/open-project")
	says(t, c.must(t, 2, "why", "deployment/mail/app"), "exemption/mail/both-protocols", "exemption/mail/past-firewall")
	says(t, c.must(t, 2, "why", "deployment/beat/app"), "exemption/beat/repeated-workers")
	c.must(t, 2, "delete", "exemption/store/open-project")
	c.must(t, 2, "delete", "exemption/mail/past-firewall")
	projects.deploy(t, c)
	c.awaitFetch(t, blog, "http://app.store:8080/", "connection refused")
	s.awaitSeen(t, "tcp", c.lab.Address(3), 18090, netip.Prefix{})

	back := c.ask(t, 1, "", "upgrade", releaseOf(t, key, compat.Latest, readFile(t, previous)))
	refuses(t, back, "m1 failed to run "+compat.Latest, "less safe defaults")
	if versions := c.must(t, 1, "machine", "ls", "-o", "wide"); strings.Contains(versions, compat.Latest) {
		t.Errorf("a machine has gone back:\n%s", versions)
	}
}
