//go:build system

package e2e

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"starling.dev/starling/api"
)

// workshop returns a directory with the tests' program, and gives podman and buildah an empty store.
func (c *cluster) workshop(t *testing.T) (dir string, write func(name, text string)) {
	t.Helper()
	top, err := os.MkdirTemp("", "build") // podman limits the length of this path
	program, failed := os.ReadFile(filepath.Join(c.dir, "hello"))
	dir = filepath.Join(top, "Corner_Shop")
	if err := cmp.Or(err, failed, os.Mkdir(dir, 0o755)); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(top) })
	write = func(name, text string) {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	write("hello", string(program))
	write("../storage.conf", fmt.Sprintf("[storage]\ndriver = 'vfs'\nrunroot = '%s/run'\ngraphroot = '%[1]s/root'\n", top))
	t.Setenv("CONTAINERS_STORAGE_CONF", filepath.Join(top, "storage.conf"))
	return dir, write
}

const dockerfile = "FROM scratch\nCOPY hello /hello\nEXPOSE 8080\nENTRYPOINT [\"/hello\"]\n"

// greets checks the number of pods whose names have a prefix, and their greeting.
func (c *cluster) greets(t *testing.T, n int, prefix string, count int, greeting string) {
	t.Helper()
	var pods []string
	until(t, fmt.Sprint(count, " pods"), func() bool {
		pods = regexp.MustCompile(`pod/`+prefix+`\S*`).FindAllString(c.must(t, n, "get", "pods", "-o", "name"), -1)
		return len(pods) == count
	})
	for _, pod := range pods {
		var a answer
		until(t, pod+" listens", func() bool {
			a = c.ask(t, n, "", "exec", pod, "--", "/hello", "--get", "http://[::1]:8080/")
			return a.code == 0
		})
		says(t, a.out, greeting+" from")
	}
}

func TestDeployADockerfile(t *testing.T) {
	c := need(t)
	c.remove(t, "deployment/corner-shop")
	dir, write := c.workshop(t)
	deploy := func(code int, more string, parts ...string) {
		t.Helper()
		write("Dockerfile", dockerfile+more)
		a := c.ask(t, 1, "", "deploy", dir, "--builder", "podman")
		says(t, a.String(), append([]string{fmt.Sprint("exit code ", code)}, parts...)...)
	}
	refuses(t, c.ask(t, 1, "", "deploy", dir), "found no compose.yaml or Dockerfile")
	deploy(1, "COPY missing /\n", "nothing was deployed")
	deploy(0, "", "sent 1 of 1 layers", "pod/corner-shop-", ": ready")
	c.must(t, 1, "scale", "deployment/corner-shop", "2")
	deploy(0, "COPY Dockerfile /\nENV GREETING=salut\n", "sent 1 of 2 layers")
	c.greets(t, 1, "corner-shop", 2, "salut")
	says(t, c.must(t, 1, "restart", "corner-shop"), "-0 changed", "-1 changed")
	good := api.Fields(c.current(t, 1, "deployment/corner-shop").GetObject().GetFields()).String("spec.containers.app.image")
	write("Dockerfile", strings.Replace(dockerfile, "8080", "9090", 1)+`CMD ["--no-such-flag"]`)
	says(t, c.ask(t, 1, "", "deploy", dir, "--builder", "podman").String(),
		"exit code 1", "sent 0 of 1 layers", "when port 8080 answers", "exited with code 2", "the version before is back")
	c.greets(t, 1, "corner-shop", 2, "salut")
	// The tag means the broken image now, and no pod holds the good one.
	c.must(t, 1, "scale", "deployment/corner-shop", "0")
	c.greets(t, 1, "corner-shop", 0, "")
	if removed := c.must(t, 1, "image", "prune"); strings.Contains(removed, good[strings.Index(good, "@"):]) {
		t.Errorf("the deployment's image is gone:\n%s", removed)
	}
}

// The health check fails only after --timeout, when the start period of its image is over.
func TestDeployWaitsForTheHealthcheckOfADockerfile(t *testing.T) {
	c := need(t)
	c.remove(t, "deployment/slow")
	dir, write := c.workshop(t)
	write("Dockerfile", dockerfile+`CMD ["--fail-ready"]
HEALTHCHECK --interval=1s --timeout=1s --start-period=17s --retries=1 CMD ["/hello", "--get", "http://[::1]:8080/ready"]
`)

	a := c.ask(t, 1, "", "deploy", dir, "--builder", "podman", "--name", "slow", "--timeout", "15s")
	says(t, a.String(), "exit code 1", "the readiness probe of container app (/hello --get http://[::1]:8080/ready) fails")
}

