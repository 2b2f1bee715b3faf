//go:build system

package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"starling.dev/starling/sched"
)

// here returns a pod that may only run on the machine with the label.
func here(name, label string) podSpec {
	return podSpec{name: name, args: serve, memory: "32Mi", require: label + ": yes", more: "  onLoss: wait\n"}
}

// label labels a machine until the test ends.
func (c *cluster) label(t *testing.T, machine, label string) {
	t.Helper()
	c.must(t, 1, "machine", "label", machine, label+"=yes")
	t.Cleanup(func() { c.must(t, 1, "machine", "label", machine, label+"-") })
}

// silentMachine cuts the power of m3, which runs two pods.
func silentMachine(t *testing.T, c *cluster) {
	t.Helper()
	c.remove(t, "why-waits", "why-goes")
	c.label(t, "m3", "silent")
	c.apply(t, 1, "alice", set(here("why-waits", "silent"), here("why-goes", "silent")))
	for n := 1; n <= machines; n++ {
		c.awaitReady(t, n, "why-waits")
		c.awaitReady(t, n, "why-goes")
	}
	c.awaitVoters(t)
	c.whole(t)
	c.laboratory(t, "kill", "3")
	c.awaitPhase(t, 1, "m3", "silent")
	c.awaitPhase(t, 2, "m3", "silent")
	c.must(t, 2, "delete", "why-goes")
}

func silentCauses() []cause {
	return []cause{
		{
			name: "machine silent", key: "why-waits", at: []int{1, 2},
			says: ` is on machine m3, which has been silent for [\d.]+m?s, as seen from m\d; it waits for its machine`,
			todo: "Bring the machine back. If it is permanently lost, `peer machine remove m3`",
		}, {
			name: "machine silent, asked about itself", key: "machine/m3", at: []int{1, 2},
			says: ` has been silent for [\d.]+m?s, as seen from m\d`,
			todo: "Check the machine",
		}, {
			name: "deletion on a silent machine", key: "why-goes", at: []int{1, 2},
			says: `: \w+ must be undone on m3, which has been silent for [\d.]+m?s`,
			todo: "run `peer machine remove m3`",
		},
	}
}

func machineCauses() []cause {
	return []cause{
		{
			name: "machine drained, and a pod has no other place", key: "machine/m2", stage: drainedWithAPod,
			says: `: one pod still runs there; pod/why-homeless: schedule: no machine fits: m1 has no label homeless .*; m2 is drained; m3 has no label homeless`,
			todo: "Bring m2 back with `peer machine resume m2`", step: "drained waits for pod/why-homeless",
			mend: func(t *testing.T, c *cluster, _ string) { c.must(t, 3, "machine", "resume", "m2") },
		}, {
			name: "executor silent", pod: podSpec{name: executedBy("m2"), args: serve}, at: []int{1, 3}, verdict: "progressing",
			stage: freeze,
			says:  `: schedule has been due on m2 for [\d.]+m?s, and m\d has not heard from m2 for [\d.]+m?s; another machine will take over when this one is declared silent`,
			todo:  "Check the machine",
			mend:  func(*testing.T, *cluster, string) {}, // it needs no repair
		}, {
			name: "partition minority waiting", key: "why-across", at: []int{1}, stage: cutOff,
			says: ` is on machine m2, which has been silent for .*, as seen from m1; m1 reaches no majority, ` +
				`.*; only 1 of 3 voters agree that it is silent, and moving its pods needs a majority`,
			todo: "Repair the network",
		}, {
			name: "loop refused", key: "step/why-later", stage: clash,
			says: `: register: Allow: loops "whyfirst" and "whysecond" both claim "router:why"; a resource can have only one owner`,
			todo: "Correct the error that the message describes", step: "register is blocked on m",
			mend: func(t *testing.T, c *cluster, _ string) { c.must(t, 2, "delete", "step/why-earlier") },
		}, {
			name: "disk full", key: "machine/m4", at: []int{guestNumber}, stage: fullDisk,
			// The second answer is given while the peer can't even store the first.
			says: `: (ready: the disk of \S+ has almost no free space|m4 can't write: disk is full)`,
			todo: "Free some space",
		},
	}
}

