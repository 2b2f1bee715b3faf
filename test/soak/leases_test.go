//go:build stress && system

package soak

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/v1/tarball"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/feature/containers/testimage"
	"starling.dev/starling/sim/lab"
)

const (
	lossPercent = 5
	// stallLength is the length of a stall, and stallGap the time from its end to the next.
	stallLength, stallGap = 3 * time.Second, 7 * time.Second
)

// databaseSpec has verbs for the directory of PostgreSQL's programs, and for the mounts that they need.
const databaseSpec = `kind: Deployment
name: db
spec:
  stop: {signal: SIGINT}
  volumes:
    data: {size: 2Gi, copies: 1, onLoss: failover, grace: 1s}
  containers:
    app:
      image: localhost/hello:1
      user: "65534"
      env: {PATH: "%s:/usr/bin:/bin", PGDATA: /data/pg}
      command:
        - /bin/sh
        - -ec
        - |
          if [ ! -d $PGDATA ]; then
            initdb --no-sync --username soak
            echo host all all all trust >>$PGDATA/pg_hba.conf
            echo 'create table orders (at timestamp)' | postgres --single postgres
            sync -f /data
          fi
          exec postgres -h '*' -k ''
      ports: {sql: 5432}
      probes: {readiness: {tcp: 5432}}
      mounts: {data: {path: /data}%s}
`

// With short leases, a saturated processor, lost packets and stalls cause no failover, and no restart of PostgreSQL.
func TestShortLeasesUnderStress(t *testing.T) {
	length, err := time.ParseDuration(cmp.Or(os.Getenv("STRESS"), "1m"))
	if err != nil {
		t.Fatalf("STRESS is no duration: %v", err)
	}
	found, _ := filepath.Glob("/usr/lib/postgresql/*/bin/pgbench") // the pattern is valid
	if len(found) == 0 {
		t.Fatal("PostgreSQL is missing; run scripts/packages test")
	}
	programs := filepath.Dir(found[len(found)-1])

	f := need(t)
	f.startDatabase(t, programs)
	first := f.database(t)
	f.awaitShortLease(t, first.home)
	written := f.startWrites(t, programs, first, length)

	stress, calm := context.WithCancel(t.Context())
	defer calm()
	saturate(stress, t)
	if err := f.lab.Loss(lossPercent); err != nil {
		t.Fatal(err)
	}

	began, stalls, longest := time.Now(), 0, time.Duration(0)
	var events databaseEvents
	for last := first; time.Since(began) < length; stalls++ {
		what, lasted := f.stall(t, stalls)
		longest = max(longest, lasted)
		pause(t, stallGap)

		now := f.database(t)
		if events.add(last, now) {
			t.Logf("after %s and a stall of %s for %s: %+v", time.Since(began).Round(time.Second), what, lasted.Round(time.Millisecond), now)
		}
		last = now
	}

	calm()
	if err := f.lab.Loss(0); err != nil {
		t.Fatal(err)
	}
	rows, err := written()
	t.Logf("%s, %d stalls of up to %s, %s rows: %d failovers, %d restarts, %d freezes",
		length, stalls, longest.Round(time.Millisecond), rows, events.failovers, events.restarts, events.freezes)
	if events.failovers > 0 || events.restarts > 0 {
		t.Error("want no failover and no restart")
	}
	if err != nil {
		t.Errorf("the clients have not kept their connections: %v", err)
	}
}

// database is the state of the database at one look.
type database struct {
	home         int
	pid, freezes int64
	address      string
}

type databaseEvents struct{ failovers, restarts, freezes int64 }

// add counts the events between two looks, and reports whether there were any.
func (e *databaseEvents) add(before, now database) bool {
	switch {
	case now.home != before.home:
		e.failovers++
		before.freezes = 0
	case now.pid != before.pid:
		e.restarts++
	}
	e.freezes += max(now.freezes-before.freezes, 0)
	return now != before
}

var freezesMetric = regexp.MustCompile(`(?m)^starling_pod_freezes_total\{.*\} (\d+)$`)

// database waits until the database runs, and returns its state.
func (f *field) database(t *testing.T) (db database) {
	t.Helper()
	until(t, "the database runs", func() error {
		got, err := f.lab.Client(1).Get(t.Context(), &apiv1.GetRequest{Kind: "Pod"})
		if err != nil || len(got.GetObjects()) != 1 {
			return cmp.Or(err, fmt.Errorf("there are %d pods", len(got.GetObjects())))
		}
		status := api.Fields(got.GetObjects()[0].GetStatus())
		db = database{pid: status.Int("status.containers.app.pid"), address: status.String("status.address")}
		if _, err := fmt.Sscanf(status.String("status.machine"), "m%d", &db.home); err != nil || db.pid == 0 {
			return errors.New("its pod has no process")
		}

		metrics, err := f.command(t.Context(), db.home, "metrics").Output()
		count := freezesMetric.FindSubmatch(metrics)
		if count == nil {
			return cmp.Or(err, errors.New("its machine has no count of its freezes"))
		}
		_, err = fmt.Sscan(string(count[1]), &db.freezes)
		return err
	})
	return db
}

