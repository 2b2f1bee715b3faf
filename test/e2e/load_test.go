//go:build system

package e2e

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/protobuf/encoding/protojson"

	apiv1 "starling.dev/starling/api/v1"
)

// visitors send requests to the site shop at a rate, through each machine in turn.
type visitors struct {
	ticker        *time.Ticker
	stop          func()
	asked, failed atomic.Int64
}

// serveShop applies the deployment web, and the site shop that leads to it. It returns a client for each machine.
func (c *cluster) serveShop(t *testing.T, spec string) (clients []*http.Client) {
	t.Helper()
	l := c.lan(t)
	if err := l.Up(t.Context()); err != nil {
		t.Fatal(err)
	}
	c.remove(t, "site/shop", "deployment/web")
	c.apply(t, 1, "alice", join(spec, "kind: Site\nname: shop\nspec: {hosts: [shop.example.com], to: \"web:http\"}\n"))
	c.awaitReady(t, 1, "deployment/web")

	for n := 1; n <= machines; n++ {
		client := clientAt(func(f func() error) error { return l.Within(guestNumber, f) }, netip.AddrPortFrom(c.lab.Address(n), 80))
		client.Transport.(*http.Transport).DisableKeepAlives, client.Timeout = false, 2*busy
		until(t, "the site answers", func() bool {
			_, err := get(client, "http://shop.example.com/")
			return err == nil
		})
		clients = append(clients, client)
	}
	return clients
}

// webDeployment returns a deployment whose probe does not use the path /ready, which --fail-ready breaks.
func webDeployment(fields, args string) string {
	return fmt.Sprintf("kind: Deployment\nname: web\nspec: {%s, stop: {grace: 2s}, containers: {app: {image: %q, args: %s, "+
		"ports: {http: 8080}, probes: {readiness: {http: \":8080/\"}}}}}\n", fields, helloImage, args)
}

func visit(t *testing.T, clients []*http.Client, perSecond time.Duration) *visitors {
	v, stop := &visitors{ticker: time.NewTicker(time.Second / perSecond)}, make(chan struct{})
	var running sync.WaitGroup
	running.Go(func() {
		for i := 0; ; i++ {
			select {
			case <-stop:
				return
			case <-v.ticker.C:
			}
			running.Go(func() {
				v.asked.Add(1)
				if _, err := get(clients[i%len(clients)], "http://shop.example.com/ready"); err != nil && v.failed.Add(1) == 1 {
					t.Logf("the first failed request: %v", err)
				}
			})
		}
	})

	v.stop = sync.OnceFunc(func() {
		close(stop)
		running.Wait()
		v.ticker.Stop()
	})
	t.Cleanup(v.stop)
	return v
}

func (c *cluster) figures(t *testing.T, key string) []*apiv1.TrafficFigures {
	t.Helper()
	var status struct{ Traffic json.RawMessage }
	var got apiv1.Traffic
	out := c.ask(t, 2, "", "status", key, "-o", "json").out
	if err := errors.Join(json.Unmarshal([]byte(out), &status), protojson.Unmarshal(status.Traffic, &got)); err != nil {
		t.Fatalf("%v in %s", err, out)
	}
	return got.GetFigures()
}

// Any machine shows the figures and the access log of a site for all machines.
func TestSiteShowsItsRequests(t *testing.T) {
	c := need(t)
	clients := c.serveShop(t, webDeployment("replicas: 1", `[--fail-ready]`))
	for _, client := range clients {
		if _, err := get(client, "http://shop.example.com/ready?key=secret"); err == nil {
			t.Fatal("the request should fail")
		}
	}

	until(t, "the figures of all machines", func() bool {
		figures := c.figures(t, "site/shop")
		return len(figures) == 1 && figures[0].GetRequests() >= 2*machines && figures[0].GetFailed() >= machines && figures[0].GetP99Ms() > 0
	})
	says(t, c.ask(t, 3, "", "status", "site/shop").out, "ROUTE", "PER SECOND", "FAILED", "P99", "/")

	var lines string
	until(t, "the lines of all machines", func() bool {
		lines = c.must(t, 2, "logs", "site/shop", "--tail", "3", "-t")
		return strings.Count(lines, "/ready") == machines
	})
	says(t, lines, "Z m1 | ", `"GET shop.example.com/ready" 503`, "Z m2 | ", "Z m3 | ")
	refuses(t, c.ask(t, 1, "", "logs", "site/shop", "--previous"), "has no containers")
}