// drainedWithAPod drains m2 while it runs a pod that fits nowhere else.
func drainedWithAPod(t *testing.T, c *cluster) {
	t.Helper()
	c.remove(t, "why-homeless")
	c.label(t, "m2", "homeless")
	c.apply(t, 1, "alice", here("why-homeless", "homeless").String())
	c.awaitReady(t, 1, "why-homeless")
	c.must(t, 1, "machine", "drain", "m2")
	t.Cleanup(func() { c.must(t, 1, "machine", "resume", "m2") })
}

// executedBy returns the name of a pod whose executor, chosen by hashing, is the machine.
func executedBy(machine string) string {
	for i := 0; ; i++ {
		name := fmt.Sprintf("why-executor-%d", i)
		if sched.Executor("pod/"+name, []string{"m1", "m2", "m3"}) == machine {
			return name
		}
	}
}

// freeze pauses the peer of m2. Its connections stay open, but carry nothing.
func freeze(t *testing.T, c *cluster) {
	t.Helper()
	c.whole(t)
	pid := c.lab.PID(2)
	if err := syscall.Kill(pid, syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := syscall.Kill(pid, syscall.SIGCONT); err != nil {
			t.Error(err)
		}
	})
}

// cutOff isolates m1. A pod on the other side could run there, too.
func cutOff(t *testing.T, c *cluster) {
	t.Helper()
	c.remove(t, "why-across")
	across := podSpec{name: "why-across", args: serve, memory: "32Mi", require: "across: yes"}
	c.label(t, "m2", "across")
	c.apply(t, 1, "alice", across.String())
	c.awaitReady(t, 1, "why-across")
	across.require = ""
	c.apply(t, 1, "alice", across.String())
	c.awaitRev(t, 1, "why-across", "2")
	c.awaitVoters(t)
	c.whole(t)
	c.laboratory(t, "partition", "1/2,3")
}

// clash makes two loops claim the same outside resource during a partition, one on each side. Without the
// partition, the second would be refused.
func clash(t *testing.T, c *cluster) {
	t.Helper()
	c.remove(t, "step/why-later", "step/why-earlier")
	c.whole(t)
	c.laboratory(t, "partition", "1/2,3")
	c.apply(t, 1, "alice", "kind: Step\nname: why-earlier\nspec: {kind: Allow, loop: whyfirst, step: work, before: [ready], claims: ['router:why']}\n")
	c.apply(t, 2, "bob", "kind: Step\nname: why-later\nspec: {kind: Allow, loop: whysecond, step: work, before: [ready], claims: ['router:why']}\n")
	c.laboratory(t, "heal")
}

// fullDisk fills the disk of a guest, and then writes.
func fullDisk(t *testing.T, c *cluster) {
	t.Helper()
	g := c.guestOnTmpfs(t)
	g.start(t, "up", "--cluster=solo")
	fill(t, filepath.Join(g.data, "ballast"))
	refuses(t, g.c.writeUntilRefused(t, g.socket), "disk is full")
}

// guestOnTmpfs returns a guest with a small data directory.
func (c *cluster) guestOnTmpfs(t *testing.T) *guest {
	t.Helper()
	g := c.guest(t)
	if err := os.MkdirAll(g.data, 0o700); err != nil {
		t.Fatal(err)
	}
	if err := unix.Mount("none", g.data, "tmpfs", 0, fmt.Sprintf("size=%d", tmpfsSize)); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		g.stop(t, syscall.SIGKILL)
		if err := unix.Unmount(g.data, unix.MNT_DETACH); err != nil {
			t.Error(err)
		}
	})
	return g
}
