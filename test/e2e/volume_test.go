//go:build system

package e2e

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/feature/upgrade/releasetest"
)

// keeper returns a pod with the given fields of its volume.
func keeper(name, volume string) string {
	return fmt.Sprintf("{kind: Pod, name: %s, spec: {volumes: {data: {%s}}, containers: {app: {image: %q, mounts: {data: {path: /data}}}}}}\n", name, volume, helloImage)
}

// data waits for data of a volume in a role.
func (c *cluster) data(t testing.TB, n int, volume, role string) (found *apiv1.VolumeData) {
	t.Helper()
	until(t, volume+" has data with the role "+role, func() bool {
		got, _ := c.lab.Client(n).Volumes(t.Context(), &apiv1.VolumesRequest{})
		for _, d := range got.GetData() {
			if d.GetKey().GetName() == volume && d.GetRole() == role {
				found = d
			}
		}
		return found != nil
	})
	return found
}

// moveTo brings a volume to a machine.
func (c *cluster) moveTo(t *testing.T, volume, machine string) {
	t.Helper()
	if c.data(t, 1, volume, "home").GetMachine() != machine {
		says(t, c.must(t, 1, "volume", "move", volume, machine), "moves from", "is on "+machine)
	}
}

// bulk returns the size of large data in MiB. STARLING_BULK sets it.
func bulk() int {
	n, _ := strconv.Atoi(os.Getenv("STARLING_BULK"))
	return cmp.Or(n, 16)
}

// fill adds a large table, in which each later row changes a random page.
func (c *cluster) fill(t *testing.T, size int) {
	c.must(t, 1, "exec", "deployment/pg", "--", "/usr/bin/psql", "-h", "::1", "postgres", "-c", "create table big (n int primary key, x text)",
		"-c", "alter table big alter x set storage plain", "-c", "create sequence s")
	for ; size > 0; size -= 16 {
		c.must(t, 1, "exec", "deployment/pg", "--", "/usr/bin/psql", "-h", "::1", "postgres", "-c",
			"insert into big select nextval('s'), repeat(md5(random()::text), 240) from generate_series(1, 2048)")
	}
	c.must(t, 1, "exec", "deployment/pg", "--", "/usr/bin/psql", "-h", "::1", "postgres", "-c",
		"create rule touch as on insert to t do also update big set x = new.n where n = (select (random() * max(n))::int from big)")
}

// Real databases under constant writes lose no acknowledged row.
func TestDatabasesKeepTheirRows(t *testing.T) {
	takeCores(t)
	c, dir := newLab(t, built.peer, 3)
	c.boot(t)
	c.apply(t, 1, "alice", join(postgres.spec(fmt.Sprintf("size: %dMi", 2*bulk()+200)), redis.spec("type: directory")))
	pg, r := c.writer(t, postgres, 1), c.writer(t, redis, 1)
	check := func(after string) {
		t.Helper()
		pg.keepsAll(t, after)
		r.keepsAll(t, after)
	}
	c.moveTo(t, "pg-0-data", "m2")
	c.moveTo(t, "redis-0-data", "m2")
	check("the start")
	c.fill(t, bulk())
	c.must(t, 1, "restart", c.current(t, 1, "deployment/pg").status("slots.0.pod"))
	check("filling")
	c.must(t, 1, "restart", c.current(t, 1, "deployment/pg").status("slots.0.pod"))
	check("a restart")

	says(t, c.must(t, 1, "machine", "drain", "m2", "--plan"), "volume/pg-0-data moves from m2", "Mi", "volume/redis-0-data moves from m2")
	c.must(t, 1, "machine", "drain", "m2")
	c.must(t, 1, "wait", "machine/m2", "--for=drained", "--timeout=5m")
	check("a drain")
	refuses(t, c.ask(t, 1, "", "volume", "move", "pg-0-data", "m2"), "m2 is drained")
	c.must(t, 1, "volume", "cancel", "pg-0-data")
	c.must(t, 1, "machine", "resume", "m2")
	for _, machine := range []string{"m2", "m3"} {
		c.moveTo(t, "pg-0-data", machine)
		c.moveTo(t, "redis-0-data", machine)
		check("a move")
	}
	says(t, c.program(t, "", "leave", "--data="+dir+"/3/data", "--listen-socket="+c.lab.Socket(3)).String(), "has left")
	check("leave")

	next := filepath.Join(t.TempDir(), "peer")
	if err := compile(t.Context(), next, "next"); err != nil {
		t.Fatal(err)
	}
	public, key := releasetest.Keys(t)
	writeFile(t, dir+"/1/data/release.pub", []byte(public.String()))
	writeFile(t, dir+"/2/data/release.pub", []byte(public.String()))
	c.must(t, 1, "upgrade", releaseOf(t, key, "next", readFile(t, next)), "--check=1s")
	check("an upgrade")

	c.must(t, 1, "delete", "deployment/pg", "volume/pg-0-data", "deployment/redis", "--yes")
	c.awaitGone(t, 1, "volume/pg-0-data")
	c.data(t, 1, "pg-0-data", "deleted")
	says(t, c.must(t, 1, "volume", "ls", "--deleted"), "volume/pg-0-data")
	for _, w := range []*writer{pg, r} {
		c.must(t, 1, "rollback", "deployment/"+w.name)
		w.locate(t)
	}
	check("a deletion and its rollback")
}

