//go:build system

package e2e

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	apiv1 "starling.dev/starling/api/v1"
)

// identity returns the cluster's ID and the history of the deployment web.
func (c *cluster) identity(t *testing.T, n int) (string, *apiv1.HistoryResponse) {
	t.Helper()
	got, err := c.lab.Client(n).Machines(t.Context(), &apiv1.MachinesRequest{})
	history, failed := c.lab.Client(n).History(t.Context(), &apiv1.HistoryRequest{Key: &apiv1.Key{Kind: "Deployment", Namespace: "default", Name: "web"}, Diff: true})
	if err != nil || failed != nil || len(history.GetEntries()) < 2 {
		t.Fatal(history, err, failed)
	}
	history.View = nil
	return got.GetCluster(), history
}

// restore runs `peer restore` without a network, since it calls the old machines' addresses.
func (c *cluster) restore(t *testing.T, args ...string) answer {
	t.Helper()
	return finish(t, exec.CommandContext(t.Context(), "unshare", append([]string{"--net", c.peer, "restore"}, args...)...))
}

// A backup from a machine without the root key restores the cluster on empty disks, with its identity and history.
// All pods run again, also one that needs a quorum.
func TestBackupIsRestoredOnNewMachines(t *testing.T) {
	t.Setenv("STARLING_PASSPHRASE", "right")
	file := filepath.Join(t.TempDir(), "backup")
	old, _ := newLab(t, built.peer, 3)
	old.boot(t)
	old.apply(t, 3, "alice", join(shop, keeper("db", "backup: {secret: b, to: "+t.TempDir()+"}"),
		podSpec{name: "leased", args: serve, more: "  onLoss: failover\n"}.String()))
	old.must(t, 3, "--author", "bob", "scale", "web", "3")
	old.awaitRev(t, 2, "deployment/web", "2")
	old.awaitReady(t, 2, "leased")
	old.awaitReady(t, 2, "db")
	writeFile(t, old.data(t, 2, "db-data", "home").GetDir()+"/rows", []byte("kept"))
	old.must(t, 2, "volume", "backup", "db-data")
	old.ask(t, 1, "open sesame\n", "secret", "set", "door", "word")
	_, err := old.lab.Client(2).Apply(t.Context(), &apiv1.ApplyRequest{Author: "alice", Edits: []*apiv1.Edit{{
		Kind: apiv1.EditKind_EDIT_KIND_PATCH, Key: &apiv1.Key{Kind: "Machine", Name: "m3"},
		Fields: map[string]string{"lifecycle.upgrade.to": `"9.0.0"`, "lifecycle.upgrade.paused": "true"},
	}}})
	if err != nil {
		t.Fatal(err)
	}
	id, history := old.identity(t, 2)
	says(t, old.must(t, 2, "backup", file), id)
	old.hides(t, allSecrets()...)

	beside := []string{"lab", "exec", "--name", labName, "1", "--", old.peer, "restore", file, "--data", t.TempDir()}
	says(t, old.program(t, "", beside...).String(), "exit code 4", "m1 still answers", "m2 still answers", "m3 still answers", "--yes")
	check(t, old.lab.KillPeer(3))
	says(t, old.program(t, "", beside...).String(), "exit code 4", "a machine without a peer still answers at "+old.lab.Address(3).String())
	says(t, old.program(t, "", append(beside, "--yes")...).String(), "exit code 0", "restored the cluster")

	c, dir := newLab(t, built.peer, 3) // removes the old lab
	data := filepath.Join(dir, "1/data")
	restore := func(file string) answer {
		return c.restore(t, file, "--data", data, "--name=m1", "--machine-id=lab-"+filepath.Base(dir)+"-1")
	}
	says(t, restore(file).String(), "exit code 0", "restored the cluster")
	refuses(t, restore(file), "belongs to cluster "+id)
	c.boot(t)
	if gotID, got := c.identity(t, 1); gotID != id || !proto.Equal(got, history) {
		t.Errorf("cluster %s with history\n%v\nbecame %s with\n%v", id, history, gotID, got)
	}
	until(t, "the pods without a lease run", func() bool { return len(c.processes(t)) >= 3 })
	c.awaitSaid(t, 1, "peer volume restore", "why", "db")
	c.awaitSaid(t, 1, "volume/db-data must be restored", "why", "volume/db-data")
	if got := c.must(t, 1, "upgrade", "status"); strings.Count(got, "none requested") != 3 {
		t.Errorf("the old cluster's upgrade continues:\n%s", got)
	}
	refuses(t, c.ask(t, 1, "", "exec", "db", "--", "true"), "peer why pod/db")
	c.must(t, 1, "volume", "restore", "db-data")
	says(t, string(readFile(t, c.data(t, 1, "db-data", "home").GetDir()+"/rows")), "kept")
	c.must(t, 1, "wait", "leased", "--timeout=75s")
	c.awaitVoters(t)
	says(t, c.must(t, 3, "secret", "reveal", "door", "word"), "open sesame")
	c.must(t, 3, "rollback", "deployment/web")
	until(t, "all pods run", func() bool { return len(c.processes(t)) == 7 })
}
