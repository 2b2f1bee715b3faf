//go:build system

package e2e

import (
	"bufio"
	"fmt"
	"net/http"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/remote"

	"starling.dev/starling/feature/containers/testimage"
)

// shipper has a checkout of testdata/ship, and deploys it as the projects staging and shop.
type shipper struct {
	*cluster
	dir   string
	write func(name, text string)
}

func newShipper(t *testing.T) shipper {
	c := need(t)
	dir, write := c.workshop(t)
	check(t, os.CopyFS(dir, os.DirFS("testdata/ship")))
	t.Cleanup(func() {
		for _, project := range []string{"staging", "shop"} {
			c.ask(t, 1, "", "delete", "project/"+project, "--with-data", "--yes", "--now")
			until(t, project+" is empty", func() bool { return c.must(t, 1, "get", "-n", project, "-o", "name") == "" })
		}
	})
	return shipper{c, dir, write}
}

func (s shipper) git(t *testing.T, args ...string) string {
	t.Helper()
	a := finish(t, exec.Command("git", append([]string{"-C", s.dir, "-c", "user.name=test", "-c", "user.email=test@example.com"}, args...)...))
	if a.code != 0 {
		t.Fatal(a)
	}
	return strings.TrimSpace(a.out)
}

func releaseFile(number int, more string) string {
	return fmt.Sprintf(`{%s "number": %d}`, more, number)
}

// deploy builds and deploys a release. more has further members of release.json.
func (s shipper) deploy(t *testing.T, project string, number int, more string, flags ...string) answer {
	t.Helper()
	s.write("release.json", releaseFile(number, more))
	return s.ask(t, 1, "", append([]string{"deploy", s.dir, "--builder", "buildah", "-n", project}, flags...)...)
}

func (s shipper) query(t *testing.T, project, sql string) string {
	t.Helper()
	psql := fmt.Sprintf("exec /usr/lib/postgresql/*/bin/psql -Ath localhost -U nobody postgres -c %q", sql)
	return strings.TrimSpace(s.must(t, 2, "exec", project+"/db", "--", "/usr/bin/sh", "-c", psql))
}

// wantRelease checks that the app, the worker and the nightly job of a project have one release, and that they know the token.
func (s shipper) wantRelease(t *testing.T, project string, release, schema int) {
	t.Helper()
	want := fmt.Sprintf("release %d on schema %d, with the token token-of-%s", release, schema, project)
	for _, app := range []string{"web", "worker"} {
		s.awaitReady(t, 2, "deployment/"+project+"/"+app)
		s.awaitSaid(t, 2, want, "exec", project+"/"+app, "--", "/usr/bin/python3", "/app/shop.py", "report")
	}
	says(t, s.must(t, 2, "job", "run", project+"/nightly", "-f"), strings.Replace(want, "token-of-"+project, "***", 1))
}

func (s shipper) publish(t *testing.T, to *followed, number int, more string) {
	files := map[string]string{"/app/shop.py": string(readFile(t, s.dir+"/shop.py")), "/app/release.json": releaseFile(number, more)}
	image, err := testimage.Image(testimage.Options{Ref: "localhost/shop:1", Binary: filepath.Join(s.dir, "hello"), Files: files})
	check(t, err)
	config, err := image.ConfigFile()
	check(t, err)
	config.Config.Entrypoint = nil
	image, err = mutate.ConfigFile(image, config)
	check(t, err)

	ref, err := name.ParseReference(to.address + "/shop:1")
	check(t, err)
	check(t, remote.Write(ref, image))
}

