//go:build system

package e2e

import (
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/feature/upgrade/releasetest"
	"starling.dev/starling/sim/lab"
)

// edge runs on the member, with a secret and a service. client calls it from a manager.
const edge = `kind: Secret
name: till
spec: {values: {pin: "pin-of-the-till-7431"}}
---
kind: Deployment
name: edge
spec:
  replicas: 1
  require: {place: shop}
  containers:
    app:
      image: localhost/hello:1
      args: [--listen, "[::]:8080"]
      ports: {http: 8080}
      env: {PIN: "${secret/till:pin}"}
      probes: {readiness: {http: ":8080/ready", period: 1s, timeout: 5s}}
---
kind: Pod
name: client
spec: {require: {place: office}, containers: {app: {image: "localhost/hello:1"}}}
`

const managersOnly = `kind: Namespace
name: bank
spec: {machines: {managersOnly: true}}
---
kind: Secret
name: safe
namespace: bank
spec: {generate: {code: 32}}
`

const robot = `kind: Pod
name: robot
spec: {access: operator, require: {place: office}, containers: {app: {image: "localhost/hello:1"}}}
`

// m1, m2 and m3 begin as managers, and m4 as a member.
func TestMembers(t *testing.T) {
	c, dir := newLab(t, built.peer, 4)
	check(t, c.command(t.Context(), "lab", "up", "--name", labName, "--nodes", "4", "--members", "1", "--wireguard"))
	c.reopen(t)
	c.boot(t)
	c.must(t, 1, "machine", "label", "m3", "place=office")
	c.must(t, 1, "machine", "label", "m4", "place=shop")
	c.apply(t, 1, "alice", edge)

	for _, part := range []struct {
		name string
		run  func(*testing.T, *cluster, string)
	}{
		{"runs a pod", memberRunsPod},
		{"root only reads", rootOnMemberOnlyReads},
		{"may still have a secret", silentMemberMayHoldASecret},
		{"attaches a loop", memberAttachesDeclaredLoop},
		{"keeps a volume", volumeVisitsMember},
		{"demotion", managerIsDemoted},
		{"upgrade", membersAreUpgraded},
		{"first user", oldestManagerAddsTheFirstUser},
		{"calls against the rules", memberCallsEverything},
		{"pod moves off", podLeavesMember},
		{"writes against the rules", memberWritesEverything},
		{"leaves", membersLeave},
		{"inherits no labels", newMemberInheritsNoLabels},
	} {
		if !t.Run(part.name, func(t *testing.T) { part.run(t, c, dir) }) {
			return
		}
	}
}

// edgePod waits until the deployment's pod is ready on a machine.
func (c *cluster) edgePod(t *testing.T, machine string) (pod seen) {
	t.Helper()
	until(t, "edge runs on "+machine, func() bool {
		pod = c.current(t, 2, "pod/"+c.awaitReady(t, 2, "deployment/edge").status("slots.0.pod"))
		return pod.ready() && pod.status("machine") == machine
	})
	return pod
}

func (c *cluster) awaitEdgeAnswers(t *testing.T) {
	t.Helper()
	until(t, "the service answers", func() bool {
		return c.ask(t, 2, "", "exec", "client", "--", "/bin/hello", "--get", "http://edge:8080/").code == 0
	})
}

// machineInfo returns a machine as machine n lists it, or nil.
func (c *cluster) machineInfo(t *testing.T, n int, name string) *apiv1.MachineInfo {
	t.Helper()
	got, err := c.lab.Client(n).Machines(t.Context(), &apiv1.MachinesRequest{})
	check(t, err)
	if i := slices.IndexFunc(got.GetMachines(), func(m *apiv1.MachineInfo) bool { return m.GetName() == name }); i >= 0 {
		return got.GetMachines()[i]
	}
	return nil
}

