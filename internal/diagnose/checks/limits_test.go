package checks

import (
	"slices"
	"testing"
	"time"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/internal/diagnose/observe"
)

// box is one container, with the clock and the kernel that it sees.
type box struct {
	Container
	now      time.Time
	counters Counters
	program  Program
	busy     bool // it is throttled while time passes
	limits   Limits
}

func newBox(age time.Duration) *box {
	b := &box{now: time.Unix(1e9, 0)}
	b.limits = Limits{Now: func() time.Time { return b.now }, Sleep: b.pass}
	b.Container = Container{
		Pod: api.Key{Kind: "Pod", Namespace: "default", Name: "web-0"}, Owner: "deployment/web", Name: "app", ID: "app-1",
		Started: b.now.Add(-age), CPU: 10, Memory: 32 << 20, Alone: true,
		Counters: func() (Counters, error) { return b.counters, nil },
		Program:  func() (Program, error) { return b.program, nil },
		LayerDir: func() string { return "" },
	}
	return b
}

func (b *box) pass(d time.Duration) {
	b.now = b.now.Add(d)
	if b.busy {
		b.counters.Throttled += d
	}
}

// after lets time pass, and checks the limits.
func (b *box) after(d time.Duration) []*apiv1.Finding {
	b.pass(d)
	return b.limits.Check([]Container{b.Container})
}

// reads compares findings with the text that a user reads.
func reads(t *testing.T, found []*apiv1.Finding, want ...string) {
	t.Helper()
	var got []string
	for _, f := range found {
		d := observe.Decode(f)
		got = append(got, d.Severity.String()+": "+d.Sentence+". "+d.Remedy.Text)
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q\nwant %q", got, want)
	}
}

const (
	workersKilled = "pod/web-0: container app is still running, but the kernel killed several processes in it at its memory limit of 32Mi"
	raiseMemory   = ". Raise spec.containers.app.resources.memory with `peer edit deployment/web`, or make the program use less."
	atCPULimit    = "pod/web-0: container app has lately been throttled most of the time at its CPU limit of 10m. " +
		"Raise spec.containers.app.resources.cpu with `peer edit deployment/web`, or find out what keeps the program busy."
)

func TestKilledWorkersAreReportedAtTheFirstLookUntilMinutesAfterTheLast(t *testing.T) {
	b := newBox(time.Hour)
	b.counters = Counters{OOMKills: 300, AtMemoryLimit: true}
	reads(t, b.after(0), "warning: "+workersKilled+raiseMemory)

	b.counters.OOMKills++
	reads(t, b.after(4*time.Minute), "warning: "+workersKilled+raiseMemory)
	reads(t, b.after(4*time.Minute), "warning: "+workersKilled+raiseMemory)
	reads(t, b.after(time.Minute))
}

func TestRareKillsBeforeTheFirstLookAreANotice(t *testing.T) {
	b := newBox(30 * 24 * time.Hour)
	b.counters = Counters{OOMKills: 2, AtMemoryLimit: true}
	reads(t, b.after(0), "notice: "+workersKilled+"; that may have been long ago"+raiseMemory)

	b.counters.OOMKills++
	reads(t, b.after(time.Second), "warning: "+workersKilled+raiseMemory)
}

func TestKillBelowTheLimitDoesNotBlameTheLimit(t *testing.T) {
	b := newBox(time.Minute)
	b.counters.OOMKills = 1
	const killed = "warning: pod/web-0: container app is still running, but the kernel killed a process in it: "
	reads(t, b.after(0), killed+"the machine's memory ran out below the container's limit of 32Mi. "+
		"Give the other pods of the machine a resources.memory, or move some of them.")

	b.Memory = 0
	reads(t, b.after(0), killed+"it has no memory limit, and the memory for the machine's pods ran out. "+
		"Set spec.containers.app.resources.memory with `peer edit deployment/web`, which reserves that much for it.")
}

func TestFailedForksAreReportedWhileTheContainerIsAtItsLimit(t *testing.T) {
	const want = "warning: pod/web-0: container app could not start a process or thread at its limit of 20. " +
		"Raise spec.containers.app.resources.processes with `peer edit deployment/web`, unless the program leaks processes."
	b := newBox(24 * time.Hour)
	b.counters = Counters{FailedForks: 1, Processes: 20, MaxProcesses: 20}
	reads(t, b.after(0), want)
	reads(t, b.after(time.Hour), want)

	b.counters.Processes = 3
	reads(t, b.after(linger))
}

func TestOnlyLastingThrottlingIsAWarning(t *testing.T) {
	const often = "notice: pod/web-0: container app is often throttled at its CPU limit of 10m, which makes its answers slow. " +
		"If that matters, raise spec.containers.app.resources.cpu with `peer edit deployment/web`."
	b := newBox(0)
	b.busy = true
	reads(t, b.after(10*time.Second)) // a busy start
	b.busy = false
	reads(t, b.after(50*time.Second))

	for range 6 {
		b.busy = !b.busy
		reads(t, b.after(30*time.Second), often)
	}

	b.busy = true
	reads(t, b.after(30*time.Second), often)
	reads(t, b.after(30*time.Second), "warning: "+atCPULimit)

	b.busy, b.Batch = false, true
	reads(t, b.after(time.Minute), "notice: "+atCPULimit)
	reads(t, b.after(linger))
}

func TestFirstLookTellsPresentThrottlingFromPast(t *testing.T) {
	present, past := newBox(24*time.Hour), newBox(time.Hour)
	present.counters.Throttled, present.busy = 10*time.Minute, true
	past.counters.Throttled = 55 * time.Minute
	reads(t, present.after(0), "warning: "+atCPULimit)
	reads(t, past.after(0))
}

func TestSuspendedContainer(t *testing.T) {
	b := newBox(time.Hour)
	b.program = Program{PID: 77, Stopped: true}
	reads(t, b.after(0), "critical: pod/web-0: container app is suspended: a signal such as SIGSTOP has stopped its main process. "+
		"Continue it with `kill -CONT 77` on its machine, or run `peer restart pod/web-0`.")

	b.program.Stopped, b.counters.Frozen, b.Alone = false, true, false
	reads(t, b.after(0), "warning: pod/web-0: container app does not run: another program on its machine has frozen its cgroup. "+
		"Resume it with the tool that paused it, or run `peer restart pod/web-0`.")

	b.counters.Frozen = false
	reads(t, b.after(0))
}
