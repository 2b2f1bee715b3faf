//go:build system

package oci

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/kinds/host"
)

// holders returns the processes that have a file open whose link in /proc begins with prefix, by their command lines.
func holders(prefix string) map[int][]string {
	found := map[int][]string{}
	links, _ := filepath.Glob("/proc/[0-9]*/fd/*")
	for _, link := range links {
		if target, _ := os.Readlink(link); strings.HasPrefix(target, prefix) {
			pid, _ := strconv.Atoi(strings.Split(link, "/")[2])
			line, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", pid))
			found[pid] = strings.Split(strings.TrimSuffix(string(line), "\x00"), "\x00")
		}
	}
	return found
}

// keeperOf returns the only keeper that has a file below prefix open.
func keeperOf(t *testing.T, prefix string) int {
	t.Helper()
	var keepers []int
	for pid, args := range holders(prefix) {
		if args[len(args)-1] == "keeper" {
			keepers = append(keepers, pid)
		}
	}
	if len(keepers) != 1 {
		t.Fatalf("the keepers of %s are %v, want one; its holders are %v", prefix, keepers, holders(prefix))
	}
	return keepers[0]
}

// placeholderOf returns the shell that holds the output of a container's process.
func placeholderOf(t *testing.T, container uint32) int {
	t.Helper()
	pipe, err := os.Readlink(fmt.Sprintf("/proc/%d/fd/1", container))
	if err != nil {
		t.Fatal(err)
	}
	for pid, args := range holders(pipe) {
		if args[0] == "sh" {
			return pid
		}
	}
	t.Fatalf("no shell holds %s: %v", pipe, holders(pipe))
	return 0
}