func memberRunsPod(t *testing.T, c *cluster, _ string) {
	says(t, c.must(t, 1, "machine", "ls"), "RANK", "m1", "manager", "m4", "member")
	pod := c.edgePod(t, "m4")
	until(t, "the pod has the secret", func() bool { return strings.Contains(pod.sees("environ"), "PIN=pin-of-the-till-7431") })

	c.awaitReady(t, 1, "client")
	c.awaitEdgeAnswers(t)
	c.must(t, 2, "exec", "deployment/edge", "--", "/bin/hello", "--get", "http://[::1]:8080/")
	if c.must(t, 2, "logs", "deployment/edge") == "" {
		t.Error("a manager gets no logs from the member")
	}
	if got := c.must(t, 2, "logs", "deployment/edge", "--all"); !strings.Contains(got, " | hello") || strings.Contains(got, "@") {
		t.Errorf("the member's part of the merged logs is %q", got)
	}
	if c.machineInfo(t, 1, "m4").GetVoter() {
		t.Error("the member votes")
	}
}

func rootOnMemberOnlyReads(t *testing.T, c *cluster, _ string) {
	c.awaitReady(t, 4, "client")
	for _, command := range []string{
		"get pods", "why client", "why machine/m1", "why machine/m4", "status client", "history client", "machine ls", "image ls",
		"logs deployment/edge", "exec deployment/edge -- /bin/hello --get http://[::1]:8080/",
	} {
		if a := c.ask(t, 4, "", strings.Fields(command)...); a.code != 0 || strings.Contains(a.String(), "unreachable") {
			t.Errorf("peer %s: %v", command, a)
		}
	}
	for _, command := range []string{"top", "volume ls", "machine rtt"} {
		says(t, c.ask(t, 4, "", strings.Fields(command)...).String(), "exit code 0", "m4, a member", "run the command on m1")
	}

	for _, command := range []string{
		"scale deployment/edge 2", "delete pod/client", "machine label m4 place=office", "machine remove m2", "machine demote m2",
		"machine remove m4",
		"machine reset-quorum", "invite", "invite --member", "secret check till", "delete secret/till",
		"logs client", "exec client -- /bin/hello", "image load -f " + c.archive(helloAgain),
	} {
		refuses(t, c.ask(t, 4, "", strings.Fields(command)...), "m4 is a member", "run the command on m1")
	}

	c.apply(t, 1, "alice", managersOnly)
	until(t, "the member knows the secret", func() bool { return c.ask(t, 4, "", "get", "secret/bank/safe").code == 0 })
	refuses(t, c.ask(t, 4, "", "secret", "reveal", "bank/safe", "code"), "m4 is a member", "run the command on m1")

	backup, err := c.lab.Client(4).Backup(t.Context(), &apiv1.BackupRequest{})
	check(t, err)
	backup.Receive()
	says(t, fmt.Sprint(backup.Err()), "m4 is a member")
}

func silentMemberMayHoldASecret(t *testing.T, c *cluster, _ string) {
	isConfirmed := func() bool {
		return c.ask(t, 1, "", "secret", "check", "depot/door").out == "secret/depot/door is up to date on all machines\n"
	}
	c.apply(t, 1, "alice", "{kind: Secret, name: door, namespace: depot, spec: {generate: {code: 32}}}")
	until(t, "the member confirms that it lacks the secret", isConfirmed)
	refuses(t, c.ask(t, 4, "", "secret", "reveal", "depot/door", "code"), "m4 is a member")

	const guard = `{kind: Pod, name: guard, namespace: depot, spec: {require: {place: shop},
  containers: {app: {image: "localhost/hello:1", env: {CODE: "${secret/door:code}"}}}}}`
	isRevealed := func() bool { return c.ask(t, 4, "", "secret", "reveal", "depot/door", "code").code == 0 }
	c.apply(t, 1, "alice", guard)
	c.awaitReady(t, 1, "pod/depot/guard")
	until(t, "the member has the secret", func() bool { return isRevealed() && isConfirmed() })
	c.must(t, 1, "delete", "pod/depot/guard")
	until(t, "the member has erased the unused secret", func() bool { return !isRevealed() && isConfirmed() })

	check(t, c.lab.Stop(4))
	c.apply(t, 1, "alice", "{kind: Namespace, name: depot, spec: {machines: {managersOnly: true}}}")
	says(t, c.must(t, 1, "secret", "check", "depot/door"), "secret/depot/door may still be on m4", "should not have it")

	check(t, c.lab.Start(t.Context(), 4))
	until(t, "the member has erased the secret", isConfirmed)
	c.awaitPhase(t, 4, "m1", "ready") // the secret may be erased before gossip has reported the managers
}

