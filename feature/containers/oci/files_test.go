//go:build system

package oci

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"golang.org/x/sys/unix"

	"starling.dev/starling/kinds/host"
)

// A pod can't make the peer wait at a pipe or open a device of the machine.
func TestCopyingOpensNoPipesAndDevices(t *testing.T) {
	f := newFixture(t)
	dir := t.TempDir()
	if err := unix.Mkfifo(filepath.Join(dir, "pipe"), 0o666); err != nil {
		t.Fatal(err)
	}
	if err := unix.Mknod(filepath.Join(dir, "device"), unix.S_IFCHR|0o666, int(unix.Mkdev(1, 5))); err != nil {
		t.Fatal(err)
	}
	spec := app()
	spec.Mounts = []host.Mount{{Source: dir, Target: "/data"}}
	f.ensure(spec)
	for _, name := range []string{"/data/pipe", "/data/device", "/dev/zero"} {
		err := f.ReadFiles(f.ctx, f.pod.ID, "app", name, io.Discard)
		if err == nil || !strings.Contains(err.Error(), "is neither a file nor a directory") {
			t.Errorf("%s: %v", name, err)
		}
	}
	if err := f.ReadFiles(f.ctx, f.pod.ID, "app", "/data", io.Discard); err != nil {
		t.Errorf("the directory around them: %v", err)
	}
}

func TestNothingWaitsForAMountThatWouldBlock(t *testing.T) {
	dir := t.TempDir()
	var down atomic.Bool
	f := newFixture(t, func(c *Config) {
		c.CheckMount = func(_ context.Context, source string) error {
			if source == dir && down.Load() {
				return errors.New("the server is down")
			}
			return nil
		}
	})
	spec := app()
	spec.Mounts = []host.Mount{{Source: dir, Target: "/srv/share"}}
	pid := f.ensure(spec)[0].PID
	down.Store(true)

	for name, refused := range map[string]bool{"/": true, "/srv": true, "srv/share/file": true, "/srv/shared": false, "/etc/hosts": false} {
		err := f.ReadFiles(f.ctx, f.pod.ID, "app", name, io.Discard)
		if strings.Contains(fmt.Sprint(err), "/srv/share: the server is down") != refused {
			t.Errorf("copying %s: %v", name, err)
		}
	}

	f.ensure(spec) // it runs, so nothing is created
	spec.WorkDir = "/srv"
	_, err := f.Containers().Ensure(f.ctx, f.pod, []host.ContainerSpec{spec})
	if !strings.Contains(fmt.Sprint(err), "the server is down") || !alive(pid) {
		t.Errorf("an edit gives %v; the container runs: %t", err, alive(pid))
	}
}
