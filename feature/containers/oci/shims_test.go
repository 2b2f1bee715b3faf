//go:build system

package oci

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	bootstrap "github.com/containerd/containerd/api/runtime/bootstrap/v1"
	containerd "github.com/containerd/containerd/v2/client"
	"google.golang.org/protobuf/proto"
)

// abandonShim starts a shim as containerd does, gives it no task, and returns its process.
func abandonShim(f *fixture, id string) uint32 {
	f.t.Helper()
	start := exec.CommandContext(f.ctx, runcShim, "-namespace", f.cfg.Namespace, "-id", id, "-address", f.cfg.Socket, "start")
	start.Dir = f.t.TempDir()
	for _, name := range []string{"config.json", "log"} {
		if err := os.WriteFile(filepath.Join(start.Dir, name), []byte("{}"), 0o600); err != nil {
			f.t.Fatal(err)
		}
	}
	if version, _ := f.Version(f.ctx); !strings.HasPrefix(version, "containerd 1.") {
		params, err := proto.Marshal(&bootstrap.BootstrapParams{InstanceID: id, Namespace: f.cfg.Namespace, ContainerdGrpcAddress: f.cfg.Socket})
		if err != nil {
			f.t.Fatal(err)
		}
		start.Stdin = bytes.NewReader(params)
	}
	if out, err := start.CombinedOutput(); err != nil {
		f.t.Fatalf("start a shim: %v: %s", err, out)
	}
	f.t.Cleanup(func() { _ = os.Remove(f.shims.socket(id)) })

	return parseIDs(run(f.t, "pgrep", "-f", "--", "-id "+id+" -address "+f.cfg.Socket))[0]
}

func TestAbandonedShimsAreEnded(t *testing.T) {
	f, neighbour := newFixture(t), newBareFixture(t)
	f.ensure(server())
	working := findShims(f.cfg)
	foreign := abandonShim(neighbour, "foreign-app-1")

	abandoned := abandonShim(f, "cancelled-app-1")
	if err := f.discard(record{ID: "cancelled-app-1"}); err != nil {
		t.Fatal(err)
	}
	awaitEnd(t, abandoned)

	abandoned = abandonShim(f, "forgotten-app-1")
	if err := f.Sweep(f.ctx, func(string) bool { return true }); err != nil {
		t.Fatal(err)
	}
	awaitEnd(t, abandoned)

	if !alive(foreign) {
		t.Error("the shim of another namespace has ended")
	}
	if !slices.ContainsFunc(working, func(s shim) bool { return s.runsContainer() }) {
		t.Errorf("the running container has lost its shim, of %v", working)
	}
}

func TestShimOfAStartingContainerStays(t *testing.T) {
	f := newBareFixture(t)
	starting, err := f.client.NewContainer(f.in(f.ctx), "starting-app-1", containerd.WithNewSpec())
	if err != nil {
		t.Fatal(err)
	}
	pid := abandonShim(f, starting.ID())
	abandoned := abandonShim(f, "forgotten-app-1")

	if err := f.Sweep(f.ctx, func(string) bool { return true }); err != nil {
		t.Fatal(err)
	}
	awaitEnd(t, abandoned)
	if !alive(pid) {
		t.Error("the shim has ended")
	}

	if err := starting.Delete(f.in(f.ctx)); err != nil {
		t.Fatal(err)
	}
}