func memberAttachesDeclaredLoop(t *testing.T, c *cluster, _ string) {
	c.remove(t, "step/extra-check")
	attach := func(n int) error {
		step := &apiv1.LoopStep{Kind: "Config", Name: "check"}
		calls, err := c.lab.Client(n).Attach(t.Context(), &apiv1.AttachRequest{Loop: "extra", Steps: []*apiv1.LoopStep{step}})
		check(t, err)
		defer calls.Close()
		calls.Receive()
		return calls.Err()
	}

	says(t, fmt.Sprint(attach(4)), "permission_denied", "m4 is a member", "run the command on m1")
	check(t, attach(1))
	until(t, "the loop attaches to the member", func() bool { return attach(4) == nil })
}

func volumeVisitsMember(t *testing.T, c *cluster, _ string) {
	c.remove(t, "pod/keeper", "volume/keeper-data")
	c.apply(t, 1, "alice", keeper("keeper", "type: directory"))
	c.awaitReady(t, 1, "keeper")
	const volume = "keeper-data"
	c.moveTo(t, volume, "m2")

	for _, machine := range []string{"m4", "m1"} {
		from := c.data(t, 1, volume, "home")
		writeFile(t, filepath.Join(from.GetDir(), "note"), []byte("from "+from.GetMachine()))
		c.moveTo(t, volume, machine)
		until(t, "the pod has its data on "+machine, func() bool {
			s := c.current(t, 1, "keeper")
			return s.ready() && s.status("machine") == machine && s.sees("root/data/note") == "from "+from.GetMachine()
		})
	}
}

func managerIsDemoted(t *testing.T, c *cluster, dir string) {
	until(t, "m3 votes", func() bool { return c.machineInfo(t, 1, "m3").GetVoter() })
	rootKey := filepath.Join(dir, "1/data/root.key")
	refuses(t, c.ask(t, 2, "", "machine", "demote", "m1"), "root key", rootKey)
	refuses(t, c.ask(t, 2, "", "machine", "demote", "m4"), "m4 is a member already")

	check(t, c.lab.Stop(3))
	refuses(t, c.ask(t, 2, "", "machine", "demote", "m3"), "itself can sign", "peer machine remove m3")
	check(t, c.lab.Start(t.Context(), 3))
	until(t, "m3 is back", func() bool { return c.machineInfo(t, 2, "m3").GetAlive() })

	c.apply(t, 1, "alice", robot)
	c.awaitReady(t, 1, "robot")
	c.awaitReady(t, 2, "robot")

	before := c.processes(t)
	says(t, c.ask(t, 2, "", "--author", "alice", "machine", "demote", "m3").String(), "machine/m3 demoted", "pod/robot", "all secrets")
	awaitDemoted(t, c, 3, "alice")
	refuses(t, c.ask(t, 3, "", "delete", "pod/client"), "m3 is a member")

	// The first machine demotes itself, once its root key is gone.
	check(t, os.Remove(rootKey))
	until(t, "m2 votes", func() bool { return c.machineInfo(t, 1, "m2").GetVoter() })
	c.must(t, 1, "--author", "bob", "machine", "demote", "m1")
	awaitDemoted(t, c, 1, "bob")
	refuses(t, c.ask(t, 2, "", "machine", "demote", "m2"), "last manager")

	c.awaitReady(t, 2, "client")
	c.awaitReady(t, 2, "deployment/edge")
	if after := c.processes(t); !maps.Equal(before, after) {
		t.Errorf("the containers were %v, and are %v", before, after)
	}
	c.must(t, 2, "delete", "pod/robot") // it fits on no manager, so it has stayed
	c.awaitGone(t, 1, "robot")
}

