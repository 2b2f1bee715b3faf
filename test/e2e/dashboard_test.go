//go:build system

package e2e

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"starling.dev/starling/internal/syncs"
)

// browserTests holds the tests that drive Chromium. With the variable SCREENSHOTS, they save a picture of each page in that directory.
const browserTests = "../../cmd/peer/internal/web/browser"

// serveDashboard starts `peer dashboard` until the test ends, and returns its link.
func serveDashboard(t testing.TB, cmd *exec.Cmd) (link string, err error) {
	cmd.Stderr = t.Output()
	out, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		return "", err
	}
	t.Cleanup(func() { _ = cmd.Wait() }) // the test's context has killed it

	link, err = bufio.NewReader(out).ReadString('\n')
	return strings.TrimSpace(link), err
}

func (l *laptop) dashboard(t *testing.T) (link string) {
	t.Helper()
	check(t, l.c.lab.Within(l.c.lab.Nodes()+1, func() (err error) {
		link, err = serveDashboard(t, l.command(t.Context(), "dashboard"))
		return err
	}))
	return link
}

func installBrowserTools(t testing.TB) {
	t.Helper()
	if a := finish(t, exec.CommandContext(t.Context(), "../../scripts/web", "tools")); a.code != 0 {
		t.Fatal(a)
	}
}

// browse runs a file of browser tests on the laptops.
func (c *cluster) browse(t *testing.T, file string, env ...string) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "node", filepath.Join(browserTests, file))
	cmd.Env = append(os.Environ(), env...)

	var printed []byte
	err := c.lab.Within(c.lab.Nodes()+1, func() (err error) {
		printed, err = cmd.CombinedOutput()
		return err
	})
	if err != nil {
		t.Errorf("%s: %v\n%s", file, err, printed)
	}
}

// visit sends requests to the site shop until the test ends, so that its charts have something to show.
func (c *cluster) visit(t *testing.T) {
	go func() {
		for syncs.After(t.Context(), 300*time.Millisecond) {
			_ = c.lab.Within(2, func() error { // the page shows the failures
				conn, err := net.DialTimeout("tcp", "127.0.0.1:80", time.Second)
				if err != nil {
					return err
				}
				defer conn.Close()
				_ = conn.SetDeadline(time.Now().Add(time.Second))
				fmt.Fprint(conn, "GET / HTTP/1.0\r\nHost: shop.example.com\r\n\r\n")
				_, err = io.Copy(io.Discard, conn)
				return err
			})
		}
	}()
}

func TestDashboard(t *testing.T) {
	takeCores(t)
	installBrowserTools(t)
	c := withUsers(t, 3)
	alice := c.laptop(t, "ed25519")
	until(t, "users are on", func() bool { return c.ask(t, 1, "", "user", "add", "alice", "--key", alice.publicKey()).code == 0 })
	alice.works(t, "", "login "+c.lab.Address(1).String())
	bob := alice.add(t, "bob", "--role viewer --namespace default")
	link := "DASHBOARD=" + alice.dashboard(t)

	t.Run("states", func(t *testing.T) { c.browse(t, "states.test.js") })
	t.Run("empty", func(t *testing.T) { c.browse(t, "pages.test.js", link, "STATE=empty") })

	lib64 := "/lib64"
	if _, err := os.Stat(lib64); err != nil {
		lib64 = "/lib"
	}
	paths := strings.NewReplacer("/BACKUPS", t.TempDir(), "/LIB64", lib64)
	alice.works(t, paths.Replace(string(readFile(t, "testdata/dashboard/healthy.yaml"))), "apply -f -")
	alice.works(t, "", "wait deployment/web deployment/db deployment/cache")
	alice.works(t, "", "volume backup db-0-data")
	c.visit(t)
	t.Run("healthy", func(t *testing.T) { c.browse(t, "pages.test.js", link, "STATE=healthy") })

	alice.works(t, "", "delete deployment/cache")
	alice.works(t, "", "wait deployment/cache --for deleted")
	alice.works(t, "", "apply -f testdata/dashboard/broken.yaml")
	t.Run("broken", func(t *testing.T) { c.browse(t, "pages.test.js", link, "STATE=broken") })

	alice.works(t, "the-old-token", "secret set mail token")
	alice.works(t, "the-new-token", "secret set mail token")
	t.Run("tasks", func(t *testing.T) { c.browse(t, "tasks.test.js", link, "VIEWER="+bob.dashboard(t)) })
	c.awaitReady(t, 1, "deployment/db")
	if a := alice.works(t, "", "exec db -- ls /data"); strings.Contains(a.out, "note") {
		t.Errorf("the restored volume has a file that was written after its backup: %v", a)
	}
	alice.works(t, "", "history web", "user:alice")
}

// Each way begins with an empty cluster, and ends with a page that the browser gets from the app.
func TestDashboardDeploys(t *testing.T) {
	takeCores(t)
	installBrowserTools(t)
	for _, file := range []string{"image.test.js", "compose.test.js"} {
		t.Run(file, func(t *testing.T) {
			c := withUsers(t, 1)
			alice := c.laptop(t, "ed25519")
			until(t, "users are on", func() bool { return c.ask(t, 1, "", "user", "add", "alice", "--key", alice.publicKey()).code == 0 })
			alice.works(t, "", "login "+c.lab.Address(1).String())

			alice.works(t, "", "context use "+labName+" -n team")
			alice.env = append(alice.env, "GREETING=from the laptop")
			c.browse(t, file, "DASHBOARD="+alice.dashboard(t), "MACHINE="+c.lab.Address(1).String())
		})
	}
}

// BenchmarkDashboard measures the time until the first page shows the cluster, without pods and with 10,000. They fit no machine, so
// each is a problem, which is the costliest case for the page.
func BenchmarkDashboard(b *testing.B) {
	c, _ := newLab(b, built.peer, 1)
	c.boot(b)
	installBrowserTools(b)
	link, err := serveDashboard(b, exec.CommandContext(b.Context(), c.peer, "--socket", c.lab.Socket(1), "dashboard"))
	if err != nil {
		b.Fatal(err)
	}
	paint := func() (first, all float64) {
		cmd := exec.CommandContext(b.Context(), "node", filepath.Join(browserTests, "paint.js"))
		cmd.Env = append(os.Environ(), "DASHBOARD="+link)
		a := finish(b, cmd)
		if _, err := fmt.Sscan(a.out, &first, &all); err != nil {
			b.Fatal(a)
		}
		return first, all
	}

	empty, _ := paint()
	const deployments, replicas = 100, 100
	const spec = "{kind: Deployment, name: app-%d, spec: {replicas: %d, containers: {app: {image: %q, resources: {memory: 900Gi}}}}}"
	for i := range deployments {
		c.apply(b, 1, "alice", fmt.Sprintf(spec, i, replicas, helloImage))
	}
	for strings.Count(c.must(b, 1, "get", "pods"), "blocked") < deployments*replicas {
		syncs.After(b.Context(), 5*time.Second)
	}
	syncs.After(b.Context(), 10*time.Second) // the peer writes its checkpoint
	first, all := paint()

	b.ReportMetric(0, "ns/op")
	b.ReportMetric(first, "ms(target:1000)")
	b.ReportMetric(all, "complete-ms")
	b.ReportMetric(empty, "empty-ms")
	b.ReportMetric(first/empty, "ratio")
}
