//go:build system

package sites

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"
)

// noPrivileges has the lines of /proc/PID/status of a thread that has no capabilities and can gain none.
var noPrivileges = []string{
	"CapInh: 0000000000000000", "CapPrm: 0000000000000000", "CapEff: 0000000000000000", "CapAmb: 0000000000000000", "NoNewPrivs: 1",
}

// ownUser has the lines of a thread that belongs to the user for sites.
var ownUser = []string{"Uid: 65521 65521 65521 65521", "Gid: 65521 65521 65521 65521", "Groups:"}

func TestProcessHasItsOwnUserAndNoFiles(t *testing.T) {
	needConfinement(t)
	w := &world{t: t, http: freePort(t), https: freePort(t)}
	dir := peerFiles(t)

	_, pid := w.startProcess(filepath.Join(dir, "s"), "--groups=0,4", "--inh-caps=+chown", "--ambient-caps=+chown")

	checkStatus(t, pid, ownUser)
	checkStatus(t, pid, noPrivileges)
	checkNoFiles(t, pid, dir)
}

// By default, the systemd unit does not let the peer change users.
func TestProcessThatMustStayRootHasNoFilesAndSaysSo(t *testing.T) {
	needConfinement(t)
	w := &world{t: t, http: freePort(t), https: freePort(t)}
	dir := peerFiles(t)

	p, pid := w.startProcess(filepath.Join(dir, "s"), "--bounding-set=-setuid,-setgid")

	checkStatus(t, pid, noPrivileges)
	checkNoFiles(t, pid, dir)
	deadline := time.After(20 * time.Second)
	for ticker := time.NewTicker(10 * time.Millisecond); !strings.Contains(p.Report().Unconfined, "become user 65521"); {
		select {
		case <-deadline:
			t.Fatalf("the report is %+v", p.Report())
		case <-ticker.C:
		}
	}
}

// A server in the test's process is root, as that of an earlier release is.
func TestProcessReplacesOneThatIsRoot(t *testing.T) {
	needConfinement(t)
	w := newWorld(t, nil)
	w.pod("web", says("root"))
	w.serve(named("a", nil, to("/", "web")))
	w.await("root")

	_, pid := w.startProcess(w.server.cfg.Socket)

	checkStatus(t, pid, ownUser)
}

func needConfinement(t *testing.T) {
	t.Helper()
	if os.Geteuid() != 0 {
		t.Skip("changing users needs root")
	}
	if _, _, err := syscall.AllThreadsSyscall(syscall.SYS_GETPID, 0, 0, 0); err != 0 {
		t.Skip("a program with cgo can't change the capabilities of all its threads")
	}
}

// peerFiles returns a directory with a key and a socket.
func peerFiles(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "key"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	socket, err := net.Listen("unix", filepath.Join(dir, "peer.sock"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { socket.Close() })
	return dir
}

// startProcess starts the process through setpriv(1) with the flags, and returns once it serves a site.
func (w *world) startProcess(socket string, flags ...string) (p *Process, pid int) {
	w.t.Helper()
	started := make(chan *exec.Cmd, 1) // the process is started once
	p = NewProcess(func() *exec.Cmd {
		cmd := exec.Command("setpriv", append(flags, os.Args[0], "sites")...)
		started <- cmd
		return cmd
	}, Settings{HTTP: w.http, HTTPS: w.https, Socket: socket}, slog.New(slog.DiscardHandler))

	pods := &world{t: w.t, pods: map[string][]netip.AddrPort{}}
	pods.pod("web", says("confined"))
	err := p.Set(State{
		Sites: []Site{named("a", nil, to("/", "web"))},
		Pods:  pods.web(),
	})
	if err != nil {
		w.t.Fatal(err)
	}

	go p.Run(w.t.Context())
	w.await("confined")
	w.t.Cleanup(func() { Stop(socket) })
	return p, (<-started).Process.Pid
}

// checkStatus checks that the status of each thread of a process has the lines.
func checkStatus(t *testing.T, pid int, want []string) {
	t.Helper()
	threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/status", pid))
	if len(threads) == 0 {
		t.Fatal("the process has ended")
	}

	for _, file := range threads {
		status, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		has := map[string]bool{}
		for line := range strings.Lines(string(status)) {
			has[strings.Join(strings.Fields(line), " ")] = true
		}
		for _, line := range want {
			if !has[line] {
				t.Fatalf("%s lacks %q:\n%s", file, line, status)
			}
		}
	}
}

// checkNoFiles checks that no path leads from a process to the files of peerFiles, or to any other.
func checkNoFiles(t *testing.T, pid int, dir string) {
	t.Helper()
	for _, start := range []string{"root", "cwd"} {
		start = fmt.Sprintf("/proc/%d/%s/", pid, start)
		for _, name := range []string{"key", "peer.sock"} {
			if _, err := os.Stat(filepath.Join(start, dir, name)); !errors.Is(err, fs.ErrNotExist) {
				t.Errorf("%s is reachable from %s: %v", name, start, err)
			}
		}
		if files, _ := os.ReadDir(start); len(files) > 0 {
			t.Errorf("%s has the files %v", start, files)
		}
	}

	descriptors, _ := filepath.Glob(fmt.Sprintf("/proc/%d/fd/*", pid))
	for _, fd := range descriptors {
		if info, err := os.Stat(fd); err == nil && info.IsDir() {
			t.Errorf("%s is a directory, which leads out of the root", fd)
		}
	}
}