// A database continues from its copy when its machine is cut off with a dead peer, and when it loses power and
// all data that was not synced. While only the peer is dead, it waits.
func TestFailover(t *testing.T) {
	c, _ := withDisks(t, int64(5*bulk()+2048)<<20) // for the volume, and for the data that each failover sets aside
	c.apply(t, 1, "alice", postgres.spec(fmt.Sprintf("size: %dMi, copies: 1, every: 10s, onLoss: failover, grace: 1s", 2*bulk()+200)))
	pg := c.writer(t, postgres, 1)
	pg.keepsAll(t, "the start")
	c.fill(t, bulk()/2)
	name := c.current(t, 1, "deployment/pg").status("slots.0.pod")
	for _, lose := range []func(pid int64) (acked int64){
		func(int64) int64 {
			check(t, cmp.Or(c.lab.Partition([][]int{{1, 3}, {2}}), c.lab.KillPeer(2)))
			return pg.acked.Load()
		},
		func(pid int64) int64 {
			check(t, c.lab.KillPeer(2))
			until(t, "the volume waits for the peer", func() bool {
				return strings.Contains(c.ask(t, 1, "", "why", "volume/pg-0-data").String(), "the kernel of m2 still answers")
			})
			until(t, "the database no longer runs", func() bool { return isFrozen(pid) || !alive(pid) })
			acked := pg.acked.Load() // the failover may follow the cut at once
			check(t, c.lab.Kill(t.Context(), 2))
			return acked
		},
	} {
		c.moveTo(t, "pg-0-data", "m2")
		lost, copied := pg.missing(t), pg.acked.Load()
		c.awaitCopy(t, "pg-0-data")
		old, home := c.awaitReady(t, 1, name).number("containers.app.pid"), c.data(t, 1, "pg-0-data", "home")
		pg.missing(t)
		acked := lose(old)
		c.await(t, 1, "volume/pg-0-data", "failing over", func(s seen) bool { return s.status("machine") != "m2" })
		var waiting string
		until(t, "why names the lease, or the failover has ended", func() bool {
			waiting = c.ask(t, 1, "", "why", "volume/pg-0-data").String()
			return strings.Contains(waiting, "holds the lease") || strings.Contains(waiting, "may have lost writes")
		})
		if strings.Contains(waiting, "reset-quorum") {
			t.Errorf("the quorum is intact:\n%s", waiting)
		}
		c.await(t, 1, name, "placed elsewhere", func(s seen) bool { return s.status("machine") != "m2" })
		if !isFrozen(old) && alive(old) {
			t.Fatal("the old instance still runs")
		}
		if n := pg.missing(t) - lost; n > acked+1-copied {
			t.Errorf("%d rows are missing, but only %d came after the copy", n, acked-copied)
		}
		why := c.must(t, 1, "why", "deployment/pg")
		says(t, why, "warning", "failed over from m2", "seconds of writes", "peer volume accept")
		pg.lostAtMostAsReported(t, copied, why)
		until(t, "the old instance is killed without its peer", func() bool { return !alive(old) })

		if err := cmp.Or(c.lab.Heal(), c.lab.Start(t.Context(), 2)); err != nil {
			t.Fatal(err)
		}
		until(t, "the old data is listed and readable", func() bool {
			listed := strings.Contains(c.must(t, 1, "volume", "ls"), home.GetDir())
			_, err := os.Stat(home.GetDir())
			return listed && err == nil
		})
		single := exec.Command("sh", "-c", `rm postmaster.pid; echo "select max(n) >= $0 as kept from t" | /usr/lib/postgresql/*/bin/postgres --single -D "$PWD" postgres`, fmt.Sprint(acked))
		single.Dir, single.SysProcAttr = filepath.Join(c.dir, "aside"), &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: 65534}}
		finish(t, exec.Command("cp", "-a", home.GetDir()+"/pg", single.Dir))
		says(t, finish(t, single).String(), `kept = "t"`)
		os.RemoveAll(single.Dir)

		says(t, c.must(t, 1, "volume", "accept", "pg-0-data"), "goes on without the last writes of m2")
		if why := c.ask(t, 1, "", "why", "deployment/pg").String(); strings.Contains(why, "may have lost writes") {
			t.Errorf("the warning outlasts the decision:\n%s", why)
		}
	}
}