// A small company ships one app as staging and production, through good and bad releases.
func TestShipAnApp(t *testing.T) {
	takeCores(t)
	s := newShipper(t)
	s.write("release.json", releaseFile(1, ""))
	s.git(t, "init")
	s.git(t, "add", ".")
	s.git(t, "commit", "-m", "the first release")
	for _, project := range []string{"staging", "shop"} {
		t.Setenv("MAIL_TOKEN", "token-of-"+project)
		says(t, s.deploy(t, project, 1, "").String(), "exit code 0", "deployed")
	}
	check(t, os.Unsetenv("MAIL_TOKEN")) // as in CI

	says(t, s.deploy(t, "staging", 2, "").String(), "exit code 0")
	s.wantRelease(t, "shop", 1, 1)
	s.deployUnderLoad(t)

	failed := s.deploy(t, "shop", 3, `"migration": "alter table lost add note text",`)
	refuses(t, failed, "job/shop/migrate", `relation "lost" does not exist`, "the version before is back")
	s.wantRelease(t, "shop", 2, 2)

	failed = s.deploy(t, "shop", 4, `"brokenWorker": true,`)
	refuses(t, failed, "this worker is broken", "has not gone back as a whole", "job/shop/migrate has succeeded",
		"deployment/shop/web: revision 5", "deployment/shop/worker: revision", "`peer rollback project/shop --to 4`")
	says(t, s.ask(t, 3, "", "rollback", "shop").String(), "exit code 0", "job/shop/migrate stays", "rolled back")
	s.wantRelease(t, "shop", 2, 4)
	says(t, s.must(t, 3, "history", "project/shop"), "6 *", "works", "roll back to revision 4", "\n5 ", "-dirty", "failed", "worker",
		"\n3 ", "undone", "migrate", "\n1 ", s.git(t, "rev-parse", "--short=12", "HEAD")+" ")

	oneOff := s.ask(t, 3, "", "run", "--like", "shop/web", "--rm", "--", "/usr/bin/python3", "/app/shop.py", "report")
	says(t, oneOff.String(), "exit code 0", "release 2 on schema 4, with the token token-of-shop")
	says(t, s.must(t, 3, "history", "project/shop"), "6 *")

	s.followATag(t)
	s.wantRelease(t, "staging", 2, 2)
}

// deployUnderLoad gives production its second release while visitors place orders.
func (s shipper) deployUnderLoad(t *testing.T) {
	client := clientAt(func(f func() error) error { return s.lab.Within(3, f) }, netip.AddrPortFrom(s.lab.Address(1), 80))
	client.Timeout = 2 * busy
	until(t, "the site answers", func() bool {
		_, err := get(client, "http://shop.example.com/health")
		return err == nil
	})

	visitors := visit(t, []*http.Client{client}, 10)
	says(t, s.deploy(t, "shop", 2, `"migration": "alter table tasks add if not exists note text",`).String(), "exit code 0")
	visitors.stop()
	if failed := visitors.failed.Load(); failed > 0 {
		t.Errorf("%d of %d requests have failed", failed, visitors.asked.Load())
	}

	orders := fmt.Sprint(visitors.asked.Load())
	until(t, "the worker has claimed all tasks", func() bool {
		return s.query(t, "shop", "select count(*) from tasks where not claimed") == "0"
	})
	until(t, "no claimed task is lost", func() bool { return s.query(t, "shop", "select count(*) from tasks where done = 0") == "0" })
	if got := s.query(t, "shop", "select done, count(*) from tasks group by done"); got != "1|"+orders {
		t.Errorf("want %s tasks that were done once; times|tasks:\n%s", orders, got)
	}
	if uploads := len(strings.Fields(s.must(t, 2, "exec", "shop/web", "--", "/usr/bin/ls", "/uploads"))); fmt.Sprint(uploads) != orders {
		t.Errorf("%d uploads of %s orders", uploads, orders)
	}
	s.wantRelease(t, "shop", 2, 2)
}

// followATag makes production follow a registry, and undoes an automatic update with its data.
func (s shipper) followATag(t *testing.T) {
	const columns = "select string_agg(column_name, ' ') from information_schema.columns where table_name = 'tasks' and column_name = 'note'"
	registry := s.startRegistry(t)
	s.publish(t, registry, 5, "")
	s.must(t, 1, "deploy", "-n", "shop", "-f", s.dir+"/compose.yaml", "-f", s.dir+"/follow.yaml")
	says(t, s.ask(t, 2, "", "update", "shop").String(), "exit code 0", "Nothing changes")

	s.publish(t, registry, 6, `"migration": "alter table tasks drop if exists note",`)
	s.awaitUpdate(t, 2, "project/shop")
	s.wantRelease(t, "shop", 6, 6)
	if history := s.must(t, 2, "history", "project/shop"); strings.Count(history, "update to") != 1 || s.query(t, "shop", columns) != "" {
		t.Errorf("want one update, which drops the column:\n%s", history)
	}

	s.must(t, 2, "rollback", "shop", "--with-data", "--yes")
	s.wantRelease(t, "shop", 5, 5)
	if got := s.query(t, "shop", columns); got != "note" {
		t.Errorf("after the rollback with data, the column is %q", got)
	}

	says(t, s.ask(t, 3, "", "update", "shop").String(), "exit code 0", "updated")
	s.wantRelease(t, "shop", 6, 6)
}

