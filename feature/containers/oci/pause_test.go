//go:build system

package oci

import (
	"errors"
	"path/filepath"
	"testing"
	"time"

	"starling.dev/starling/internal/syncs"
)

// interruptExecs calls do at many moments in the life of a pod whose program keeps replacing itself, as runc does for each exec probe.
// During execve, a thread waits for the end of the others. If cgroup v1 freezes those first, it waits until the thaw, and never freezes.
func interruptExecs(t *testing.T, do func(f *fixture)) {
	t.Helper()
	f := newFixture(t)
	f.ensure(app("again"))
	for n := range 100 {
		syncs.After(f.ctx, time.Duration(n)*50*time.Microsecond)
		do(f)
	}
	if len(processes(podCgroup(f.cfg.Namespace, f.pod.ID))) == 0 {
		t.Error("the program has ended")
	}
}

func TestAGuardSparesAPodThatIsSlowToFreeze(t *testing.T) {
	file := filepath.Join(t.TempDir(), "deadline")
	interruptExecs(t, func(f *fixture) {
		g := guard{file: file, cgroup: podCgroup(f.cfg.Namespace, f.pod.ID)}
		for range 2 { // the first look freezes, and the second checks
			if g.stop(firstTenure); g.killing || !g.freezes.IsFrozen() {
				t.Fatalf("the guard has killed the pod, or let it run: %+v", g)
			}
		}
		g.thaw()
	})
}

func TestAPauseOutlastsAnExec(t *testing.T) {
	interruptExecs(t, func(f *fixture) {
		pause := func(paused bool) error { return Pause(f.ctx, f.cfg.Namespace, f.pod.ID, paused) }
		if err := errors.Join(pause(true), pause(false)); err != nil {
			t.Fatal(err)
		}
	})
}