// A load that rises tenfold and falls takes a deployment from one pod to five and back, and no request fails.
func TestPodsFollowTheLoad(t *testing.T) {
	c := need(t)
	const key = "deployment/web"
	clients := c.serveShop(t, webDeployment("scale: {max: 5, requests: 20, downAfter: 10s}", serve))
	has := func(n int64) func(seen) bool {
		return func(s seen) bool { return s.number("replicas") == n && s.number("ready") == n && s.ready() }
	}

	v := visit(t, clients, 15)
	until(t, "some requests", func() bool { return v.asked.Load() > 50 })
	c.await(t, 1, key, "at one pod", has(1))

	v.ticker.Reset(time.Second / 150)
	c.await(t, 1, key, "growing", func(s seen) bool { return s.number("replicas") > 1 })
	c.await(t, 1, key, "at five pods", has(5))
	c.awaitText(t, 2, key, whyOnly(`scaled from \d to 5 .* ago: the load was [\d.]+ requests per second, and the target is 20 for each pod`))
	c.awaitText(t, 3, key, whyOnly(`needs more pods than the 5 of spec.scale.max`))

	v.ticker.Reset(time.Second / 15)
	c.await(t, 1, key, "shrinking", func(s seen) bool { return s.number("replicas") < 5 })
	c.await(t, 1, key, "back at one pod", has(1))
	c.awaitText(t, 2, key, whyOnly(`scaled from \d to 1 .* ago: the load was at most [\d.]+ requests per second for 10s`))
	says(t, c.must(t, 3, "history"), "one pod less; scaled from", "; scaled from 1 to")

	v.stop()
	if v.failed.Load() > 0 {
		t.Errorf("%d of %d requests failed", v.failed.Load(), v.asked.Load())
	}
}

// A revision that is ready but fails its requests goes back, and the figures say why.
func TestRevisionThatFailsRequestsGoesBack(t *testing.T) {
	c := need(t)
	const key, fields = "deployment/web", "replicas: 3, rollbackOnErrors: true"
	v := visit(t, c.serveShop(t, webDeployment(fields, serve)), 90)

	c.must(t, 1, "roll", key, "0%")
	c.apply(t, 1, "alice", webDeployment(fields, `[--fail-ready]`))
	c.must(t, 1, "roll", key, "30%")
	c.await(t, 1, key, "judged", func(s seen) bool { return s.status("loops.deployment.verdict.reason") != "" })
	c.awaitText(t, 2, key, whyOnly(`revision 2 failed, so the pods are back at revision 1: its pods failed \d+ of \d+ requests \(100.0%\)`))
	if history := c.must(t, 3, "history", key); strings.Count(history, "revision 2 is rolled back: its pods failed") != 1 {
		t.Errorf("the history should have one verdict:\n%s", history)
	}

	figures := c.figures(t, key)
	if len(figures) != 2 || figures[0].GetFailed() > 0 || figures[1].GetRevision() != 2 || figures[1].GetFailed() < 200 {
		t.Errorf("the figures of the revisions: %v", figures)
	}
	says(t, c.ask(t, 1, "", "roll", key, "30%").String(), "REVISION", "FAILED", "P99", "(100.0%)")

	asked, failed := v.asked.Load(), v.failed.Load()
	until(t, "further requests", func() bool { return v.asked.Load() > asked+100 })
	if now := v.failed.Load(); now != failed {
		t.Errorf("%d requests failed after the pods were back", now-failed)
	}
}

// With one pod, the revisions hardly serve side by side. `peer why` says so, and an outage still ends the trial.
func TestSinglePodGoesBackAfterAnOutage(t *testing.T) {
	c := need(t)
	const key, fields = "deployment/web", "replicas: 1, rollbackOnErrors: true"
	v := visit(t, c.serveShop(t, webDeployment(fields, serve)), 90)
	until(t, "a baseline", func() bool { return v.asked.Load() > 600 })

	v.ticker.Reset(time.Second / 2)
	c.apply(t, 1, "alice", webDeployment(fields, `[--fail-ready]`))
	c.awaitText(t, 2, key, whyOnly(`revision 2 is not judged by its requests; it has had \d+ of the 200 .* can still go back`))

	v.ticker.Reset(time.Second / 90)
	c.awaitText(t, 2, key, whyOnly(`revision 2 failed, so the pods are back at revision 1: its pods failed \d+ of \d+ requests \(100.0%\)`))
}
