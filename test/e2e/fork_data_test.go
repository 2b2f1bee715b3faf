//go:build system

package e2e

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/internal/syncs"
)

// visitorPatience is how long a client of production waits for an answer.
const visitorPatience = 15 * time.Second

// production is a project with PostgreSQL and a volume of uploads, to which a client writes all the time. It retries nothing.
type production struct {
	c       *cluster
	uploads string // the directory of that volume
	acked   atomic.Int64
}

// startProduction applies the project shop, and writes a row and an upload every few milliseconds until the test ends.
func (c *cluster) startProduction(t *testing.T) *production {
	backup := fmt.Sprintf("backup: {to: %s, secret: backup}", t.TempDir())
	files := fmt.Sprintf(`{kind: Volume, name: uploads, spec: {%s}}
---
{kind: Deployment, name: files, spec: {containers: {app: {image: %q, mounts: {up: {path: /up, volume: uploads}}}}}}`, backup, helloImage)
	c.must(t, 1, "image", "load", "-f", shopImages(t)) // a fork gets no programs of the machine
	database := postgres.specWith("size: 300Mi, "+backup, "postgres:17", "")
	a := c.ask(t, 1, database+"---\n"+files, "apply", "-n", "shop", "--wait", "-f", "-")
	says(t, a.String(), "exit code 0")

	p := &production{c: c, uploads: c.dirOf(t, "shop", "uploads")}
	address, ended := c.databaseOf(t, "shop"), make(chan struct{})
	t.Cleanup(func() { <-ended })
	go func() {
		defer close(ended)
		for syncs.After(t.Context(), 10*time.Millisecond) {
			n := p.acked.Load() + 1
			_, err := c.sql(address, fmt.Sprintf(postgres.insert, n))
			if err == nil {
				err = os.WriteFile(filepath.Join(p.uploads, fmt.Sprint(n)), []byte("upload"), 0o600)
			}
			if err != nil {
				t.Errorf("production fails the request %d: %v", n, err)
				return
			}
			p.acked.Store(n)
		}
	}()
	p.awaitMore(t)
	return p
}

// awaitMore waits for further requests, and returns the number of the last acknowledged one.
func (p *production) awaitMore(t *testing.T) int64 {
	begin := p.acked.Load()
	until(t, "production takes rows", func() bool { return p.acked.Load() > begin+20 })
	return p.acked.Load()
}

func (c *cluster) databaseOf(t testing.TB, project string) string {
	return net.JoinHostPort(c.awaitReady(t, 1, "deployment/"+project+"/pg").status("address"), postgres.port)
}

// sql sends a request to a database from m1.
func (c *cluster) sql(address, request string) (string, error) {
	var conn net.Conn
	err := c.lab.Within(1, func() (err error) {
		conn, err = net.DialTimeout("tcp", address, visitorPatience)
		return err
	})
	if err != nil {
		return "", err
	}
	defer conn.Close()
	if err := conn.SetDeadline(time.Now().Add(visitorPatience)); err != nil {
		return "", err
	}
	return askPostgres(conn, request)
}

// dataOf returns the data of a project on all machines, by role.
func (c *cluster) dataOf(t testing.TB, project string) map[string][]*apiv1.VolumeData {
	got, err := c.lab.Client(1).Volumes(t.Context(), &apiv1.VolumesRequest{})
	check(t, err)
	byRole := map[string][]*apiv1.VolumeData{}
	for _, d := range got.GetData() {
		if d.GetKey().GetNamespace() == project {
			byRole[d.GetRole()] = append(byRole[d.GetRole()], d)
		}
	}
	return byRole
}

func (c *cluster) dirOf(t testing.TB, project, volume string) string {
	for _, d := range c.dataOf(t, project)["home"] {
		if d.GetKey().GetName() == volume {
			return d.GetDir()
		}
	}
	t.Fatalf("the volume %s of %s has no home", volume, project)
	return ""
}

// hasAll checks that a project has the rows and the uploads up to a number.
func (p *production) hasAll(t *testing.T, project string, acked int64) {
	t.Helper()
	address, count, err := p.c.databaseOf(t, project), "", error(nil)
	until(t, "the database of "+project+" has recovered", func() bool {
		count, err = p.c.sql(address, fmt.Sprintf("select count(distinct n) from t where n <= %d", acked))
		return err == nil
	})
	if count != strconv.FormatInt(acked, 10) {
		t.Errorf("%s has %s of the first %d rows", project, count, acked)
	}

	uploads := p.c.dirOf(t, project, "uploads")
	for n := range acked {
		if _, err := os.Stat(filepath.Join(uploads, fmt.Sprint(n+1))); err != nil {
			t.Fatalf("%s lacks an upload: %v", project, err)
		}
	}
}

