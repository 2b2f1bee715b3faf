package e2e

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"starling.dev/starling/lab"
	"starling.dev/starling/oci/testimage"
)

// labName is the name of the lab. For two runs at once, set STARLING_E2E to another name.
var labName = cmp.Or(os.Getenv("STARLING_E2E"), "e2e")

// otherName is the name of the lab that a single test may have for itself.
var otherName = "x" + labName

const (
	machines = 3
	// helloImage and helloAgain are two names for the same program. Tests change a pod's image from the first
	// to the second.
	helloImage = "localhost/hello:1"
	helloAgain = "localhost/hello:2"
)

// labMemory is the memory that the machines offer. Only m3 has room for a pod of 700Mi.
const labMemory = "512Mi,512Mi,1Gi"

// cluster is the lab that all tests share.
type cluster struct {
	dir  string // directory of the built files
	peer string // path of the program
	name string // of the lab
	lab  *lab.Lab
}

// shared is set by TestMain. It is nil without root.
var shared *cluster

func TestMain(m *testing.M) { os.Exit(runAll(m)) }

func runAll(m *testing.M) (code int) {
	if os.Geteuid() != 0 {
		return m.Run() // each test skips and says why
	}
	dir, err := os.MkdirTemp("", "starling-e2e-")
	if err != nil {
		return failed(err)
	}
	defer os.RemoveAll(dir)
	if err := os.Chmod(dir, 0o755); err != nil { // one test runs the program as nobody
		return failed(err)
	}
	unlock, err := lock(labName)
	if err != nil {
		return failed(err)
	}
	defer unlock()
	c := &cluster{dir: dir, peer: filepath.Join(dir, "peer"), name: labName}
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Minute)
	defer cancel()
	if err := c.build(ctx); err != nil {
		return failed(err)
	}
	defer func() {
		if err := c.down(); err != nil {
			code = failed(err)
		}
	}()
	if err := errors.Join(c.down(), c.up(ctx)); err != nil {
		return failed(err)
	}
	shared = c
	if code = m.Run(); code != 0 {
		c.printLogs()
	}
	if err := c.find(allSecrets()...); err != nil {
		return failed(err)
	}
	return code
}

// printLogs prints the end of the peers' logs after a failure.
func (c *cluster) printLogs() {
	for n := 1; n <= guestNumber; n++ {
		raw, err := os.ReadFile(c.lab.Log(n))
		if err != nil {
			continue // a test prints the log of its guest
		}
		lines := strings.Split(strings.TrimSpace(string(raw)), "\n")
		fmt.Fprintf(os.Stderr, "log of %s:\n%s\n", lab.Name(n), strings.Join(lines[max(0, len(lines)-25):], "\n"))
	}
}

// lock waits until no other run of these tests holds the named lock.
func lock(name string) (unlock func() error, err error) {
	f, err := os.OpenFile(filepath.Join(os.TempDir(), "starling-"+name+".lock"), os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return nil, err
	}
	if err := unix.Flock(int(f.Fd()), unix.LOCK_EX); err != nil {
		return nil, errors.Join(fmt.Errorf("wait for another run of these tests: %w", err), f.Close())
	}
	return f.Close, nil
}

func failed(err error) int {
	fmt.Fprintln(os.Stderr, "e2e:", err)
	return 1
}

// build compiles the program and builds the images that the pods run.
func (c *cluster) build(ctx context.Context) error {
	hello := filepath.Join(c.dir, "hello")
	if err := compile(ctx, c.peer, "dev"); err != nil {
		return err
	}
	if err := testimage.Compile(ctx, "..", "./examples/hello", hello); err != nil {
		return err
	}
	for _, ref := range []string{helloImage, helloAgain} {
		f, err := os.Create(c.archive(ref))
		if err != nil {
			return err
		}
		err = testimage.Build(ctx, f, testimage.Options{Ref: ref, Binary: hello})
		if err := errors.Join(err, f.Close()); err != nil {
			return fmt.Errorf("build image %s: %w", ref, err)
		}
	}
	return nil
}

