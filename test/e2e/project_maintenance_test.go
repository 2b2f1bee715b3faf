//go:build system

package e2e

import (
	"fmt"
	"net/http"
	"net/netip"
	"testing"
)

func TestMaintenanceBelongsToTheProject(t *testing.T) {
	c := need(t)
	c.remove(t, "site/closed/front", "site/closed/later", "deployment/closed/web", "job/closed/nightly")
	const site = "{kind: Site, name: %s, namespace: closed, spec: {hosts: [%[1]s.closed.test], to: 'web:http'}}"
	c.apply(t, 1, "alice", fmt.Sprintf(`
{kind: Deployment, name: web, namespace: closed, spec: {containers: {app: {image: %q, ports: {http: 8080}}}}}
---
{kind: Job, name: nightly, namespace: closed, spec: {schedule: "0 3 1 1 *", containers: {app: {image: %[1]q}}}}
---
`, helloImage)+fmt.Sprintf(site, "front"))

	status := func(n int, name string) int {
		visitor := clientAt(func(f func() error) error { return c.lab.Within(n, f) }, netip.MustParseAddrPort("127.0.0.1:80"))
		answer, err := visitor.Get("http://" + name + ".closed.test/")
		if err != nil {
			return 0
		}
		answer.Body.Close()
		return answer.StatusCode
	}
	wantAtOnce := func(name string, want int) {
		t.Helper()
		for n := machines; n >= 1; n-- {
			if got := status(n, name); got != want {
				t.Errorf("m%d answers for the site %s with %d, want %d", n, name, got, want)
			}
		}
	}
	for n := 1; n <= machines; n++ {
		until(t, "the site serves", func() bool { return status(n, "front") == http.StatusOK })
	}

	c.must(t, 1, "maintenance", "closed", "on")
	wantAtOnce("front", http.StatusServiceUnavailable)
	says(t, c.must(t, 2, "get", "sites", "-n", "closed"), "in maintenance")
	says(t, c.must(t, 2, "why", "site/closed/front"), "peer maintenance project/closed off")

	c.apply(t, 1, "alice", fmt.Sprintf(site, "later"))
	for n := 1; n <= machines; n++ {
		until(t, "the later site exists", func() bool { return status(n, "later") != http.StatusNotFound })
	}
	wantAtOnce("later", http.StatusServiceUnavailable)

	c.must(t, 1, "maintenance", "closed", "on", "--retry-after", "1m")
	says(t, c.must(t, 1, "rollback", "project/closed"), "site/closed/later deleted")
	c.must(t, 1, "wait", "site/closed/later", "--for", "deleted")
	wantAtOnce("front", http.StatusServiceUnavailable)
	c.apply(t, 1, "alice", fmt.Sprintf(site, "later"))

	c.must(t, 1, "maintenance", "site/closed/later", "off")
	wantAtOnce("later", http.StatusOK)
	wantAtOnce("front", http.StatusServiceUnavailable)
	c.must(t, 3, "maintenance", "closed", "off")
	wantAtOnce("front", http.StatusOK)

	c.must(t, 1, "stop", "closed")
	c.await(t, 1, "job/closed/nightly", "paused", func(s seen) bool { return s.status("next") == "" })
	says(t, c.must(t, 1, "why", "job/closed/nightly"), "peer start job/closed/nightly")
	c.must(t, 1, "start", "closed")
	c.await(t, 1, "job/closed/nightly", "resumed", func(s seen) bool { return s.status("next") != "" })
}
