//go:build system

package e2e

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"starling.dev/starling/client"
	"starling.dev/starling/netstack/linux/lan"
	"starling.dev/starling/sim/lab"
)

// guestNumber is the number of a machine that only tests of starting and joining use.
const guestNumber = machines + 1

// guest is a fourth machine on the lab's LAN. Its files are where the lab keeps its machines, so that `lab
// down` removes what a killed test run left of it.
type guest struct {
	c      *cluster
	name   string
	data   string
	socket string
	flags  []string
	// tunnels holds its flags for WireGuard, which is off as on the lab's machines.
	tunnels []string
	cmd     *exec.Cmd // nil while its peer isn't running
	log     safeBuffer
}

// guest adds an empty machine to the LAN until the test ends.
func (c *cluster) guest(t *testing.T) *guest {
	t.Helper()
	if err := c.lan(t).Up(t.Context()); err != nil {
		t.Fatal(err)
	}
	dir := filepath.Join(lab.DataDir, labName, fmt.Sprint(guestNumber))
	if err := os.MkdirAll(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	g := &guest{c: c, name: lab.Name(guestNumber), data: filepath.Join(dir, "data"), socket: client.LabSocket(labName, guestNumber)}
	g.flags = []string{
		"--data=" + g.data, "--listen-socket=" + g.socket, "--scope=" + c.lab.Namespace(guestNumber),
		"--containerd=" + c.containerd(t), "--machine-id=guest",
	}
	g.tunnels = []string{"--wireguard=false"}
	t.Cleanup(func() {
		if t.Failed() {
			own := "machine/" + g.name
			t.Logf("the guest of itself: %v%v%v%v", g.ask(t, "status", own), g.ask(t, "why", own), g.ask(t, "events", own), g.ask(t, "history", own))
			t.Logf("log of the guest:\n%s", g.log.String())
		}
		g.stop(t, syscall.SIGKILL)
		if strings.Contains(c.must(t, 1, "machine", "ls"), g.name) {
			c.must(t, 1, "machine", "remove", g.name)
			c.awaitMachines(t, machines)
		}
		if a := g.run(t, g.with("leave", "--purge", "--yes")...); a.code != 0 {
			t.Errorf("remove the guest: %v", a)
		}
		if err := os.RemoveAll(dir); err != nil {
			t.Error(err)
		}
	})
	return g
}

// newcomer returns a guest that has joined through machine n. It has the tests' image and a label.
func (c *cluster) newcomer(t *testing.T, n int, label string) *guest {
	t.Helper()
	g := c.guest(t)
	if a := g.join(t, c.invite(t, n)); a.code != 0 {
		t.Fatal(a)
	}
	g.start(t, "up")
	c.awaitMachines(t, machines+1)
	if a := g.ask(t, "image", "load", "-f", c.archive(helloImage)); a.code != 0 {
		t.Fatal(a)
	}
	c.must(t, 1, "machine", "label", g.name, label)
	return g
}

// lan returns the lab's LAN, including the guest.
func (c *cluster) lan(t testing.TB) *lan.LAN {
	t.Helper()
	l, err := lan.New(lan.Config{Name: labName, Nodes: guestNumber})
	if err != nil {
		t.Fatal(err)
	}
	return l
}

// containerd returns the socket of the containerd that the lab's machines use.
func (c *cluster) containerd(t *testing.T) string {
	t.Helper()
	raw, err := os.ReadFile(filepath.Join(lab.DataDir, labName, "lab.json"))
	if err != nil {
		t.Fatal(err)
	}
	var file struct{ Socket string }
	if err := json.Unmarshal(raw, &file); err != nil {
		t.Fatal(err)
	}
	return file.Socket
}

// with adds the guest's flags to a command of the daemon. Flags in args take precedence.
func (g *guest) with(args ...string) []string {
	all := append([]string{args[0]}, g.flags...)
	if args[0] != "leave" {
		all = append(all, "--name="+g.name)
		all = append(all, g.tunnels...)
	}
	return append(all, args[1:]...)
}

func (g *guest) command(ctx context.Context, args ...string) *exec.Cmd {
	return exec.CommandContext(ctx, g.c.peer, args...)
}

// run runs a command on the guest until it ends.
func (g *guest) run(t *testing.T, args ...string) answer {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.WithoutCancel(t.Context()), patience)
	defer cancel()
	return g.finish(t, g.command(ctx, args...))
}