func TestVolumeSize(t *testing.T) {
	c := need(t)
	c.apply(t, 1, "alice", keeper("small", "size: 10Mi"))
	defer c.must(t, 1, "delete", "small", "volume/small-data", "--yes", "--now")
	pid := c.awaitReady(t, 1, "small").number("containers.app.pid")
	write := func(size int) error {
		return os.WriteFile(fmt.Sprintf("/proc/%d/root/data/file", pid), make([]byte, size<<20), 0o600)
	}
	if fits, more := write(9), write(11); fits != nil || !errors.Is(more, syscall.ENOSPC) {
		t.Fatalf("writing 9Mi: %v; writing 11Mi: %v", fits, more)
	}
	until(t, "why names the volume", func() bool {
		return strings.Contains(c.ask(t, 1, "", "why", "small").String(), "it is full: its size is 10Mi")
	})
	says(t, c.must(t, 2, "top", "--for=10ms"), "volume/small-data", "10Mi")
	c.apply(t, 1, "alice", keeper("small", "size: 300Mi"))
	c.awaitRev(t, 1, "volume/small-data", "2")
	if err := write(290); err != nil {
		t.Error(err)
	}
}

// The commands of the guide back up a database and bring it back. So does restic alone.
func TestVolumeBackup(t *testing.T) {
	c, target := need(t), filepath.Join(t.TempDir(), "backups")
	applied := c.apply(t, 1, "alice", postgres.spec(`size: 200Mi, backup: {to: `+target+`, secret: pg-backup, schedule: "0 3 1 1 *", keep: {daily: 7}}`))
	defer c.must(t, 1, "delete", "deployment/pg", "volume/pg-0-data", "secret/pg-backup", "--yes", "--now")
	password := strings.TrimSpace(c.must(t, 1, "secret", "reveal", "pg-backup", "password"))
	says(t, applied.String(), "outside of the cluster", "peer secret reveal default/pg-backup password")
	check(t, findIn("the output of the apply", []byte(applied.String()), []string{password}))
	pg := c.writer(t, postgres, 1)
	pg.keepsAll(t, "the start")
	refuses(t, c.ask(t, 2, "", "volume", "backup", "pg-0-data"), "create or mount")
	says(t, c.ask(t, 2, "", "status").String(), "volume/pg-0-data", "backup failed")
	says(t, c.must(t, 2, "metrics"), `starling_backup_failed{namespace="default",volume="pg-0-data"} 1`)

	os.Mkdir(target, 0o700)
	saved := pg.acked.Load()
	says(t, c.must(t, 2, "volume", "backup", "pg-0-data"), "saved as")
	says(t, c.must(t, 3, "volume", "verify", "pg-0-data"), "intact")
	refuses(t, c.ask(t, 3, "", "volume", "restore", "pg-0-data", "--at=2001-01-01"), "has no state from before")
	c.must(t, 3, "volume", "restore", "pg-0-data", "--as=before")
	defer c.must(t, 1, "delete", "volume/before", "--yes", "--now")
	readFile(t, c.data(t, 1, "before", "home").GetDir()+"/pg/PG_VERSION")
	pg.keepsAll(t, "a backup")
	c.must(t, 1, "volume", "restore", "pg-0-data")
	c.awaitReady(t, 1, "deployment/pg")
	if pg.missing(t) == 0 {
		t.Error("the database still has the rows after the backup")
	}
	if got, err := pg.call(fmt.Sprint("select count(distinct n) from t where n <= ", saved)); got != fmt.Sprint(saved) {
		t.Errorf("it has %s of the %d rows before the backup: %v", got, saved, err)
	}
	aside, home := c.data(t, 1, "pg-0-data", "set aside"), c.data(t, 1, "pg-0-data", "home")
	c.must(t, 2, "volume", "recover", "pg-0-data", aside.GetMachine()+"/"+aside.GetName(), "--as=look")
	defer c.must(t, 1, "delete", "volume/look", "--yes")
	readFile(t, c.data(t, 1, "look", "home").GetDir()+"/pg/PG_VERSION")
	if now := c.data(t, 1, "pg-0-data", "home"); now.GetDir() != home.GetDir() {
		t.Errorf("recover --as has replaced the live data in %s with that in %s", home.GetDir(), now.GetDir())
	}
	refuses(t, c.ask(t, 1, "", "volume", "discard", "pg-0-data", home.GetMachine()+"/"+home.GetName()), "set aside")
	c.must(t, 1, "volume", "discard", "pg-0-data", aside.GetMachine()+"/"+aside.GetName(), "--yes")
	c.data(t, 1, "pg-0-data", "discarded")
	t.Setenv("RESTIC_PASSWORD", password)
	says(t, finish(t, exec.Command("restic", "--no-cache", "-r", target+"/default.pg-0-data", "dump", "latest", "/data/pg/pg_hba.conf")).String(), "host all all all trust")

	backups := c.must(t, 1, "volume", "backups", "pg-0-data")
	withOldPassword := func() answer {
		return finish(t, exec.Command("restic", "--no-cache", "--no-lock", "-r", target+"/default.pg-0-data", "snapshots"))
	}
	says(t, c.ask(t, 1, "another-password", "secret", "set", "pg-backup", "password").String(), "exit code 0", "peer volume revoke")
	c.awaitSaid(t, 1, "another password still opens", "why", "volume/pg-0-data", "--details")
	refuses(t, c.ask(t, 1, "", "volume", "revoke", "pg-0-data"), "add --yes")
	says(t, withOldPassword().out, "snapshots")
	says(t, c.must(t, 1, "volume", "revoke", "pg-0-data", "--yes"), "only the current password")
	says(t, withOldPassword().err, "wrong password")

	c.must(t, 1, "delete", "deployment/pg")
	c.must(t, 1, "wait", "deployment/pg", "--for", "deleted")
	c.must(t, 1, "delete", "volume/pg-0-data", "--yes")
	c.must(t, 1, "wait", "volume/pg-0-data", "--for", "deleted")
	c.must(t, 1, "rollback", "volume/pg-0-data")
	c.must(t, 1, "rollback", "deployment/pg")
	c.awaitSaid(t, 1, "its last backup began", "why", "volume/pg-0-data", "--details")
	if after := c.must(t, 1, "volume", "backups", "pg-0-data"); after != backups {
		t.Errorf("a revocation and an undone deletion have changed the backups from\n%s\nto\n%s", backups, after)
	}
}
