//go:build system

package e2e

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"starling.dev/starling/sim/lab"
)

// labName is the name of the lab. For two runs at once, set STARLING_E2E to another name.
var labName = cmp.Or(os.Getenv("STARLING_E2E"), "e2e")

const (
	machines = 3
	// helloImage and helloAgain are two names for the same program. Tests change a pod's image from the first
	// to the second.
	helloImage = "localhost/hello:1"
	helloAgain = "localhost/hello:2"
	// bothImages names the archive that has the two.
	bothImages = "both"
)

// labMemory is the memory that the machines offer. Only m3 has room for a pod of 700Mi.
const labMemory = "512Mi,512Mi,1Gi"

// cluster is the lab of one test, or its part of a shared one.
type cluster struct {
	dir  string // directory of the built files
	peer string // path of the program
	name string // of the lab
	lab  *lab.Lab

	namespace string // the test's project in a shared lab; empty in its own
}

// built has the program and the images, and no lab. TestMain sets it.
var built *cluster

var onlyPrecompile = flag.Bool("precompile", false, "fill the build cache for the tests, and run none")

func TestMain(m *testing.M) { os.Exit(runAll(m)) }

func runAll(m *testing.M) int {
	flag.Parse()
	if *onlyPrecompile {
		if err := precompile(context.Background()); err != nil {
			return failed(err)
		}
		return 0
	}

	if os.Geteuid() != 0 {
		return failed(errors.New("a lab makes network namespaces and runs containers: run this as root"))
	}
	dir, err := os.MkdirTemp("", "starling-e2e-")
	if err != nil {
		return failed(err)
	}
	defer os.RemoveAll(dir)
	if err := os.Chmod(dir, 0o755); err != nil { // one test runs the program as nobody
		return failed(err)
	}
	unlock, err := lockLab(labName)
	if err != nil {
		return failed(err)
	}
	defer unlock()
	built = &cluster{dir: dir, peer: filepath.Join(dir, "peer")}
	if err := built.build(context.Background()); err != nil {
		return failed(err)
	}
	return m.Run()
}

// printLogs prints the end of the peers' logs after a failure.
func (c *cluster) printLogs(t testing.TB) {
	for n := 1; n <= guestNumber; n++ {
		raw, err := os.ReadFile(c.lab.Log(n))
		if err != nil {
			continue // a test prints the log of its guest
		}
		lines := strings.Split(strings.TrimSpace(string(raw)), "\n")
		fmt.Fprintf(t.Output(), "log of %s:\n%s\n", lab.Name(n), strings.Join(lines[max(0, len(lines)-25):], "\n"))
	}
}

// lockLab waits until no other run of these tests uses a lab.
func lockLab(name string) (unlock func() error, err error) {
	return lock(filepath.Join(os.TempDir(), "starling-"+name+".lock"))
}

// lock waits until no other run of these tests holds the lock of a file.
func lock(file string) (unlock func() error, err error) {
	f, err := os.OpenFile(file, os.O_CREATE|os.O_RDWR, 0o600)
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

// newLab returns an empty lab, and its directory. Its machines run the given program once it is up. When the test ends, the lab is
// searched for the test's secrets, and removed.
func newLab(t testing.TB, program string, nodes int) (c *cluster, dir string) {
	t.Helper()
	c = emptyLab(t, program, nodes)
	t.Cleanup(func() { c.end(t) })
	return c, filepath.Join(lab.DataDir, labName)
}

// emptyLab is like newLab, but the caller ends the lab.
func emptyLab(t testing.TB, program string, nodes int) *cluster {
	t.Helper()
	check(t, built.command(t.Context(), "lab", "down", "--name", labName))
	l, err := lab.Open(lab.Config{Name: labName, Nodes: nodes, Program: program})
	check(t, err)
	return &cluster{dir: built.dir, peer: built.peer, name: labName, lab: l}
}

// end searches the lab for the test's secrets, and removes it.
func (c *cluster) end(t testing.TB) {
	c.hides(t, allSecrets()...)
	secrets.Clear()
	if t.Failed() {
		c.printLogs(t)
	}
	check(t, c.lab.Down(context.Background()))
}

// reopen reads the file of a lab that newLab has returned, after something else has written it.
func (c *cluster) reopen(t testing.TB) {
	l, err := lab.Open(lab.Config{Name: labName, Program: c.peer})
	if err != nil {
		t.Fatal(err)
	}
	*c.lab = *l
}

// boot starts a lab that newLab has returned, and loads the tests' image.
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

// command runs a command of the program. The error includes its output.
func (c *cluster) command(ctx context.Context, args ...string) error {
	printed, err := exec.CommandContext(ctx, c.peer, args...).CombinedOutput()
	if err != nil {
		return fmt.Errorf("run peer %q: %w\n%s", args, err, printed)
	}
	return nil
}

// need starts the usual lab for a test: three voters that have the tests' images.
func need(t testing.TB) *cluster {
	t.Helper()
	c, _ := newLab(t, built.peer, machines)
	c.bootUsual(t)
	return c
}

func (c *cluster) bootUsual(t testing.TB) {
	t.Helper()
	c.laboratory(t, "up", "--nodes", fmt.Sprint(machines), "--cpu", "2", "--memory", labMemory)
	c.reopen(t)
	for n := 1; n <= machines; n++ {
		c.must(t, n, "image", "load", "-f", c.archive(bothImages))
	}
}

// takeCores marks a test whose load fills the cores. scripts/test runs such tests one by one, before all others that need root.
func takeCores(*testing.T) {}