func (f *field) command(ctx context.Context, n int, args ...string) *exec.Cmd {
	return exec.CommandContext(ctx, f.program, append([]string{"--lab", fmt.Sprint(labName, "/", n)}, args...)...)
}

// startDatabase runs this computer's PostgreSQL in a pod. The image only supplies a root directory.
func (f *field) startDatabase(t *testing.T, programs string) {
	t.Helper()
	dir := t.TempDir()
	hello, archive, spec := filepath.Join(dir, "hello"), filepath.Join(dir, "hello.tar"), filepath.Join(dir, "db.yaml")
	if err := testimage.Compile(t.Context(), "../..", "./examples/hello", hello); err != nil {
		t.Fatal(err)
	}
	image, err := testimage.Image(testimage.Options{Binary: hello})
	if err != nil {
		t.Fatal(err)
	}

	var mounts strings.Builder
	for i, path := range []string{"/usr", "/bin", "/lib", "/lib64", "/etc/passwd"} {
		if _, err := os.Stat(path); err == nil {
			fmt.Fprintf(&mounts, ", system%d: {machine: %s, path: %[2]s, readonly: true}", i, path)
		}
	}

	err = errors.Join(
		tarball.WriteToFile(archive, name.MustParseReference("localhost/hello:1"), image),
		os.WriteFile(spec, fmt.Appendf(nil, databaseSpec, programs, mounts.String()), 0o600),
		f.run("--lab", labName+"/1", "image", "load", "-f", archive),
		f.run("--lab", labName+"/1", "apply", "-f", spec),
		f.run("--lab", labName+"/1", "wait", "deployment/db", "--timeout=2m"),
	)
	if err != nil {
		t.Fatal(err)
	}
}

// awaitShortLease waits until the database would be back soon after the loss of its machine. Otherwise the experiment would prove nothing.
func (f *field) awaitShortLease(t *testing.T, home int) {
	t.Helper()
	until(t, "the database has a copy and a short lease", func() error {
		got, err := f.lab.Client(1).PlanLoss(t.Context(), &apiv1.PlanLossRequest{Lose: []string{lab.Name(home)}})
		for _, loss := range got.GetLosses() {
			for _, s := range loss.GetStatements() {
				if s.GetParent() == "deployment/db" && s.GetFate() == "back" && s.GetAfterMs() <= 13_000 {
					return nil
				}
			}
		}
		return cmp.Or(err, fmt.Errorf("the forecast is %v", got))
	})
}

// startWrites runs pgbench on another machine for some time. The result waits for its end, and fails if a connection has broken.
func (f *field) startWrites(t *testing.T, programs string, db database, length time.Duration) (wait func() (rows string, err error)) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), length+2*time.Minute)
	t.Cleanup(cancel)

	var printed bytes.Buffer
	cmd := exec.CommandContext(ctx, filepath.Join(programs, "pgbench"), "--no-vacuum", "--file=-", "--client=4", "--rate=50",
		fmt.Sprint("--time=", int(length.Seconds())), "--host="+db.address, "--username=soak", "postgres")
	cmd.Stdin, cmd.Stdout, cmd.Stderr = strings.NewReader("insert into orders values (now());\n"), &printed, &printed
	if err := f.lab.Within(db.home%machines+1, cmd.Start); err != nil {
		t.Fatal(err)
	}

	return func() (string, error) {
		err := cmd.Wait()
		rows := regexp.MustCompile(`actually processed: ([1-9]\d*)`).FindStringSubmatch(printed.String())
		if rows == nil {
			return "no", errors.Join(err, errors.New(printed.String()))
		}
		if err != nil {
			return rows[1], fmt.Errorf("%w\n%s", err, &printed)
		}
		return rows[1], nil
	}
}

// saturate runs two busy processes for each core until the context ends.
func saturate(ctx context.Context, t *testing.T) {
	t.Helper()
	for range 2 * runtime.NumCPU() {
		spin := exec.CommandContext(ctx, "sh", "-c", "while kill -0 $PPID; do :; done")
		if err := spin.Start(); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = spin.Wait() }) // it was killed
	}
}

// stall stops the peer of each machine in turn, and then cuts off each machine in turn.
func (f *field) stall(t *testing.T, number int) (what string, lasted time.Duration) {
	t.Helper()
	n := number%machines + 1
	what = "the peer of " + lab.Name(n)
	pid := f.lab.PID(n)
	if pid == 0 {
		t.Fatalf("%s has ended", what)
	}

	begin := func() error { return syscall.Kill(pid, syscall.SIGSTOP) }
	end := func() error { return syscall.Kill(pid, syscall.SIGCONT) }
	if number/machines%2 == 1 {
		what = "the network of " + lab.Name(n)
		begin = func() error { return f.lab.Partition([][]int{{n}}) }
		end = f.lab.Heal
	}

	began := time.Now()
	err := begin()
	pause(t, stallLength-time.Since(began))
	if err := errors.Join(err, end()); err != nil {
		t.Fatal(err)
	}
	return what, time.Since(began)
}
