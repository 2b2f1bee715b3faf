//go:build system

package e2e

import (
	"fmt"
	"io"
	"net/http"
	"net/netip"
	"strings"
	"testing"
	"time"
)

// withBody gives each request a body, so that no site may repeat it.
type withBody struct{ http.RoundTripper }

func (w withBody) RoundTrip(r *http.Request) (*http.Response, error) {
	r = r.Clone(r.Context())
	r.Body, r.ContentLength = io.NopCloser(strings.NewReader("body")), 4
	return w.RoundTripper.RoundTrip(r)
}

// soloApp is an app with one pod, a volume and no probe, and its site. The hook fails unless the program serves until its signal.
func soloApp(greeting, page string) string {
	return fmt.Sprintf(`{kind: Deployment, name: solo, spec: {volumes: {data: {size: 16Mi}}, containers: {app: {
  image: %q, ports: {http: 8080}, env: {GREETING: %s}, mounts: {data: {path: /data}},
  preStop: {last: {command: [hello, --get, "http://localhost:8080/"]}}}}}}
---
{kind: Config, name: solo, spec: {files: {sorry.html: %q}}}
---
{kind: Site, name: solo, spec: {hosts: [solo.test], to: "solo:http", errorPage: {config: solo}, headers: {response: {X-Version: %[2]s}}}}
`, helloImage, greeting, page)
}

func TestVisitorsOfASinglePodWaitOrSeeItsPage(t *testing.T) {
	takeCores(t)
	c := need(t)
	c.remove(t, "site/solo", "deployment/solo", "config/solo", "volume/solo-0-data")
	deploy := func(greeting, page string) {
		c.apply(t, 1, "alice", soloApp(greeting, page))
		c.must(t, 1, "wait", "deployment/solo", "--for=converged")
	}
	visitorAt := func(n int) *http.Client {
		return clientAt(func(f func() error) error { return c.lab.Within(n, f) }, netip.MustParseAddrPort("127.0.0.1:80"))
	}
	// awaitAnswer returns the headers of the first answer with a text.
	awaitAnswer := func(n int, want string) (header http.Header) {
		until(t, fmt.Sprintf("m%d answers %q", n, want), func() bool {
			answer, err := visitorAt(n).Get("http://solo.test/")
			if err != nil {
				return false
			}
			defer answer.Body.Close()
			body, _ := io.ReadAll(answer.Body) // a part of it does not match
			header = answer.Header
			return strings.HasPrefix(fmt.Sprintf("%d %s", answer.StatusCode, body), want)
		})
		return header
	}

	deploy("one", "Sorry")
	var all []*traffic
	for n := 1; n <= machines; n++ {
		awaitAnswer(n, "200 one")
		f := startTraffic(fmt.Sprint("the site at m", n), &http.Client{Transport: withBody{visitorAt(n).Transport}}, "http://solo.test/")
		f.ticker.Reset(10 * time.Millisecond)
		all = append(all, f)
	}
	deploy("two", "Sorry")
	awaitAnswer(1, "200 two")
	pod := c.current(t, 1, "deployment/solo").status("slots.0.pod")
	says(t, c.must(t, 1, "logs", pod, "--previous"), "one from solo", "asked to stop")

	home := c.current(t, 1, pod).status("machine")
	c.must(t, 1, "machine", "drain", home)
	c.must(t, 1, "wait", "machine/"+home, "--for=drained")
	c.await(t, 1, pod, "elsewhere", func(s seen) bool { return s.ready() && s.status("machine") != home })
	c.must(t, 1, "machine", "resume", home)
	for _, f := range all {
		f.continues(t, 10)
		f.end(t)
	}

	c.must(t, 1, "maintenance", "solo", "on", "--admit", "192.0.2.7", "--retry-after", "2m")
	deploy("three", "Soon")
	c.must(t, 1, "rollback", "site/solo")
	if got := awaitAnswer(2, "503 Soon"); got.Get("Retry-After") != "120" || !strings.HasPrefix(got.Get("Content-Type"), "text/html") {
		t.Errorf("after an apply and a rollback, the page of the maintenance has the headers %v", got)
	}
	c.must(t, 1, "maintenance", "solo", "on", "--admit", "127.0.0.1")
	awaitAnswer(2, "200 three")
	says(t, c.must(t, 1, "apps"), "solo", "in maintenance")

	c.must(t, 1, "stop", "deployment/solo")
	awaitAnswer(2, "503 Soon")
	why := c.awaitSaid(t, 1, "deployment/solo is stopped", "why", "site/solo")
	says(t, why.out, "converged: site/solo is in maintenance", "peer maintenance site/solo off")
	c.must(t, 1, "maintenance", "solo", "off")
	c.awaitSaid(t, 1, "critical: deployment/solo is stopped", "why", "site/solo")
}