func (g *guest) finish(t *testing.T, cmd *exec.Cmd) (a answer) {
	t.Helper()
	// A program gets the network namespace of the thread that starts it.
	if err := g.c.lab.Within(guestNumber, func() error { a = finish(t, cmd); return nil }); err != nil {
		t.Fatal(err)
	}
	return a
}

// ask runs a command at the guest's own peer.
func (g *guest) ask(t *testing.T, args ...string) answer {
	t.Helper()
	return g.c.program(t, "", append([]string{"--socket", g.socket}, args...)...)
}

// awaitRemoval waits until the guest's peer ends because its machine was removed.
func (g *guest) awaitRemoval(t *testing.T) {
	t.Helper()
	cmd := g.cmd
	g.cmd = nil
	ended := make(chan error, 1)
	go func() { ended <- cmd.Wait() }()
	select {
	case <-ended: // the exit code is checked below
	case <-time.After(patience):
		_ = cmd.Process.Kill() // it may just have ended
		t.Fatalf("the guest's peer does not end:\n%s", g.log.String())
	}
	if code := cmd.ProcessState.ExitCode(); code != 6 {
		t.Errorf("the guest's peer ended with %d", code)
	}
	says(t, g.log.String(), "this machine was removed from the cluster", "peer leave --purge")
}

// start starts the guest's peer, and waits until the machine is ready.
func (g *guest) start(t *testing.T, args ...string) {
	t.Helper()
	g.begin(t, args...)
	until(t, "the guest is ready", func() bool {
		if !alive(int64(g.cmd.Process.Pid)) {
			t.Fatalf("the guest's peer ended:\n%s", g.log.String())
		}
		a := g.ask(t, "machine", "ls", "-o", "json")
		return a.code == 0 && guestReady(t, a.out)
	})
}

// begin starts the guest's peer.
func (g *guest) begin(t *testing.T, args ...string) {
	t.Helper()
	g.cmd = g.command(context.WithoutCancel(t.Context()), g.with(args...)...)
	g.cmd.Stdout, g.cmd.Stderr = &g.log, &g.log
	g.cmd.WaitDelay = time.Second // the process that serves sites outlives the peer
	if err := g.c.lab.Within(guestNumber, g.cmd.Start); err != nil {
		t.Fatal(err)
	}
	pid := fmt.Sprint(g.cmd.Process.Pid)
	if err := os.WriteFile(filepath.Join(filepath.Dir(g.data), "pid"), []byte(pid), 0o600); err != nil {
		t.Fatal(err)
	}
}

func guestReady(t *testing.T, list string) bool {
	t.Helper()
	var got struct {
		Machines []struct {
			Self  bool
			Phase string
		}
	}
	if err := json.Unmarshal([]byte(list), &got); err != nil {
		t.Fatalf("%v in %s", err, list)
	}
	for _, m := range got.Machines {
		if m.Self {
			return m.Phase == "ready"
		}
	}
	return false
}

// stop stops the guest's peer, if it runs, and returns its exit code.
func (g *guest) stop(t *testing.T, sig syscall.Signal) int {
	t.Helper()
	if g.cmd == nil {
		return 0
	}
	cmd := g.cmd
	g.cmd = nil
	if err := cmd.Process.Signal(sig); err != nil {
		t.Errorf("signal the guest's peer: %v", err)
	}
	_ = cmd.Wait() // the exit code says how it ended
	return cmd.ProcessState.ExitCode()
}

// forget deletes the guest's data directory, like a new installation.
func (g *guest) forget(t *testing.T) {
	t.Helper()
	if err := os.RemoveAll(g.data); err != nil {
		t.Fatal(err)
	}
}

// join makes the guest join with a token. extra holds further flags.
func (g *guest) join(t *testing.T, token string, extra ...string) answer {
	t.Helper()
	return g.run(t, g.with(append([]string{"join", "--no-run", "--token", token}, extra...)...)...)
}

// invite returns a new token from machine n.
func (c *cluster) invite(t *testing.T, n int, args ...string) string {
	t.Helper()
	line := c.must(t, n, append([]string{"invite"}, args...)...)
	_, token, found := strings.Cut(strings.TrimSpace(line), "--token ")
	if !found {
		t.Fatalf("invite printed %q", line)
	}
	return token
}

// safeBuffer is a buffer that a process can write while a test reads.
type safeBuffer struct {
	mu  sync.Mutex // guards buf
	buf bytes.Buffer
}

func (b *safeBuffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.buf.Write(p)
}

func (b *safeBuffer) String() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.buf.String()
}
