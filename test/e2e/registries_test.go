//go:build system

package e2e

import (
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/google/go-containerregistry/pkg/registry"

	"starling.dev/starling/api"
)

// The registry asks to wait for an hour. Each remedy takes effect long before.
func TestARateLimitedPullIsRetriedWhenItCanWork(t *testing.T) {
	c := need(t)
	c.remove(t, "pod/by-load", "pod/by-login", "pod/by-mirror", "secret/registries", "config/registries")
	const portLimited, portMirror = 5011, 5012
	host := fmt.Sprint("127.0.0.1:", portLimited)

	content := registry.New(registry.Logger(log.New(io.Discard, "", 0)))
	here := httptest.NewServer(content)
	defer here.Close()
	var open atomic.Bool
	limited := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if open.Load() {
			content.ServeHTTP(w, r)
			return
		}
		w.Header().Set("Retry-After", "3600")
		w.WriteHeader(http.StatusTooManyRequests)
	})
	for n := 1; n <= machines; n++ {
		c.serveAt(t, n, portLimited, limited)
		c.serveAt(t, n, portMirror, content)
	}

	// refused starts a pod, and returns the number of its machine once the registry has refused it.
	refused := func(name string) (machine int) {
		open.Store(false)
		push(t, c, here.Listener.Addr().String()+"/"+name+":1", runtime.GOARCH)
		c.apply(t, 1, "alice", podSpec{name: name, image: host + "/" + name + ":1", args: serve}.String())
		s := c.await(t, 1, name, "refused", func(s seen) bool { return s.step("image").GetCode() == api.RateLimited })
		fmt.Sscanf(s.status("status.machine"), "m%d", &machine)
		return machine
	}

	another := refused("by-load")%machines + 1
	c.bring(t, another, host+"/by-load:1")
	c.awaitReady(t, 1, "by-load")

	refused("by-login")
	open.Store(true)
	says(t, c.ask(t, 1, "ann:pw", "secret", "set", "registries", host).String(), "exit code 0")
	c.awaitReady(t, 1, "by-login")

	refused("by-mirror")
	mirror := fmt.Sprintf("kind: Config\nname: registries\nspec: {files: {'%s/mirrors': 'http://127.0.0.1:%d'}}\n", host, portMirror)
	c.apply(t, 1, "alice", mirror)
	c.awaitReady(t, 1, "by-mirror")
}

// The old image keeps serving, and the command does not report success.
func TestDeployFailsIfItCannotAskForANewerImage(t *testing.T) {
	c := need(t)
	c.remove(t, "deployment/always/web", "service/always/web", "config/always/compose-objects")
	const port = 5013

	content := registry.New(registry.Logger(log.New(io.Discard, "", 0)))
	here := httptest.NewServer(content)
	defer here.Close()
	push(t, c, here.Listener.Addr().String()+"/web:1", runtime.GOARCH)
	var expired atomic.Bool
	for n := 1; n <= machines; n++ {
		c.serveAt(t, n, port, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if expired.Load() {
				w.WriteHeader(http.StatusForbidden)
				return
			}
			content.ServeHTTP(w, r)
		}))
	}

	const project = "name: always\nservices: {web: {image: '127.0.0.1:%d/web:1', command: %s, pull_policy: always}}\n"
	dir := t.TempDir()
	writeFile(t, dir+"/compose.yaml", fmt.Appendf(nil, project, port, serve))
	c.must(t, 1, "deploy", dir)

	expired.Store(true)
	says(t, c.ask(t, 1, "", "deploy", dir).String(), "exit code 1", "may be outdated", "needs credentials")
	says(t, c.must(t, 1, "why", "deployment/always/web"), "is ready", "may be outdated")

	writeFile(t, dir+"/compose.override.yaml", []byte("services: {web: {pull_policy: missing, environment: {A: b}}}"))
	c.must(t, 1, "deploy", dir) // it asks for no newer image
	check(t, os.Remove(dir+"/compose.override.yaml"))

	expired.Store(false)
	c.must(t, 1, "deploy", dir)
	if why := c.must(t, 1, "why", "deployment/always/web"); strings.Contains(why, "outdated") {
		t.Error(why)
	}
}
