//go:build system

package e2e

import (
	"fmt"
	"net/http"
	"net/netip"
	"strings"
	"testing"
	"time"
)

// With pods in two places, the requests to a site and to a service stay in their place. When its pod stops, none fails.
func TestRequestsStayInTheirPlace(t *testing.T) {
	c := inPlaces(t, "rented,home:2", 80*time.Millisecond)
	on := func(name, machine string) string { return web(name) + "  require: {node.hostname: " + machine + "}\n" }
	site := "kind: Site\nname: shop\nspec:\n  hosts: [shop.example.com]\n  to: web:http\n"
	c.apply(t, 1, "alice", join(on("rented", "m1"), on("home", "m3"), service("web", "  address: true\n"), site))
	for _, name := range []string{"rented", "home"} {
		c.awaitReady(t, 1, name)
	}
	address := c.awaitService(t, 1, "web")

	// m2 has no pod, so its near pod is on another machine.
	type caller struct {
		client    *http.Client
		url, near string
	}
	callers := map[string]caller{}
	for _, at := range []struct {
		n          int
		near, away string
	}{{1, "rented", "m3"}, {2, "home", "m1"}} {
		within := func(f func() error) error { return c.lab.Within(at.n, f) }
		door := netip.AddrPortFrom(c.lab.Address(at.n), 80)
		callers[fmt.Sprintf("site at m%d", at.n)] = caller{clientAt(within, door), "http://shop.example.com/", at.near}
		callers[fmt.Sprintf("service at m%d", at.n)] = caller{clientWithin(within, 5*time.Second), "http://[" + address + "]/", at.near}
		c.awaitSaid(t, at.n, "machine/"+at.away+" is far", "status", fmt.Sprint("machine/m", at.n), "--net")
	}

	for name, from := range callers {
		until(t, "the "+name+" reaches its near pod", func() bool {
			answer, _ := get(from.client, from.url)
			return answer == "hello from "+from.near
		})
		const requests = 200
		stayed := 0
		for range requests {
			answer, err := get(from.client, from.url)
			check(t, err)
			if answer == "hello from "+from.near {
				stayed++
			}
		}
		t.Logf("%s: %d of %d requests stayed in their place", name, stayed, requests)
		if stayed*100 < requests*95 {
			t.Errorf("%s: fewer than 95 %% of the requests stayed in their place", name)
		}
	}

	c.suggestsZones(t)

	var loads []*load
	for _, name := range []string{"site at m2", "service at m2"} {
		l := startLoadBy(callers[name].client, callers[name].url)
		until(t, "the "+name+" is under load", func() bool { return l.answers("home") > 0 })
		loads = append(loads, l)
	}
	c.must(t, 1, "delete", "pod/home")
	c.awaitGone(t, 2, "home")
	for _, l := range loads {
		until(t, "the far pod answers", func() bool { return l.answers("rented") >= 20 })
		l.end(t)
	}
}

// suggestsZones checks that doctor finds the two places, and that its commands satisfy it.
func (c *cluster) suggestsZones(t *testing.T) {
	t.Helper()
	commands := []string{"machine label m1 zone=near-m1", "machine label m2 zone=near-m2", "machine label m3 zone=near-m2"}
	said := c.awaitSaid(t, 1, "(m1; m2, m3)", "doctor")
	says(t, said.out, commands...)

	for _, command := range commands {
		c.must(t, 1, strings.Fields(command)...)
	}
	if said := c.ask(t, 1, "", "doctor"); strings.Contains(said.out, "machine label") {
		t.Errorf("with the labels, doctor still says: %s", said.out)
	}
}
