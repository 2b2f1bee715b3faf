//go:build system

package soak

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"starling.dev/starling/feature/containers/testimage"
	"starling.dev/starling/sim/lab"
)

// labName is the name of the lab. For two runs at once, set STARLING_SOAK to another name.
var labName = cmp.Or(os.Getenv("STARLING_SOAK"), "soak")

const machines = 3

// field is the lab of one test.
type field struct {
	program string
	lab     *lab.Lab
}

func (f *field) up() (err error) {
	if err := f.run("lab", "down", "--name", labName); err != nil {
		return err
	}
	if err := f.run("lab", "up", "--name", labName, "--nodes", strconv.Itoa(machines)); err != nil {
		return err
	}
	f.lab, err = lab.Open(lab.Config{Name: labName, Program: f.program})
	return err
}

// run runs a command of the program. The error includes its output.
func (f *field) run(args ...string) error {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Minute)
	defer cancel()
	printed, err := exec.CommandContext(ctx, f.program, args...).CombinedOutput()
	if err != nil {
		return fmt.Errorf("run peer %q: %w\n%s", args, err, printed)
	}
	return nil
}

// need builds the program, and starts a lab until the test ends.
func need(t *testing.T) *field {
	t.Helper()
	if os.Geteuid() != 0 {
		t.Skip("a lab makes network namespaces: run this as root")
	}
	f := &field{program: filepath.Join(t.TempDir(), "peer")}
	if err := testimage.Compile(t.Context(), "../..", "./cmd/peer", f.program); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := f.run("lab", "down", "--name", labName); err != nil {
			t.Error(err)
		}
	})
	if err := f.up(); err != nil {
		t.Fatal(err)
	}
	return f
}

// whole waits until all machines have the same state, and returns its hash.
func (f *field) whole(t *testing.T) (hash string) {
	t.Helper()
	until(t, "the state is the same on all machines", func() error {
		hashes := map[string]bool{}
		for n := 1; n <= machines; n++ {
			h, err := f.hash(t, n)
			if err != nil {
				return err
			}
			hashes[h], hash = true, h
		}
		if len(hashes) > 1 {
			return errors.New("the hashes differ")
		}
		return nil
	})
	return hash
}
