//go:build system

package e2e

import (
	"context"
	"net/http"
	"strings"
	"sync"
	"testing"

	"starling.dev/starling/internal/syncs"
)

func TestWhyNamesAConnectionThatNoAllowPermits(t *testing.T) {
	c := need(t)
	c.remove(t, "pod/asked", "pod/asking", "allow/askers")
	labelled := func(name string) string {
		return podSpec{name: name, args: serve, more: "  labels: {app: " + name + "}\n"}.String()
	}
	const allow = "kind: Allow\nname: askers\nspec:\n  from: {labels: {app: former}}\n  to: {labels: {app: asked}}\n"
	c.apply(t, 1, "alice", join(labelled("asked"), labelled("asking"), allow))
	url := c.awaitReady(t, 1, "asked").url(t)
	c.awaitReady(t, 1, "asking")

	const reason = "no Allow of namespace default permits "
	for pod, want := range map[string]string{
		"asking": "pod/asking: " + reason + "its connections to TCP port 8080 of pod/asked",
		"asked":  "pod/asked: " + reason + "connections from pod/asking to its TCP port 8080",
	} {
		until(t, "why says "+want, func() bool {
			c.awaitFetch(t, "asking", url, "connection refused") // each time, because a new plan forgets the earlier ones
			return strings.Contains(c.ask(t, 2, "", "why", "pod/"+pod).out, want)
		})
	}

	c.apply(t, 1, "alice", strings.Replace(allow, "former", "asking", 1))
	c.awaitFetch(t, "asking", url, "hello from asked")
	until(t, "the finding ends", func() bool { return !strings.Contains(c.ask(t, 2, "", "why", "pod/asking").out, reason) })
}

func TestWhyNamesConnectionsThatGetNoAnswer(t *testing.T) {
	c := need(t)
	c.remove(t, "pod/waiting")
	c.apply(t, 1, "alice", podSpec{name: "waiting", args: serve, require: "node.hostname: m1"}.String())
	client := c.awaitReady(t, 1, "waiting").client()
	client.Timeout = patience

	const lost = "2001:db8:dead::1"
	c.laboratory(t, "exec", "1", "--", "ip", "route", "add", lost, "dev", "eth0") // without a route, connections fail at once
	defer c.laboratory(t, "exec", "1", "--", "ip", "route", "delete", lost, "dev", "eth0")
	c.laboratory(t, "exec", "1", "--", "ip", "neighbour", "add", lost, "lladdr", "02:00:00:00:de:ad", "dev", "eth0")
	defer c.laboratory(t, "exec", "1", "--", "ip", "neighbour", "delete", lost, "dev", "eth0")
	ctx, cancel := context.WithCancel(t.Context())
	var asking sync.WaitGroup
	defer asking.Wait()
	defer cancel()
	for range 3 {
		asking.Go(func() {
			for syncs.After(ctx, tick) {
				request, _ := http.NewRequestWithContext(ctx, http.MethodGet, "http://["+lost+"]:5432/", nil) // the URL is valid
				if answer, err := client.Do(request); err == nil {
					answer.Body.Close()
				}
			}
		})
	}

	c.awaitRemark(t, "pod/waiting", "its connections to ["+lost+"]:5432 get no answer")
}

func TestWhyNamesTheAddressOfAPodThatIsGone(t *testing.T) {
	c := need(t)
	c.remove(t, "pod/former", "pod/behind")
	c.apply(t, 1, "alice", podSpec{name: "former", args: serve}.String())
	url := c.awaitReady(t, 1, "former").url(t)
	c.apply(t, 1, "alice", `{kind: Pod, name: behind, spec: {containers: {app: {image: "`+helloImage+`", env: {DB: "`+url+`"}}}}}`)
	c.awaitReady(t, 1, "behind")
	if why := c.must(t, 1, "why", "behind", "-o", "json"); strings.Contains(why, "cluster address") {
		t.Errorf("while the pod exists: %s", why)
	}

	check(t, c.delete(t.Context(), keyOf(t, "pod/former")))
	c.awaitRemark(t, "pod/behind", "outdated cluster address in its variable DB")
}

func TestWhyFollowsAClientToTheServerThatItLooksUp(t *testing.T) {
	c := share(t)
	c.remove(t, "pod/caller", "deployment/callee")
	const callee = `{kind: Deployment, name: callee, spec: {replicas: 0, containers: {app: {image: "` + helloImage + `"}}}}`
	c.apply(t, 1, "alice", join(podSpec{name: "caller", args: serve}.String(), callee+"\n"))
	c.awaitReady(t, 1, "caller")

	c.awaitFetch(t, "caller", "http://callee:8080/", "callee")
	why := c.awaitSaid(t, 2, "pod/caller uses it", "why", "caller")
	says(t, why.out, "warning: ", "peer scale deployment/callee 1")
}
