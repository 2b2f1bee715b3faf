//go:build system

package e2e

import (
	"bufio"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"starling.dev/starling/test/dockertest"
)

// homeServer is a lab whose first machine also runs the Compose project home in Docker.
type homeServer struct {
	*cluster
	docker dockertest.Daemon
	// project is the directory of the Compose file.
	project string
}

// homeImage has a VOLUME. Only Docker has the image.
const homeImage = "localhost/home:1"

// homeDatabase is a service. PROGRAMS stands for the mounts with this computer's programs.
var homeDatabase = fmt.Sprintf(`
  db:
    image: %s
    restart: on-failure:7
    user: "65534"
    stop_signal: SIGINT
    entrypoint: [/bin/sh, -c, %q]
    ports: ["5432:5432"]
    volumes: ["rows:/data", PROGRAMS]
`, homeImage, strings.ReplaceAll(postgres.script, "$", "$$"))

// newHomeServer starts the project. In its services, SHARED stands for a directory of the machine. MAY_PASS is a command that
// succeeds in Docker, and here only once that directory has the file ok.
func newHomeServer(t testing.TB, nodes int, services string) homeServer {
	c, _ := newLab(t, built.peer, nodes)
	if err := c.lab.Up(t.Context()); err != nil {
		t.Fatal(err)
	}
	h := homeServer{cluster: c, project: filepath.Join(t.TempDir(), "home")}
	h.docker = dockertest.StartOn(t, labName, 1)
	check(t, os.Mkdir(h.project, 0o755))

	var programs []string
	for _, dir := range []string{"/usr", "/bin", "/lib", "/lib64", "/etc/passwd"} {
		if _, err := os.Stat(dir); err == nil {
			programs = append(programs, fmt.Sprintf(`"%s:%[1]s:ro"`, dir))
		}
	}
	services = strings.NewReplacer("PROGRAMS", strings.Join(programs, ", "), "SHARED", h.project+"-shared",
		"MAY_PASS", "grep -q NoNewPrivs:.0 /proc/self/status || test -e /shared/ok").Replace(services)
	check(t, os.WriteFile(h.project+"/compose.yaml", []byte("volumes: {rows: {}}\nservices:"+services), 0o644))

	h.shell(t, "mkdir -p image/data; chown 65534 image/data; cp "+filepath.Join(c.dir, "hello")+" image")
	h.buildImage(t, "running")
	h.shell(t, "docker-compose up -d")
	return h
}

// buildImage gives the image's tag to a version.
func (h homeServer) buildImage(t testing.TB, version string) {
	h.shell(t, "echo "+version+" >image/version; tar -C image -c . | docker import -c 'VOLUME /state' -c 'ENV PATH=/usr/bin' - "+homeImage)
	h.shell(t, "docker tag "+homeImage+" registry.test/home:1")
}

// shell runs a script on the machine, in the project's directory.
func (h homeServer) shell(t testing.TB, script string) string {
	t.Helper()
	return h.docker.InNetwork(t, "sh", "-ec", "cd "+h.project+"; "+script)
}

// takeover returns the command.
func (h homeServer) takeover(flags ...string) *exec.Cmd {
	return h.docker.Command(append([]string{h.peer, "--socket", h.lab.Socket(1), "deploy", h.project, "--from-docker"}, flags...)...)
}

// takeOver runs a takeover that has to succeed.
func (h homeServer) takeOver(t testing.TB, flags ...string) answer {
	t.Helper()
	a := finish(t, h.takeover(flags...))
	if a.code != 0 {
		t.Fatal(a)
	}
	return a
}

// disturb runs a takeover, and calls do when that first says a text.
func (h homeServer) disturb(t *testing.T, at string, do func(*os.Process) error) (said string) {
	t.Helper()
	cmd := h.takeover()
	out, err := cmd.StderrPipe()
	check(t, err)
	check(t, cmd.Start())

	for lines := bufio.NewScanner(out); lines.Scan(); said += lines.Text() + "\n" {
		if !strings.Contains(said, at) && strings.Contains(lines.Text(), at) {
			check(t, do(cmd.Process))
		}
	}
	_ = cmd.Wait() // it fails
	says(t, said, at)
	return said
}

// rows writes to the database at its published port, from the last machine.
func (h homeServer) rows(t testing.TB, address string) *writer {
	w := &writer{engine: postgres, c: h.cluster, from: h.lab.Nodes()}
	w.address.Store(address + ":5432")
	w.start(t)
	w.missing(t)
	return w
}

// dockerHas checks whether the database runs in Docker, and its restart policy.
func (h homeServer) dockerHas(t *testing.T, state string) {
	t.Helper()
	says(t, h.shell(t, "docker inspect -f '{{.State.Status}} {{with .HostConfig.RestartPolicy}}{{.Name}}:{{.MaximumRetryCount}}{{end}}' "+
		"home_db_1"), state)
}

// onlyDockerServes checks the state after a fallback.
func (h homeServer) onlyDockerServes(t *testing.T, w *writer, after string) {
	t.Helper()
	h.dockerHas(t, "running on-failure:7")
	if pods := h.must(t, 1, "get", "pods", "-n", "home", "-o", "name"); pods != "" {
		t.Fatalf("after %s, these run beside Docker:\n%s", after, pods)
	}
	w.keepsAll(t, after)
}
