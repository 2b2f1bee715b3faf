//go:build system

package e2e

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/remote"

	"starling.dev/starling/feature/containers/testimage"
	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/sched"
)

const followedPort = 5021

// followed is a real registry, behind a proxy on each machine. While it is faulty, the repository down is unreachable, and limited
// answers 429.
type followed struct {
	c       *cluster
	address string // for pushes

	mu       sync.Mutex // guards the fields below
	faulty   bool
	requests map[string]int // by method and repository
}

func (c *cluster) startRegistry(t *testing.T) *followed {
	dir := t.TempDir()
	const config = "{version: 0.1, storage: {filesystem: {rootdirectory: %[1]s/data}}, http: {net: unix, addr: %[1]s/s, relativeurls: true}}"
	writeFile(t, dir+"/config.yml", fmt.Appendf(nil, config, dir))
	registry := exec.CommandContext(t.Context(), "docker-registry", "serve", dir+"/config.yml")
	check(t, registry.Start())
	t.Cleanup(func() { _ = registry.Wait() })
	until(t, "the registry listens", func() bool {
		_, err := os.Stat(dir + "/s")
		return err == nil
	})

	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: "localhost"})
	proxy.Transport = &http.Transport{DialContext: func(context.Context, string, string) (net.Conn, error) {
		return net.Dial("unix", dir+"/s")
	}}
	here := httptest.NewServer(proxy)
	t.Cleanup(here.Close)

	f := &followed{c: c, address: here.Listener.Addr().String(), requests: map[string]int{}}
	for n := 1; n <= c.lab.Nodes(); n++ {
		c.serveAt(t, n, followedPort, f.before(proxy))
	}
	return f
}

func (f *followed) before(registry http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		repository, _, _ := strings.Cut(strings.TrimPrefix(r.URL.Path, "/v2/"), "/")
		f.mu.Lock()
		f.requests[r.Method+" "+repository]++
		faulty := f.faulty
		f.mu.Unlock()

		switch {
		case faulty && repository == "down":
			panic(http.ErrAbortHandler)
		case faulty && repository == "limited":
			w.Header().Set("Retry-After", "3600")
			w.WriteHeader(http.StatusTooManyRequests)
		default:
			registry.ServeHTTP(w, r)
		}
	})
}

// reset begins or ends the faults, and returns the requests since the last call.
func (f *followed) reset(faulty bool) (requests map[string]int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	requests, f.requests, f.faulty = f.requests, map[string]int{}, faulty
	return requests
}

func (f *followed) options(repository, script string) testimage.Options {
	ref := fmt.Sprintf("127.0.0.1:%d/%s:1", followedPort, repository)
	return testimage.Options{Ref: ref, Binary: filepath.Join(f.c.dir, "hello"), Files: map[string]string{"/start": script}}
}

// publish moves a tag to an image that runs a script. Its manifest differs from that of the same image in an archive.
func (f *followed) publish(t *testing.T, script string, repositories ...string) {
	image, err := testimage.Image(f.options("any", script))
	check(t, err)
	image = mutate.Annotations(image, map[string]string{"published": "yes"}).(v1.Image)
	for _, repository := range repositories {
		to, err := name.ParseReference(f.address + "/" + repository + ":1")
		check(t, err)
		check(t, remote.Write(to, image))
	}
}

// load gives the first machine an image under the registry's tag.
func (f *followed) load(t *testing.T, script, repository string) {
	file, err := os.Create(filepath.Join(t.TempDir(), "image.tar"))
	check(t, err)
	defer file.Close()
	check(t, testimage.Build(t.Context(), file, f.options(repository, script)))
	f.c.must(t, 1, "image", "load", "-f", file.Name())
}

// followers returns the test's deployments, which run on the third machine. If follow is set, they check their tags every minute.
func followers(follow bool) (specs string) {
	for _, name := range []string{"good", "bad", "shop", "down", "limited", "loaded", "report"} {
		var more, mode string
		switch name {
		case "shop":
			more = "dependsOn: [deployment/pg], rollback: 0s,"
		case "report":
			mode = ", mode: report"
		}
		if follow {
			more += ` update: {schedule: "* * * * *"` + mode + "},"
		}

		specs += fmt.Sprintf(`{kind: Deployment, name: %s, spec: {%s require: {%s: m3}, stop: {grace: 1s},
  containers: {app: {image: "127.0.0.1:%d/%[1]s:1", user: "65534", command: [/bin/sh, /start], mounts: {%[5]s}}}}}`+"\n---\n",
			name, more, sched.LabelHostname, followedPort, programMounts())
	}
	return specs
}

