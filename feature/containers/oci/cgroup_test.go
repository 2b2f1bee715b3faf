//go:build system

package oci

import (
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"testing"

	"github.com/containerd/cgroups/v3"
)

// strayProcess starts a process in a pod's cgroup that containerd doesn't know, as a start that times out can leave one.
// It returns the directory of the pod's cgroup.
func (f *fixture) strayProcess(podID string) string {
	f.t.Helper()
	pod := filepath.Join(cgroupRoot, podCgroup(f.cfg.Namespace, podID))
	if cgroups.Mode() != cgroups.Unified {
		pod = filepath.Join(cgroupRoot, "pids", podCgroup(f.cfg.Namespace, podID))
	}
	if err := os.MkdirAll(filepath.Join(pod, "stray"), 0o755); err != nil {
		f.t.Fatal(err)
	}

	stray := exec.CommandContext(f.t.Context(), "sleep", "600")
	if err := stray.Start(); err != nil {
		f.t.Fatal(err)
	}
	f.t.Cleanup(func() { _ = stray.Wait() })
	if err := os.WriteFile(filepath.Join(pod, "stray", "cgroup.procs"), []byte(strconv.Itoa(stray.Process.Pid)), 0); err != nil {
		f.t.Fatal(err)
	}
	return pod
}

func TestRemoveEndsProcessesThatContainerdDoesNotKnow(t *testing.T) {
	f := newFixture(t)
	f.ensure(app("wait"))
	f.strayProcess(f.pod.ID)
	if err := f.Containers().Remove(f.ctx, f.pod.ID); err != nil {
		t.Errorf("Remove: %v", err)
	}
	for _, left := range f.leftovers() {
		t.Errorf("Remove left %s", left)
	}
}

func TestSweepFindsAPodByItsCgroupAlone(t *testing.T) {
	const kept, unknown = "00112233aabbccdd", "00112233aabbccee"
	f := newFixture(t)
	keptDir, unknownDir := f.strayProcess(kept), f.strayProcess(unknown)
	if err := f.Sweep(f.ctx, func(id string) bool { return id == kept }); err != nil {
		t.Errorf("Sweep: %v", err)
	}
	if _, err := os.Stat(unknownDir); err == nil {
		t.Errorf("Sweep left %s", unknownDir)
	}
	if _, err := os.Stat(keptDir); err != nil {
		t.Errorf("the cgroup of the kept pod: %v", err)
	}
}