func awaitDemoted(t *testing.T, c *cluster, n int, author string) {
	t.Helper()
	name := lab.Name(n)
	for at := 1; at <= 4; at++ {
		until(t, fmt.Sprintf("m%d sees %s without a vote", at, name), func() bool {
			m := c.machineInfo(t, at, name)
			return m.IsMember() && !m.GetVoter()
		})
	}
	says(t, c.must(t, 2, "history", "machine/"+name), author, "demoted to a member")
}

func membersAreUpgraded(t *testing.T, c *cluster, dir string) {
	next := filepath.Join(t.TempDir(), "peer")
	check(t, compile(t.Context(), next, "next"))
	public, key := releasetest.Keys(t)
	for n := 1; n <= 4; n++ {
		writeFile(t, filepath.Join(dir, fmt.Sprint(n), "data/release.pub"), []byte(public.String()))
	}

	release := releaseOf(t, key, "next", readFile(t, next))
	refuses(t, c.ask(t, 4, "", "upgrade", release), "m4 is a member")
	c.must(t, 2, "upgrade", release, "--only=m1,m3", "--check=1s")
	for _, name := range []string{"m1", "m3"} {
		if version := c.machineInfo(t, 2, name).GetVersion(); version != "next" {
			t.Errorf("%s runs version %s", name, version)
		}
	}
}

// m1 is the oldest machine, but no longer a manager.
func oldestManagerAddsTheFirstUser(t *testing.T, c *cluster, _ string) {
	key := c.laptop(t, "ed25519").publicKey()
	refuses(t, c.ask(t, 1, "", "user", "add", "alice", "--key", key), "m1 is a member", "run the command on m2")
	until(t, "the manager adds a user", func() bool { return c.ask(t, 2, "", "user", "add", "alice", "--key", key).code == 0 })
	until(t, "the member knows the user", func() bool { return strings.Contains(c.must(t, 3, "user", "ls"), "alice") })

	// A member can't write the audit trail, which must not stop root there.
	c.must(t, 3, "exec", "client", "--", "/bin/hello", "--get", "http://[::1]:8080/")
}

func podLeavesMember(t *testing.T, c *cluster, _ string) {
	old := c.edgePod(t, "m4").number("containers.app.pid")
	refuses(t, c.leaveLab(t, 4), "m4 is a member", "peer machine drain m4")

	c.must(t, 2, "machine", "label", "m2", "place=shop")
	c.must(t, 2, "machine", "drain", "m4")
	c.edgePod(t, "m2")
	c.awaitEdgeAnswers(t)
	until(t, "the member has stopped the pod", func() bool { return !alive(old) })
}

// leaveLab runs `peer leave` for a machine of the test's lab.
func (c *cluster) leaveLab(t *testing.T, n int) answer {
	t.Helper()
	data := filepath.Join(lab.DataDir, labName, fmt.Sprint(n), "data")
	return c.program(t, "", "leave", "--data="+data, "--listen-socket="+c.lab.Socket(n))
}

func membersLeave(t *testing.T, c *cluster, _ string) {
	c.must(t, 2, "machine", "drain", "m1")
	c.await(t, 1, "machine/m1", "drained", func(s seen) bool { return s.phase() == "drained" })
	says(t, c.leaveLab(t, 1).String(), "exit code 0", "has left")
	c.must(t, 2, "machine", "remove", "m4")
	until(t, "the members are gone", func() bool { return c.machineInfo(t, 2, "m1") == nil && c.machineInfo(t, 2, "m4") == nil })
}

// m4 was removed with the label place=shop.
func newMemberInheritsNoLabels(t *testing.T, c *cluster, _ string) {
	token, data := c.invite(t, 2, "--member"), t.TempDir()
	join := func() (a answer) {
		cmd := exec.CommandContext(t.Context(), c.peer, "join", "--no-run", "--token", token, "--name=m4", "--data="+data, "--machine-id=new")
		check(t, c.lab.Within(4, func() error { a = finish(t, cmd); return nil }))
		return a
	}

	refuses(t, join(), "machine/m4 has labels", "peer machine label m4 KEY-")
	c.must(t, 2, "machine", "label", "m4", "place-")
	says(t, join().String(), "exit code 0", "has joined")
}
