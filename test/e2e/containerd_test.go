//go:build system

package e2e

import (
	"context"
	"log/slog"
	"strings"
	"syscall"
	"testing"

	"starling.dev/starling/feature/containers/oci"
)

// After a boot, a peer may start before its containerd answers.
func TestPeerWaitsForItsContainerd(t *testing.T) {
	c := need(t)
	system, err := oci.NewSupervisor(oci.SupervisorConfig{Logger: slog.New(slog.DiscardHandler), Dir: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	if err := system.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = system.Stop(context.Background()) })
	g := c.guest(t)
	g.flags = append(g.flags, "--containerd="+system.Socket())
	g.start(t, "up", "--cluster=other")
	c.runPodAt(t, g.socket)
	g.stop(t, syscall.SIGTERM)
	if err := system.Stop(t.Context()); err != nil {
		t.Fatal(err)
	}

	g.start(t, "up")
	if err := system.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	until(t, "the peer finds its image", func() bool { return strings.Contains(g.ask(t, "image", "ls").out, helloImage) })
}
