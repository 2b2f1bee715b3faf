//go:build system

package e2e

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"starling.dev/starling/internal/syncs"
)

// callAddress sends requests to a service's address from all machines, each on a new connection. The returned function ends that, and
// fails the test if a request has failed.
func (c *cluster) callAddress(t *testing.T, url string) (stop func()) {
	var callers sync.WaitGroup
	var sent, failed atomic.Int64
	calling, cancel := context.WithCancel(t.Context())
	for n := 1; n <= machines; n++ {
		until(t, "an answer", func() bool {
			_, err := c.getOnce(t.Context(), n, url)
			return err == nil
		})
		callers.Go(func() {
			for syncs.After(calling, 20*time.Millisecond) {
				callers.Go(func() {
					sent.Add(1)
					if _, err := c.getOnce(t.Context(), n, url); err != nil && failed.Add(1) == 1 {
						t.Logf("the first failed request, from machine %d: %v", n, err)
					}
				})
			}
		})
	}

	stop = sync.OnceFunc(func() {
		cancel()
		callers.Wait()
		if failed.Load() > 0 {
			t.Errorf("%d of %d requests failed", failed.Load(), sent.Load())
		}
	})
	t.Cleanup(stop)
	return stop
}

// The program drops its open requests at the stop signal, and the address of a service repeats none.
func TestNoRequestToAnAddressFailsInARollout(t *testing.T) {
	const probe = `probes: {readiness: {http: ":8080/ready"}}`
	for name, tt := range map[string]struct {
		replicas  int
		container string
	}{
		"quick":                     {5, "args: []"},
		"probed":                    {3, probe},
		"slow answers":              {3, "args: [--answer-after, 150ms]"},
		"slow start":                {2, "args: [--listen-after, 3s]"},
		"slow start of a single":    {1, "args: [--listen-after, 3s]"},
		"slow start only over IPv4": {1, `args: [--listen-after, 3s, --listen, "0.0.0.0:8080"]`},
	} {
		t.Run(name, func(t *testing.T) {
			c := need(t)
			c.remove(t, "deployment/called")
			apply := func(greeting string) {
				const spec = `{kind: Deployment, name: called, spec: {replicas: %d,
  containers: {app: {image: %q, ports: {http: 8080, unused: 9}, env: {GREETING: %s}, %s}}}}`
				a := c.ask(t, 1, fmt.Sprintf(spec, tt.replicas, helloImage, greeting, tt.container), "apply", "-f", "-", "--wait")
				if a.code != 0 {
					t.Fatal(a)
				}
			}

			apply("old")
			url := urlOf(c.awaitReady(t, 1, "deployment/called"))
			for slot := range tt.replicas {
				pod := c.current(t, 1, "deployment/called").status(fmt.Sprintf("slots.%d.pod", slot))
				c.await(t, 1, pod, "listening", func(s seen) bool {
					return tt.container == probe || s.status("loops.readiness.ports.open") == "http"
				})
			}

			stop := c.callAddress(t, url)
			apply("new")
			got, err := c.getOnce(t.Context(), 2, url)
			check(t, err)
			says(t, got, "new from")
			stop()
		})
	}
}

// The program outlives the second that proves its revision, so only the command can catch its exit in time.
func TestWaitCatchesAnExitAfterAQuickRollout(t *testing.T) {
	c := share(t)
	c.remove(t, "deployment/brief")
	spec := func(args string) string {
		const spec = `{kind: Deployment, name: brief, spec: {replicas: 2, containers: {app: {image: %q, ports: {http: 8080}, args: %s}}}}`
		return fmt.Sprintf(spec, helloImage, args)
	}

	c.apply(t, 1, "alice", spec("[]"))
	c.awaitReady(t, 1, "deployment/brief")
	a := c.ask(t, 1, spec(`[--exit-after, 1500ms, --exit-code, "3"]`), "apply", "-f", "-", "--wait")
	refuses(t, a, "the rollout failed")
}

// The first pod of the revision never becomes ready, so no other pod asks for the image.
func TestMachinesFetchTheImageWhenARolloutBegins(t *testing.T) {
	c := need(t)
	const ref = "localhost/upcoming:1"
	c.bring(t, 1, ref)
	c.remove(t, "deployment/fetched")
	apply := func(image, args string) {
		c.apply(t, 1, "alice", fmt.Sprintf(`{kind: Deployment, name: fetched, spec: {perMachine: true,
  containers: {app: {image: %q, args: %s, probes: {readiness: {http: ":8080/ready"}}}}}}`, image, args))
	}

	apply(helloImage, "[]")
	c.awaitReady(t, 1, "deployment/fetched")
	apply(ref, "[--fail-ready]")
	for n := 1; n <= machines; n++ {
		until(t, "the image on all machines", func() bool {
			// Once the first pod has resolved the tag, the others fetch the image by its digest, and the list omits it.
			isFetched := strings.Contains(string(readFile(t, c.lab.Log(n))), `fetched in advance" image=`+ref)
			return isFetched || slices.Contains(c.heldBy(t, ref), fmt.Sprintf("m%d", n))
		})
	}
}