func inDatabase(sql string) string {
	return fmt.Sprintf(`until /usr/lib/postgresql/*/bin/psql -h pg postgres -c "%s"; do sleep 0.2; done; `, sql)
}

// awaitUpdate waits until a deployment has had an update.
func (c *cluster) awaitUpdate(t *testing.T, n int, name string) {
	t.Helper()
	c.awaitInHistory(t, n, name, "update to")
}

// awaitInHistory waits for a change that takes long by design. An update waits for the next full minute. Its undoing waits for
// three crashes, and then for a command that may have asked for it. That takes longest if the first crash is reported after the
// pod's first second, since the old pod is gone by then.
func (c *cluster) awaitInHistory(t *testing.T, n int, name, text string) {
	t.Helper()
	for range 150 {
		if strings.Contains(c.must(t, n, "history", name), text) || !syncs.After(t.Context(), time.Second) {
			return
		}
	}
	t.Fatalf("the history lacks %q: %v", text, c.ask(t, n, "", "why", name))
}

func TestDeploymentsFollowTheirTags(t *testing.T) {
	const first, second = "exec sleep 1d", "exec sleep 2d"
	c := need(t)
	f, hook := c.startRegistry(t), c.receiver(t)
	f.publish(t, first, "good", "bad", "down", "limited", "loaded", "report")
	f.load(t, first, "loaded")
	f.publish(t, inDatabase("create table if not exists people as select 1 as id, 'Ada' as name")+first, "shop")
	c.setSecret(t, "hook", "url", hook.url)
	c.apply(t, 1, "alice", followers(false)+alertSpec("default", "ops", "")+postgres.spec("size: 200Mi"))
	for _, name := range []string{"good", "bad", "shop", "down", "limited", "loaded", "report"} {
		c.awaitReady(t, 1, "deployment/"+name)
	}
	pg := &writer{engine: postgres, c: c, from: 1}
	pg.locate(t)
	hasRow := func(want string) {
		t.Helper()
		until(t, "the row is "+want, func() bool {
			got, err := pg.call("select people::text from people")
			return err == nil && got == want
		})
	}
	hasRow("(1,Ada)")

	f.publish(t, second, "good", "down", "limited", "report")
	f.publish(t, "exit 1", "bad")
	f.publish(t, inDatabase("alter table people drop column if exists name")+"exit 1", "shop")
	f.reset(true)
	c.apply(t, 1, "alice", followers(true))
	c.awaitInHistory(t, 2, "shop", "the update has failed")
	c.awaitInHistory(t, 2, "bad", "undo the failed change set")
	for name, text := range map[string]string{
		"down": "can't reach registry", "limited": "too many requests", "report": "has an update", "bad": "was undone", "shop": "--with-data",
	} {
		c.awaitSaid(t, 2, text, "why", name)
	}
	hasRow("(1)")
	alert := hook.await(t, "alert/ops", "deployment/shop:UpdatesPaused", "firing")
	c.must(t, 2, append(strings.Fields(alert.Command)[1:], "--yes")...)
	hasRow("(1,Ada)")
	const comparison = 4 // the manifests and configurations of two images, once, and no layer
	if asked := f.reset(true); asked["HEAD limited"] != 1 || asked["GET report"] > comparison {
		t.Errorf("the registry got %v", asked)
	}
	if again := c.apply(t, 2, "alice", followers(true)).String(); strings.Contains(again, " changed") {
		t.Errorf("the same specs again: %s", again)
	}
	c.wantUpdates(t, 0, "down", "limited", "loaded", "report")

	check(t, c.lab.KillPeer(1))
	c.laboratory(t, "start", "1")
	c.laboratory(t, "partition", "1/2,3")
	f.publish(t, second, "loaded")
	f.reset(false)
	for _, name := range []string{"down", "limited", "loaded"} {
		c.awaitUpdate(t, 2, name)
	}
	c.laboratory(t, "heal")
	c.awaitUpdate(t, 1, "loaded")
	c.awaitReady(t, 1, "deployment/loaded")
	c.wantUpdates(t, 1, "good", "bad", "shop", "down", "limited", "loaded")
	says(t, c.must(t, 3, "exec", "good", "--", "/bin/cat", "/start"), second)
	says(t, c.must(t, 1, "history", "shop"), "loop-update", "snapshot of volume/pg-0-data")
}

func (c *cluster) wantUpdates(t *testing.T, want int, names ...string) {
	t.Helper()
	for _, name := range names {
		if history := c.must(t, 1, "history", name); strings.Count(history, "update to") != want {
			t.Errorf("want %d updates:\n%s", want, history)
		}
	}
}