func TestVolumeOfADockerfileIsKept(t *testing.T) {
	c := need(t)
	c.remove(t, "deployment/notes", "volume/notes-0-var-notes")
	dir, write := c.workshop(t)
	write("Dockerfile", dockerfile+"VOLUME /var/notes\n")
	c.must(t, 1, "deploy", dir, "--builder", "podman", "--name", "notes")
	c.must(t, 1, "cp", dir+"/Dockerfile", "deployment/notes:/var/notes/a")
	readFile(t, c.data(t, 1, "notes-0-var-notes", "home").GetDir()+"/a")
}

func TestDeployAComposeFile(t *testing.T) {
	c := need(t)
	c.remove(t, "deployment/built/web", "deployment/built/worker", "job/built/check", "service/built/web", "service/built/worker", "service/built/check", "config/built/compose-objects")
	dir, write := c.workshop(t)
	write("web.Dockerfile", dockerfile+"ARG WORD\nENV GREETING=$WORD\n")
	write("compose.yaml", `name: built
services:
  web: {image: "acme/web", build: {dockerfile: web.Dockerfile, args: {WORD: moin}}}
  worker: {image: "acme/web"}
`)
	c.must(t, 3, "deploy", dir, "--builder", "buildah")
	c.greets(t, 3, "built/w", 2, "moin")
	says(t, c.must(t, 3, "deploy", dir, "--builder", "buildah", "--dry-run"), "deployment/built/web: unchanged")
	refuses(t, c.ask(t, 3, "", "logs", "worker"), "deployment/built/worker", "worker does not exist")
	write("compose.override.yaml", `services:
  web: {environment: {GREETING: ciao}}
  check: {image: "acme/web", restart: "no", command: [--exit-after=0s, --exit-code=7]}
`)
	a := c.ask(t, 3, "", "deploy", dir, "--builder", "buildah")
	says(t, a.String(), "exit code 1", "built/web changed", "code 7", "the version before is back")
	c.greets(t, 3, "built/w", 2, "moin")
	write("compose.override.yaml", `services: {check: {image: "acme/web", restart: "no", command: [--exit-after=0s, --exit-code=7]}}`)
	says(t, c.ask(t, 3, "", "deploy", dir, "--builder", "buildah").String(), "-run1-0 exited with code 7")
	const passing = `services: {check: {image: "acme/web", restart: "no", command: [--exit-after=0s]},
  web: {command: [--no-such-flag], depends_on: {check: {condition: service_completed_successfully}}}}`
	write("compose.override.yaml", passing)
	a = c.ask(t, 3, "", "deploy", dir, "--builder", "buildah")
	says(t, a.String(), "job/built/check has succeeded", "deployment/built/web: revision", "peer rollback project/built")
	says(t, c.must(t, 3, "delete", "-f", filepath.Join(dir, "compose.yaml")), "job/built/check deleted")
}

func TestToolsPushAndPull(t *testing.T) {
	c := need(t)
	c.remove(t, "pushed")
	dir, write := c.workshop(t)
	first, last := c.forward(t, 1, "registry", "0"), c.forward(t, 3, "registry", "0")
	to, from := strings.TrimPrefix(first, "http://"), strings.TrimPrefix(last, "http://")
	tool := func(name string, args ...string) string {
		t.Helper()
		a := finish(t, exec.CommandContext(t.Context(), name, args...))
		if a.code != 0 {
			t.Fatalf("%s %s: %v", name, args, a)
		}
		return strings.TrimSpace(a.out)
	}
	for _, name := range []string{"podman", "buildah"} {
		write("Dockerfile", dockerfile+"COPY Dockerfile /\nENV GREETING="+name)
		id := tool(name, "build", "--quiet", dir)
		tool(name, "push", "--tls-verify=false", id, "docker://"+to+"pushed:1")
		tool(name, "rmi", id)
		says(t, tool(name, "pull", "--quiet", "--tls-verify=false", from+"pushed:1"), id)
		tool(name, "rmi", id)
	}
	tool("skopeo", "copy", "--src-tls-verify=false", "docker://"+to+"pushed:1", "oci:"+dir+"/layout")
	tool("skopeo", "copy", "--dest-tls-verify=false", "--dest-compress-format=zstd", "oci:"+dir+"/layout", "docker://"+from+"registry.invalid/pushed:2")
	says(t, tool("skopeo", "list-tags", "--tls-verify=false", "docker://"+to+"pushed"), `"1"`)
	c.apply(t, 2, "alice", podSpec{name: "pushed", image: "registry.invalid/pushed:2", args: serve}.String())
	c.awaitReady(t, 2, "pushed")
	c.greets(t, 2, "pushed", 1, "buildah")

	stranger := exec.CommandContext(t.Context(), filepath.Join(c.dir, "hello"), "--get", first+"v2/")
	stranger.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: 65534, Gid: 65534}}
	says(t, finish(t, stranger).String(), "403")
	says(t, finish(t, exec.CommandContext(t.Context(), stranger.Path, "--get", first+"metrics")).String(), "404")
}
