//go:build system

package e2e

import (
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"starling.dev/starling/client"
	"starling.dev/starling/sim/lab"
)

func TestPurgeLeavesNothing(t *testing.T) {
	c := need(t)
	g := c.guest(t)
	g.flags = slices.DeleteFunc(g.flags, func(f string) bool { return strings.HasPrefix(f, "--containerd=") })
	g.start(t, "up", "--cluster=other")
	c.runPodAt(t, g.socket)
	if a := g.run(t, g.with("leave")...); a.code != 0 {
		t.Fatal(a)
	}
	g.stop(t, syscall.SIGTERM)
	says(t, g.run(t, g.with("leave", "--purge")...).String(), "exit code 0", "already out of the cluster")
	if _, err := os.Stat(g.data); err == nil {
		t.Errorf("%s is left", g.data)
	}
	if left := processesOf(t, g.data, c.lab.Namespace(guestNumber)); len(left) > 0 {
		t.Errorf("processes are left: %q", left)
	}
}

func TestOnePurgeEndsAPeerInTheForeground(t *testing.T) {
	c := need(t)
	for name, leavesFirst := range map[string]bool{"at once": false, "after it has left": true} {
		t.Run(name, func(t *testing.T) {
			g := c.guest(t)
			says(t, g.join(t, c.invite(t, 1)).String(), "exit code 0")
			g.start(t, "up")
			c.awaitMachines(t, machines+1)
			if leavesFirst {
				says(t, g.run(t, g.with("leave")...).String(), "exit code 0", "you can stop it now")
			}

			a := g.run(t, g.with("leave", "--purge")...)
			if a.code != 0 || strings.Contains(a.String(), "you can stop it now") || strings.Contains(a.String(), "peer machine remove") {
				t.Fatal(a)
			}
			if _, err := os.Stat(g.data); err == nil || alive(int64(g.cmd.Process.Pid)) {
				t.Errorf("the peer or %s is left", g.data)
			}
			c.awaitMachines(t, machines)
		})
	}
}

// The lab can be removed even if containerd has died, because containers outlive it.
func TestLabDownAfterContainerdDied(t *testing.T) {
	c := built
	name := labName + "x"
	down := func() {
		if a := c.program(t, "", "lab", "down", "--name", name); a.code != 0 {
			t.Error(a)
		}
	}
	if a := c.program(t, "", "lab", "up", "--name", name, "--nodes", "1"); a.code != 0 {
		t.Fatal(a)
	}
	defer down()
	c.runPodAt(t, client.LabSocket(name, 1))
	if raw, err := os.ReadFile(filepath.Join(lab.DataDir, name, "containerd/containerd.pid")); err == nil { // otherwise the lab uses the system's
		pid, err := strconv.Atoi(string(raw))
		if err != nil {
			t.Fatal(err)
		}
		if err := syscall.Kill(pid, syscall.SIGKILL); err != nil {
			t.Fatal(err)
		}
	}
	down()
	if left := processesOf(t, "starling-"+name); len(left) > 0 {
		t.Errorf("processes are left: %q", left)
	}
}

// runPodAt starts a pod in a cluster of a single machine.
func (c *cluster) runPodAt(t *testing.T, socket string) {
	t.Helper()
	for _, step := range []struct{ input, command string }{
		{"", "image load -f " + c.archive(helloImage)},
		{podSpec{name: "remains", args: serve}.String(), "apply -f -"},
		{"", "wait remains"},
	} {
		if a := c.program(t, step.input, append([]string{"--socket", socket}, strings.Fields(step.command)...)...); a.code != 0 {
			t.Fatal(step.command, a)
		}
	}
}

// processesOf returns the command lines that contain one of the strings.
func processesOf(t *testing.T, things ...string) (found []string) {
	t.Helper()
	lines, err := filepath.Glob("/proc/[0-9]*/cmdline")
	if err != nil {
		t.Fatal(err)
	}
	for _, file := range lines {
		line, _ := os.ReadFile(file) // it may have ended
		if slices.ContainsFunc(things, func(s string) bool { return strings.Contains(string(line), s) }) {
			found = append(found, strings.ReplaceAll(string(line), "\x00", " "))
		}
	}
	return found
}