// compile builds the program with a version.
func compile(ctx context.Context, file, version string) error {
	build := exec.CommandContext(ctx, "go", "build", "-ldflags", "-s -w -X main.version="+version, "-o", file, "../cmd/peer")
	build.Env = append(os.Environ(), "CGO_ENABLED=0")
	if printed, err := build.CombinedOutput(); err != nil {
		return fmt.Errorf("build the program: %w\n%s", err, printed)
	}
	return nil
}

// another returns a further lab for one test, and its directory. Its machines run the given program once it is up.
func (c *cluster) another(t testing.TB, program string, nodes int) (other *cluster, dir string) {
	t.Helper()
	if err := c.command(t.Context(), "lab", "down", "--name", otherName); err != nil {
		t.Fatal(err)
	}
	l, err := lab.Open(lab.Config{Name: otherName, Nodes: nodes, Program: program})
	if err != nil {
		t.Fatal(err)
	}
	other = &cluster{dir: c.dir, peer: c.peer, name: otherName, lab: l}
	t.Cleanup(func() {
		if vaults, _ := filepath.Glob(filepath.Join(dir, "*/data/secrets")); len(vaults) > 0 {
			other.hides(t, allSecrets()...)
		}
		if t.Failed() {
			other.printLogs()
		}
		if err := l.Down(context.Background()); err != nil {
			t.Error(err)
		}
	})
	return other, filepath.Join(lab.DataDir, otherName)
}

// reopen reads the file of a lab that another has returned, after something else has written it.
func (c *cluster) reopen(t testing.TB) {
	l, err := lab.Open(lab.Config{Name: otherName, Program: c.peer})
	if err != nil {
		t.Fatal(err)
	}
	*c.lab = *l
}

// boot starts a lab that another has returned, and loads the tests' image.
func (c *cluster) boot(t testing.TB) {
	t.Helper()
	if err := c.lab.Up(t.Context()); err != nil {
		t.Fatal(err)
	}
	c.must(t, 1, "image", "load", "-f", c.archive(helloImage))
}

func (c *cluster) archive(ref string) string {
	return filepath.Join(c.dir, filepath.Base(ref)+".tar")
}

func (c *cluster) up(ctx context.Context) (err error) {
	if err := c.command(ctx, "lab", "up", "--name", labName, "--nodes", fmt.Sprint(machines), "--cpu", "2", "--memory", labMemory); err != nil {
		return err
	}
	if c.lab, err = lab.Open(lab.Config{Name: labName, Program: c.peer}); err != nil {
		return err
	}
	for n := 1; n <= machines; n++ {
		for _, ref := range []string{helloImage, helloAgain} {
			if err := c.command(ctx, "--socket", c.lab.Socket(n), "image", "load", "-f", c.archive(ref)); err != nil {
				return err
			}
		}
	}
	return nil
}

func (c *cluster) down() error {
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	defer cancel()
	return c.command(ctx, "lab", "down", "--name", labName)
}

// command runs a command of the program. The error includes its output.
func (c *cluster) command(ctx context.Context, args ...string) error {
	printed, err := exec.CommandContext(ctx, c.peer, args...).CombinedOutput()
	if err != nil {
		return fmt.Errorf("run peer %q: %w\n%s", args, err, printed)
	}
	return nil
}

// need returns the lab, or skips the test.
func need(t testing.TB) *cluster {
	t.Helper()
	if shared == nil {
		t.Skip("a lab makes network namespaces and runs containers: run this as root")
	}
	return shared
}

// needCores is like need, for a test whose load fills the cores. Such tests take turns, even in different labs.
func needCores(t *testing.T) *cluster {
	t.Helper()
	c := need(t)
	unlock, err := lock("cores")
	check(t, err)
	t.Cleanup(func() { check(t, unlock()) })
	return c
}
