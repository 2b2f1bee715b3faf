//go:build system

package e2e

import (
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
)

// awaitInWhy waits until the JSON of `why` has a text. It calls act before each look.
func (c *cluster) awaitInWhy(t *testing.T, object, text string, act func()) (a answer) {
	t.Helper()
	defer func() {
		if t.Failed() {
			t.Logf("the last answer: %v", a)
		}
	}()
	until(t, "why "+object+" has "+text, func() bool {
		act()
		a = c.ask(t, 2, "", "why", object, "-o", "json")
		return strings.Contains(a.out, text)
	})
	return a
}

func TestBotsNeitherRaiseNorHideAnOutage(t *testing.T) {
	c := need(t)
	c.remove(t, "site/blog", "service/blog", "pod/blog")
	c.apply(t, 1, "alice", join(appPod("blog", "blog"), appService("blog"),
		"kind: Site\nname: blog\nspec: {hosts: [blog.example.com], to: \"blog:app\"}\n"))
	var broken, probed atomic.Bool
	c.awaitReady(t, 1, "blog").serveApp(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		probed.CompareAndSwap(false, r.UserAgent() == "starling-why")
		switch {
		case r.URL.Path == "/.env":
			http.NotFound(w, r)
		case r.URL.Path == "/odd" || broken.Load():
			http.Error(w, "no database", http.StatusInternalServerError)
		}
	}))

	client := c.outsider(t).client(80)
	visit := func() {
		for _, path := range slices.Repeat([]string{"/", "/.env", "/odd", "/odd"}, 10) {
			_, _ = get(client, "http://blog.example.com"+path) // most are meant to fail
		}
	}
	exits := func(code int, command string) func() bool {
		return func() bool {
			visit()
			return c.ask(t, 2, "", command, "site/blog", "--strict").code == code
		}
	}

	c.awaitInWhy(t, "site/blog", "GET /odd", visit)
	if !exits(0, "why")() {
		t.Error("one broken URL raises an alarm")
	}

	broken.Store(true)
	until(t, "the site has a warning", func() bool {
		c.ask(t, 2, "", "why", "machine/m1") // runs the checks
		return exits(7, "status")()
	})
	if probed.Load() {
		t.Error("the pod got a request before `why` of its failing site")
	}
	says(t, c.awaitInWhy(t, "site/blog", "no database", visit).out, "ServerErrors")

	broken.Store(false)
	until(t, "the warning ends", exits(0, "why"))
}

func TestAClosedPortWarnsOnceAPodOfAnotherMachineCallsIt(t *testing.T) {
	c := need(t)
	c.remove(t, "pod/shut", "pod/knocks")
	c.apply(t, 1, "alice", join(podSpec{name: "knocks", args: serve, require: "node.hostname: m1"}.String(),
		`{kind: Pod, name: shut, spec: {require: {node.hostname: m3}, containers: {app: {image: "`+helloImage+`", ports: {debug: 9090}}}}}`))
	url := strings.Replace(c.awaitReady(t, 1, "shut").url(t), ":8080", ":9090", 1)
	client := c.awaitReady(t, 1, "knocks").client()

	c.awaitInWhy(t, "pod/shut", "PortClosed", func() {})
	c.must(t, 2, "why", "pod/shut", "--strict")
	c.awaitInWhy(t, "pod/shut", "critical", func() { _, _ = get(client, url) }) // it is refused
}

func TestWhyNamesTheMissingNameOfAFailedRunAndOfACrashLoop(t *testing.T) {
	c := need(t)
	c.remove(t, "job/lost", "deployment/astray")
	const containers = `containers: {app: {image: "` + helloImage + `", args: [--get, "http://nowhere.default.svc.cluster./"]}}`
	c.apply(t, 1, "alice", `{kind: Job, name: lost, spec: {retries: 0, `+containers+`}}`)
	c.apply(t, 1, "alice", `{kind: Deployment, name: astray, spec: {`+containers+`}}`)

	for _, object := range []string{"job/lost", "deployment/astray"} {
		c.awaitInWhy(t, object, "nowhere.default.svc.cluster, which does not exist", func() {})
	}
}
