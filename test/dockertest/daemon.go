package dockertest

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"starling.dev/starling/internal/syncs"
)

// Daemon is a Docker daemon of a test's own.
type Daemon struct {
	socket string
	pid    int // of a process in its namespaces
}

// Start runs Debian's dockerd in new namespaces. Its network has no way out, it sees no other containerd, and its
// processes and mounts end with it.
func Start(t testing.TB) Daemon {
	t.Helper()
	return start(t, "unshare", "--net")
}

// StartOn is like [Start], but in the network of a lab's machine.
func StartOn(t testing.TB, lab string, machine int) Daemon {
	t.Helper()
	return start(t, "nsenter", fmt.Sprintf("--net=/run/netns/starling-lab.%s.%d", lab, machine))
}

// start runs the daemon through a program whose flag chooses the network.
func start(t testing.TB, program, network string) Daemon {
	t.Helper()
	for _, program := range []string{"dockerd", "docker", "docker-compose"} {
		if _, err := exec.LookPath(program); err != nil {
			t.Skipf("%s is missing; run scripts/packages test", program)
		}
	}

	dir, err := os.MkdirTemp("", "docker") // the paths of sockets are limited
	check(t, err)
	d, cgroup := Daemon{socket: filepath.Join(dir, "socket")}, filepath.Base(dir)
	check(t, os.WriteFile(dir+"/daemon.json", []byte(`{"deprecated-key-path": "`+dir+`/key.json"}`), 0o600))
	log, err := os.Create(dir + "/log")
	check(t, err)

	daemon := exec.Command(program, network, "sh", "-ec", `
		mount --make-rprivate /; mount -t proc proc /proc; mount -t tmpfs tmpfs /run; ip link set lo up
		dockerd "$@" & wait`, "sh",
		"--config-file", dir+"/daemon.json", "--data-root", dir+"/data", "--host", "unix://"+d.socket,
		"--host", "unix:///run/docker.sock", // in its own /run, for containers that mount it
		"--exec-opt", "native.cgroupdriver=cgroupfs", "--cgroup-parent", "/"+cgroup)
	daemon.Stdout, daemon.Stderr = log, log
	daemon.SysProcAttr = &syscall.SysProcAttr{
		Cloneflags: syscall.CLONE_NEWNS | syscall.CLONE_NEWPID,
	}
	check(t, daemon.Start())
	d.pid = daemon.Process.Pid

	t.Cleanup(func() {
		check(t, daemon.Process.Kill())
		_ = daemon.Wait() // it reports the signal
		if text, _ := os.ReadFile(log.Name()); t.Failed() {
			t.Logf("the end of Docker's log:\n%s", text[max(len(text)-1500, 0):])
		}

		for _, pattern := range []string{"/*/" + cgroup + "/*", "/*/" + cgroup, "/" + cgroup + "/*", "/" + cgroup} {
			found, _ := filepath.Glob("/sys/fs/cgroup" + pattern)
			for _, path := range found {
				_ = syscall.Rmdir(path) // most are files
			}
		}
		check(t, log.Close())
		check(t, os.RemoveAll(dir))
	})

	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	for d.command("docker", "version").Run() != nil {
		if !syncs.After(ctx, 100*time.Millisecond) {
			t.Fatal("Docker does not answer")
		}
	}
	return d
}

// Host returns the value of DOCKER_HOST that leads to the daemon.
func (d Daemon) Host() string { return "unix://" + d.socket }

// Command returns a command that runs in the daemon's network, and whose docker calls the daemon.
func (d Daemon) Command(args ...string) *exec.Cmd {
	return d.command("nsenter", append([]string{"--net", "--target", strconv.Itoa(d.pid)}, args...)...)
}

func (d Daemon) command(program string, args ...string) *exec.Cmd {
	cmd := exec.Command(program, args...)
	cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "HOME=" + filepath.Dir(d.socket), "DOCKER_HOST=" + d.Host()}
	return cmd
}

// Must runs a client of the daemon, and returns its output.
func (d Daemon) Must(t testing.TB, program string, args ...string) string {
	t.Helper()
	return output(t, d.command(program, args...))
}

func output(t testing.TB, cmd *exec.Cmd) string {
	t.Helper()
	var complaints strings.Builder
	cmd.Stderr = &complaints

	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s: %v\n%s%s", cmd, err, out, &complaints)
	}
	return string(out)
}

// InNetwork is like Must, for a command in the daemon's network.
func (d Daemon) InNetwork(t testing.TB, command ...string) string {
	t.Helper()
	return output(t, d.Command(command...))
}

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