// tinyProject returns a deployment that waits for a job, which exits with a code after two seconds.
func tinyProject(greeting string, code int) string {
	return fmt.Sprintf(`{kind: Job, name: migrate, namespace: tiny, spec: {containers: {app: {image: %[1]q, env: {GREETING: %[2]s},
  args: [--exit-after=2s, --exit-code=%[3]d]}}}}
---
{kind: Deployment, name: web, namespace: tiny, spec: {dependsOn: [job/tiny/migrate],
  containers: {app: {image: %[1]q, env: {GREETING: %[2]s}}}}}
`, helloImage, greeting, code)
}

func TestAKilledDeployGoesBackOnce(t *testing.T) {
	c := need(t)
	c.remove(t, "deployment/tiny/web", "job/tiny/migrate")
	file := writeFile(t, filepath.Join(t.TempDir(), "tiny.yaml"), []byte(tinyProject("one", 0)))
	c.must(t, 1, "deploy", "-f", file)

	writeFile(t, file, []byte(tinyProject("two", 3)))
	deploy := exec.CommandContext(t.Context(), c.peer, "--socket", c.lab.Socket(1), "deploy", "-f", file)
	out, err := deploy.StdoutPipe()
	check(t, err)
	check(t, deploy.Start())
	_, err = bufio.NewReader(out).ReadString('\n')
	check(t, err)
	check(t, deploy.Process.Kill())
	_ = deploy.Wait() // it was killed
	check(t, c.lab.KillPeer(1))
	c.laboratory(t, "start", "1")

	c.awaitSaid(t, 2, "undone", "history", "project/tiny")
	history := c.awaitSaid(t, 2, "works", "history", "project/tiny").out
	if says(t, history, "loop-trial", "undone", "exited with code 3"); strings.Count(history, "undo the failed") != 1 {
		t.Errorf("want one way back:\n%s", history)
	}

	c.apply(t, 2, "alice", "{kind: Config, name: newer, namespace: tiny, spec: {values: {a: b}}}")
	says(t, c.must(t, 2, "rollback", "tiny"), "config/tiny/newer deleted")
	c.must(t, 2, "delete", "project/tiny")
	c.awaitGone(t, 2, "deployment/tiny/web")
	c.must(t, 2, "rollback", "project/tiny")
	says(t, c.must(t, 2, "get", "tiny/web", "-o", "yaml"), "GREETING: one")
	refuses(t, c.ask(t, 2, "", "rollback", "project/tiny"), "has gone back to revision")
	says(t, c.must(t, 2, "history", "project/tiny"), " deleted ")
}

func TestADeployExplainsAWorkerThatWentBackAlone(t *testing.T) {
	c := need(t)
	c.remove(t, "deployment/solo/web", "job/solo/migrate")
	project := func(greeting string) string { return strings.ReplaceAll(tinyProject(greeting, 0), "tiny", "solo") }
	file := writeFile(t, filepath.Join(t.TempDir(), "solo.yaml"), []byte(project("one")))
	c.must(t, 1, "deploy", "-f", file)

	const crashes = "env: {GREETING: two}, args: [--listen=, --exit-after=100ms, --exit-code=3]}}}}"
	writeFile(t, file, []byte(strings.Replace(project("two"), "env: {GREETING: two}}}}}", crashes, 1)))
	failed := c.ask(t, 1, "", "deploy", "-f", file)
	refuses(t, failed, "the pods are back at revision 1", "    | hello: ", "as a whole, since job/solo/migrate has succeeded",
		"deployment/solo/web: revision 1; its pods went back by themselves")
}

// deployInAMixedCluster has a deploy of today's program fail, at the older peer of m1 and at the newer one of m2.
func (c *cluster) deployInAMixedCluster(t *testing.T) {
	today := *c
	today.peer = built.peer
	file := writeFile(t, filepath.Join(t.TempDir(), "tiny.yaml"), []byte(tinyProject("one", 0)))
	c.must(t, 2, "deploy", "-f", file)

	writeFile(t, file, []byte(tinyProject("two", 3)))
	for n := 1; n <= 2; n++ {
		refuses(t, today.ask(t, n, "", "deploy", "-f", file), "exited with code 3", "the version before is back")
	}
	until(t, "m4 has the revisions and their outcomes", func() bool {
		return regexp.MustCompile(`(?s)5 \*.*works.*undone`).MatchString(today.must(t, 4, "history", "project/tiny"))
	})
	today.must(t, 1, "delete", "project/tiny")
	c.awaitGone(t, 1, "deployment/tiny/web")
}
