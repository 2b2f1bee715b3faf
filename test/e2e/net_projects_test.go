//go:build system

package e2e

import (
	"fmt"
	"strings"
	"testing"
)

// closedServer is a server on m1. The verb stands for more of its spec.
const closedServer = `{kind: Deployment, name: till, namespace: store, spec: {require: {node.hostname: m1}, network: {alias: true}, %s
  stop: {grace: 1s},
  containers: {app: {image: "localhost/hello:1", ports: {http: 8080}, probes: {readiness: {tcp: 8080, period: 500ms}}}}}}
`

// A project admits its own pods from their first packet, and others only by its owner's line, or by an exemption.
func TestProjectsAreClosedToEachOther(t *testing.T) {
	c := need(t)
	c.remove(t, "site/store/desk", "deployment/store/till", "pod/store/early", "pod/store/stock",
		"pod/news/early", "pod/news/near", "pod/news/far")
	inProject := func(project, spec string) string { return "namespace: " + project + "\n" + spec }
	c.apply(t, 1, "alice", join(
		fmt.Sprintf(closedServer, ""), "{kind: Site, name: desk, namespace: store, spec: {internal: true, to: \"till:http\"}}\n",
		inProject("news", podOn("near", "m1", "")), inProject("news", podOn("far", "m2", "  network: {alias: true}\n"))))
	c.must(t, 1, "wait", "deployment/store/till", "pod/news/near", "pod/news/far")
	server := "pod/store/" + c.podOf(t, "store", "till")
	before := c.awaitReady(t, 1, server)

	const direct, bySite, greeting = "http://till.store:8080/", "http://desk.store/", "hello from till"
	newsGets := func(directly, throughSite string) {
		t.Helper()
		for _, client := range []string{"news/near", "news/far"} {
			c.awaitFetch(t, client, direct, directly)
			c.awaitFetch(t, client, bySite, throughSite)
		}
	}
	newsGets("connection refused", "403")
	c.awaitFetch(t, strings.TrimPrefix(server, "pod/"), bySite, greeting)

	for project, want := range map[string]int{"store": 0, "news": 1} {
		early := podSpec{name: "early", args: fmt.Sprintf("[--get, %q]", before.url(t)), restart: "never", require: "node.hostname: m3"}
		c.apply(t, 3, "alice", inProject(project, early.String()))
		ended := c.await(t, 1, "pod/"+project+"/early", "over", func(s seen) bool {
			return s.number("containers.app.pid") == 0 && s.status("containers.app.id") != ""
		})
		if code := int(ended.number("containers.app.exit")); code != want {
			t.Errorf("a pod of %s that asks at once ended with code %d, want %d", project, code, want)
		}
	}

	const line = "`admit: [news]` to the spec of deployment/store/till"
	ask := func() { c.fetch(t, "news/far", direct) }
	for _, end := range []string{"pod/news/far", server} {
		says(t, c.awaitInWhy(t, end, line, ask).out, "the project store does not admit")
	}

	const exemption = "exemption/store/open-project"
	c.apply(t, 1, "alice", "{kind: Exemption, name: open-project, namespace: store, spec: {covers: [namespace/store]}}")
	newsGets(greeting, greeting)
	said := c.awaitInWhy(t, exemption, "from pod/news/far to TCP port 8080 of deployment/store/till", ask)
	says(t, said.out, line, "peer delete "+exemption)

	other := "m1"
	if before.status("machine") == other {
		other = "m2"
	}
	c.apply(t, 1, "alice", inProject("store", podOn("stock", other, "")))
	stock := c.awaitReady(t, 1, "pod/store/stock").url(t)
	said = c.awaitInWhy(t, exemption, "of pod/store/stock", func() { c.fetch(t, "news/near", stock) })
	says(t, said.out, "of deployment/store/till")

	c.must(t, 1, "delete", exemption)
	newsGets("connection refused", "403")

	c.apply(t, 1, "alice", fmt.Sprintf(closedServer, "admit: [news],"))
	newsGets(greeting, greeting)
	if after := c.awaitReady(t, 1, server); after.number("containers.app.pid") != before.number("containers.app.pid") {
		t.Error("the line has restarted the server")
	}
}