func killProcess(t *testing.T, pid int) {
	t.Helper()
	if err := syscall.Kill(pid, syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	awaitEnd(t, uint32(pid))
}

func ticker(lines int) host.ContainerSpec {
	spec := app("tick", strconv.Itoa(lines))
	spec.Restart = "never"
	return spec
}

func TestContainersShareOneKeeperThatEndsWithThem(t *testing.T) {
	f := newLoadedFixture(t)
	second := app("wait")
	second.Name = "second"
	for _, status := range f.ensure(app("wait"), second) {
		placeholderOf(t, status.PID)
	}

	keeper := keeperOf(t, f.podsDir())
	if writers := holders(f.podsDir()); len(writers) != 1 {
		t.Errorf("the logs are open in %v", writers)
	}
	if err := f.Containers().Remove(f.ctx, f.pod.ID); err != nil {
		t.Fatal(err)
	}
	awaitEnd(t, uint32(keeper))
}

// The container keeps running, its lines stay in order, and each gap is small and has a note.
func TestOutputContinuesWhenTheKeeperIsKilled(t *testing.T) {
	const lines, kills, lineBytes = 40_000, 3, 9
	f := newLoadedFixture(t)
	exits := f.watch()
	f.ensure(ticker(lines))
	for round := range kills {
		f.awaitLines("app", func(text string) bool { return text[0] == '[' }, round)
		killProcess(t, keeperOf(t, f.podsDir()))
	}
	if exit := f.next(exits); exit.Code != 0 {
		t.Fatalf("the container ended with %+v", exit)
	}

	next, notes, mayLose := 0, 0, false
	for _, line := range f.lines("app", LogOptions{}) {
		n, err := strconv.Atoi(line)
		switch {
		case line+"\n" == resumeNote:
			notes, mayLose = notes+1, true
		case mayLose && len(line) < lineBytes-1: // the rest of a line
		case err != nil || n < next || (n > next && !mayLose) || (n-next)*lineBytes > largeBuffer:
			t.Fatalf("line %d is followed by %q", next-1, line)
		default:
			next, mayLose = n+1, false
		}
	}
	if next != lines || notes != kills {
		t.Errorf("the log ends before line %d and has %d notes; want %d and %d", next, notes, lines, kills)
	}
}

// awaitLines follows a container's log until it has seen count matching lines, and one more of any kind.
func (f *fixture) awaitLines(container string, matches func(string) bool, count int) {
	f.t.Helper()
	err := f.Logs(f.ctx, f.pod.ID, container, LogOptions{Follow: true}, func(l LogLine) error {
		if count == 0 {
			return os.ErrClosed
		}
		if l.Text != "" && matches(l.Text) {
			count--
		}
		return nil
	})
	if err != os.ErrClosed {
		f.t.Fatalf("%d lines are missing in the log of %s: %v", count, container, err)
	}
}

func TestOutputIsCompleteWhenThePlaceholderIsKilled(t *testing.T) {
	const lines = 20_000
	f := newLoadedFixture(t)
	exits := f.watch()
	killProcess(t, placeholderOf(t, f.ensure(ticker(lines))[0].PID))
	if exit := f.next(exits); exit.Code != 0 {
		t.Fatalf("the container ended with %+v", exit)
	}

	f.await("app", fmt.Sprintf("%08d", lines-1))
	if got := f.lines("app", LogOptions{}); len(got) != lines || !slices.IsSorted(got) {
		t.Errorf("the log has %d lines, want %d in order", len(got), lines)
	}
}

func TestLeasedPodsAreStillKilledAfterTheirKeeperWas(t *testing.T) {
	l := newTestLeases(t)
	var ends []<-chan struct{}
	for _, pod := range []string{"first", "second"} {
		ends = append(ends, victim(t, podCgroup(l.cfg.Namespace, pod)))
		l.Tell(host.Lease{ID: pod, Held: true, Until: BootTime() + time.Hour})
		if _, err := l.Hold(t.Context(), pod); err != nil {
			t.Fatal(err)
		}
	}

	keeper := keeperOf(t, l.file("first"))
	if other := keeperOf(t, l.file("second")); other != keeper {
		t.Fatalf("the pods have the keepers %d and %d", keeper, other)
	}
	for _, pod := range []string{"first", "second"} { // only the next keeper reads this
		l.Tell(host.Lease{ID: pod, Held: true, Until: BootTime()})
	}
	killProcess(t, keeper)

	for _, ended := range ends {
		select {
		case <-ended:
		case <-time.After(20 * time.Second):
			t.Fatal("a pod still runs long after its lease")
		}
	}
}

func TestRenewalReplacesAGuardThatWasKilledWithItsKeeper(t *testing.T) {
	l := newTestLeases(t)
	ended := victim(t, podCgroup(l.cfg.Namespace, "orphan"))
	l.Tell(host.Lease{ID: "orphan", Held: true, Until: BootTime() + time.Hour})
	if _, err := l.Hold(t.Context(), "orphan"); err != nil {
		t.Fatal(err)
	}

	keeper := keeperOf(t, l.file("orphan"))
	for pid, args := range holders("/") {
		if pid != keeper && args[len(args)-1] == guardArg(l.file("orphan"), podCgroup(l.cfg.Namespace, "orphan")) {
			killProcess(t, pid)
		}
	}
	killProcess(t, keeper)
	awaitUnguarded(t, l, "orphan")

	l.Tell(host.Lease{ID: "orphan", Held: true, Until: BootTime()})
	select {
	case <-ended:
	case <-time.After(20 * time.Second):
		t.Fatal("the pod still runs long after its lease")
	}
}

// Without memory, the process that resumes a job may die too.
func TestOutputContinuesWhenTheResumptionIsKilled(t *testing.T) {
	f := newLoadedFixture(t)
	exits := f.watch()
	container := f.ensure(app("wait"))[0].PID
	f.await("app", "waiting")
	first := placeholderOf(t, container)
	isNote := func(text string) bool { return text[0] == '[' }

	// The lock holds up the process that resumes the job.
	sockets, err := os.Open("/run/starling/keepers")
	if err == nil {
		defer sockets.Close()
		err = syscall.Flock(int(sockets.Fd()), syscall.LOCK_EX)
	}
	if err != nil {
		t.Fatal(err)
	}
	killProcess(t, keeperOf(t, f.podsDir()))
	resuming := 0
	for resuming == 0 && syncs.After(f.ctx, time.Millisecond) {
		for pid, args := range holders(sockets.Name()) {
			if strings.Contains(args[len(args)-1], f.pod.ID) && pid != first {
				resuming = pid
			}
		}
	}
	if resuming == 0 {
		t.Fatal("no process resumes the job")
	}
	killProcess(t, resuming)
	sockets.Close()

	if err := syscall.Kill(int(container), syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	exit := f.next(exits)
	if exit.Code != 0 || !slices.Contains(exit.LastLines, "asked to stop") || !slices.ContainsFunc(exit.LastLines, isNote) {
		t.Errorf("the container ended with %+v", exit)
	}
	awaitEnd(t, uint32(first))
}

func TestOnlyTheFirstStartExecutesTheProgram(t *testing.T) {
	f := newLoadedFixture(t)
	f.ensure(app("wait"))

	second := app("wait")
	second.Name = "second"
	f.cfg.LoggerPath = "/bin/false"
	f.ensure(app("wait"), second)
	f.await("second", "waiting")
}

func TestLaunchedLoggerSurvivesItsKeeper(t *testing.T) {
	f := newLoadedFixture(t)
	f.ensure(server())
	pid := f.ensure(server(), app("wait"))[1].PID
	f.await("app", "waiting")

	killProcess(t, keeperOf(t, f.podsDir()))
	sendSignal(t, int(pid), syscall.SIGTERM)
	f.await("app", "asked to stop")
}