// migrate destroys the data of a fork.
func (p *production) migrate(t *testing.T, project string) {
	t.Helper()
	_, err := p.c.sql(p.c.databaseOf(t, project), "drop table t")
	check(t, err)
	check(t, os.Remove(filepath.Join(p.c.dirOf(t, project, "uploads"), "1")))
}

// killFork runs `peer fork`, and kills it as soon as a condition holds.
func (c *cluster) killFork(t *testing.T, stage string, reached func(output string) bool, args ...string) {
	t.Helper()
	output := filepath.Join(t.TempDir(), "output")
	file, err := os.Create(output)
	check(t, err)
	defer file.Close()

	cmd := exec.CommandContext(t.Context(), c.peer, append([]string{"--socket", c.lab.Socket(1), "fork"}, args...)...)
	cmd.Stdout, cmd.Stderr = file, file
	check(t, cmd.Start())
	until(t, "the command "+stage, func() bool { return reached(string(readFile(t, output))) })
	check(t, cmd.Process.Kill())
	_ = cmd.Wait() // it reports the signal
}

// A fork has all that production had acknowledged, from snapshots and from backups, also if its command is killed. Production fails no
// request meanwhile, and keeps its data and its snapshots.
func TestAForkHasTheDataOfProduction(t *testing.T) {
	c := need(t)
	p := c.startProduction(t)

	acked := p.awaitMore(t)
	says(t, c.must(t, 2, "fork", "shop", "copy"), "copy is a new fork of shop", "volume/shop/pg-0-data", "volume/shop/uploads")
	p.hasAll(t, "copy", acked)
	p.migrate(t, "copy")

	acked = p.awaitMore(t)
	c.must(t, 3, "fork", "shop", "copy", "--refresh")
	p.hasAll(t, "copy", acked)
	c.must(t, 1, "delete", "project/copy", "--with-data")

	refuses(t, c.ask(t, 1, "", "fork", "shop", "drill", "--from-backup"), "volume/shop/uploads", "has no backup yet")
	backedUp := p.awaitMore(t)
	c.must(t, 1, "volume", "backup", "shop/pg-0-data")
	c.must(t, 1, "volume", "backup", "shop/uploads")
	refuses(t, c.ask(t, 1, "", "fork", "shop", "drill", "--from-backup", "--at", "2020-01-01"), "has no state from before", "only from")

	exists := func(name string) bool { return c.ask(t, 1, "", "get", "namespace/"+name).code == 0 }
	for name, flags := range map[string][]string{"again": nil, "drill": {"--from-backup"}} {
		args, want := append([]string{"shop", name}, flags...), backedUp
		if flags == nil {
			want = p.awaitMore(t)
		}

		c.killFork(t, "has planned", func(output string) bool { return strings.Contains(output, "fence") }, args...)
		c.killFork(t, "copies", func(string) bool { return len(c.dataOf(t, name)) > 0 }, args...)
		c.killFork(t, "has written the fork", func(string) bool { return exists(name) }, args...)
		p.hasAll(t, name, want) // it starts without the command
		says(t, c.ask(t, 1, "", append([]string{"fork"}, args...)...).String(), name+" exists")
		until(t, "no copy of a killed command is left", func() bool { return len(c.dataOf(t, name)) == 1 })
		p.migrate(t, name)

		c.killFork(t, "has begun the refresh", func(string) bool {
			return strings.Contains(c.must(t, 1, "get", "volume/"+name+"/uploads", "-o", "json"), `restore"`)
		}, append(args, "--refresh")...)
		until(t, "the refresh ends by itself", func() bool { return len(c.dataOf(t, name)["set aside"]) == 2 })
		p.hasAll(t, name, want)
		c.must(t, 1, "delete", "project/"+name, "--with-data")
	}

	p.hasAll(t, "shop", p.awaitMore(t))
	if data := c.dataOf(t, "shop"); len(data) != 1 {
		t.Errorf("the source has other data than its homes: %v", data)
	}
}
