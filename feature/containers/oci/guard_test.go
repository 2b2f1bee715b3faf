//go:build system

package oci

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"testing"
	"time"

	"starling.dev/starling/kinds/host"
)

// frozenPod is a pod whose lease has run out.
type frozenPod struct {
	*Leases
	t          *testing.T
	id, cgroup string
	ended      <-chan struct{}
}

const firstTenure = 7

// areContainersFrozen reports whether all processes in a pod's cgroup are frozen.
func areContainersFrozen(cgroup string) bool {
	f, all := machineFreezer(), processes(cgroup)
	frozen := map[int]bool{}
	for _, dir := range slices.DeleteFunc(f.children(cgroup), func(dir string) bool { return !f.isFrozen(dir) }) {
		for _, pid := range processesBelow(dir) {
			frozen[pid] = true
		}
	}
	return !slices.ContainsFunc(all, func(pid int) bool { return !frozen[pid] })
}

func newFrozenPod(t *testing.T, id string) frozenPod {
	t.Helper()
	p := frozenPod{Leases: newTestLeases(t), t: t, id: id}
	p.cgroup = podCgroup(p.cfg.Namespace, id)
	p.ended = victim(t, p.cgroup)
	p.renew(firstTenure, time.Hour)
	if _, err := p.Hold(t.Context(), id); err != nil {
		t.Fatal(err)
	}

	p.renew(firstTenure, 0) // the guard notices a deadline that comes closer
	p.await("the freeze", func() bool { return p.Freezes(id).IsFrozen() && areContainersFrozen(p.cgroup) })
	return p
}

func (p frozenPod) renew(tenure uint64, d time.Duration) {
	p.Tell(host.Lease{ID: p.id, Held: true, Fence: 1, Tenure: tenure, Until: BootTime() + d})
}

func (p frozenPod) await(what string, holds func() bool) {
	p.t.Helper()
	deadline := time.After(host.LongestFreeze + 20*time.Second)
	for !holds() {
		select {
		case <-deadline:
			p.t.Fatalf("%s does not come; the freezes are %+v", what, p.Freezes(p.id))
		case <-time.After(10 * time.Millisecond):
		}
	}
}

func (p frozenPod) hasEnded() bool {
	select {
	case <-p.ended:
		return true
	default:
		return false
	}
}

func TestAPodThawsWhenItsLeaseReturns(t *testing.T) {
	p := newFrozenPod(t, "thaws")
	if err := ResumeAll(p.cfg.Namespace); err != nil || !areContainersFrozen(p.cgroup) {
		t.Errorf("a starting peer has thawed the pod, or failed: %v", err)
	}

	p.renew(firstTenure, time.Hour)
	p.await("the thaw", func() bool { return !p.Freezes(p.id).IsFrozen() })
	if p.hasEnded() || len(processes(p.cgroup)) == 0 || areContainersFrozen(p.cgroup) || p.Freezes(p.id).Count != 1 {
		t.Errorf("the pod has the processes %v and the freezes %+v; want it to run after one", processes(p.cgroup), p.Freezes(p.id))
	}
	if err := p.Drop(p.id); err != nil {
		t.Error(err)
	}
}

// An exec probe may be starting at the moment of the freeze.
func TestACommandThatJoinsAFrozenContainerDoesNotKillIt(t *testing.T) {
	p := newFrozenPod(t, "joins")
	for range 100 {
		victim(t, p.cgroup)
		if !staysFrozen(p.cgroup) {
			t.Fatal("the guard takes the command for a container that runs")
		}
	}

	p.renew(firstTenure, time.Hour)
	p.await("the thaw", func() bool { return !p.Freezes(p.id).IsFrozen() })
	if p.hasEnded() || staysFrozen(p.cgroup) {
		t.Error("the pod does not run after the thaw")
	}
	if err := p.Drop(p.id); err != nil {
		t.Error(err)
	}
}

func TestAFrozenPodIsKilled(t *testing.T) {
	causes := map[string]func(frozenPod) error{
		"another-holder": func(p frozenPod) error {
			p.renew(firstTenure+1, time.Hour)
			return nil
		},
		"older-peer": func(p frozenPod) error {
			return replaceFile(p.file(p.id), strconv.AppendInt(nil, int64(BootTime()+time.Hour), 10))
		},
		"another-container": func(p frozenPod) error {
			started := victim(p.t, filepath.Join(p.cgroup, "late"))
			<-started
			return nil
		},
		"thawed-by-another-program": func(p frozenPod) error {
			freezeContainers(p.cgroup, false)
			return nil
		},
		"dropped":  func(p frozenPod) error { return p.Drop(p.id) },
		"demoted":  func(p frozenPod) error { return Kill(p.t.Context(), p.cfg.Namespace, p.id) },
		"no-lease": func(frozenPod) error { return nil },
	}
	for name, cause := range causes {
		t.Run(name, func(t *testing.T) {
			p := newFrozenPod(t, name)
			if err := cause(p); err != nil {
				t.Fatal(err)
			}
			p.await("the kill", p.hasEnded)

			f := machineFreezer()
			p.await("a cgroup in which the next container can run", func() bool { return !f.isFrozen(f.root + p.cgroup + "/app") })
			if err := p.Drop(p.id); err != nil {
				t.Error(err)
			}
			awaitUnguarded(t, p.Leases, p.id)
		})
	}
}

func TestOnlyGuardsOfEarlierReleasesAreUnfreezing(t *testing.T) {
	const old, current = "00000000000000aa", "00000000000000bb"
	l := newTestLeases(t)
	if err := os.WriteFile(l.file(old), []byte("1"), 0o600); err != nil {
		t.Fatal(err)
	}
	l.Tell(host.Lease{ID: current, Held: true, Until: BootTime() + time.Hour})
	if _, err := l.Hold(t.Context(), current); err != nil {
		t.Fatal(err)
	}

	if got := l.Unfreezing(); len(got) != 1 || got[0] != old {
		t.Errorf("got %v; want only %s", got, old)
	}
	if err := l.Drop(current); err != nil {
		t.Error(err)
	}
}

// unguarded returns a running pod with a deadline, whose guard was killed.
func unguarded(t *testing.T, id string, until time.Duration) frozenPod {
	t.Helper()
	p := frozenPod{Leases: newTestLeases(t), t: t, id: id}
	p.cgroup = podCgroup(p.cfg.Namespace, id)
	p.ended = victim(t, p.cgroup)
	err := errors.Join(writeDeadline(p.file(id), host.Lease{Until: until, Tenure: firstTenure}), os.WriteFile(p.file(id)+".lock", nil, 0o600))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := p.Drop(id); err != nil {
			t.Error(err)
		}
	})
	return p
}

func TestAGuardIsReplacedWithoutTheLease(t *testing.T) {
	p := unguarded(t, "replaced", BootTime())
	p.Tell(host.Lease{ID: p.id, Why: "1 of 3 voters answer"})
	p.await("the freeze", func() bool { return p.Freezes(p.id).IsFrozen() })
}

func TestALateGuardKillsAtOnce(t *testing.T) {
	p := unguarded(t, "late", BootTime()-2*host.LongestFreeze)
	p.Tell(host.Lease{ID: p.id, Why: "1 of 3 voters answer"})
	p.await("the kill", p.hasEnded)
	if got := p.Freezes(p.id); got.Count != 0 {
		t.Errorf("the pod was frozen first: %+v", got)
	}
}
