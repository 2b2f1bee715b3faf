//go:build system

package oci

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"errors"
	"io/fs"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/host"
)

// hooks returns a hook for each command of the probe.
func hooks(commands ...string) (list []host.Hook) {
	for i, command := range commands {
		list = append(list, host.Hook{Name: string(rune('a' + i)), Command: strings.Fields("/bin/probe " + command), Timeout: time.Hour})
	}
	return list
}

// logged returns those lines of the container app that contain one of some texts.
func (f *fixture) logged(texts ...string) string {
	f.t.Helper()
	lines := slices.DeleteFunc(f.lines("app", LogOptions{}), func(line string) bool {
		return !slices.ContainsFunc(texts, func(text string) bool { return strings.Contains(line, text) })
	})
	return strings.Join(lines, "; ")
}

// interrupt ends an attempt once the container app has logged a line.
func (f *fixture) interrupt(line string, attempt func(context.Context) error) {
	f.t.Helper()
	ctx, cancel := context.WithCancel(f.ctx)
	defer cancel()
	ended := make(chan error, 1) // the only result
	go func() { ended <- attempt(ctx) }()

	for greatestRun(f.logDir(f.pod.ID, "app")) == 0 && len(ended) == 0 {
		<-time.After(10 * time.Millisecond)
	}
	f.await("app", line)
	cancel()
	if <-ended == nil {
		f.t.Fatal("the attempt has not waited for its hook")
	}
}

func TestHooksRunInOrderAtEachStartAndStop(t *testing.T) {
	f := newFixture(t)
	spec := app("wait")
	spec.User = "1000"
	spec.PostStart, spec.PreStop = hooks("args hook-1", "id", "env"), hooks("args hook-old")
	spec.PostStart[1].User, spec.PostStart[1].WorkDir, spec.PostStart[2].Env = "0", "/bin", []string{"A=hook-2"}
	first := f.ensure(spec)[0]
	f.await("app", "waiting")

	spec.PreStop = hooks("args hook-3")
	if status := f.again().ensure(spec)[0]; status != first {
		t.Errorf("after a change of preStop, the container is %+v, want %+v", status, first)
	}
	f.suspend()
	const cycle = "/bin/probe args hook-1; uid 0 gid 0 host web dir /bin; A=hook-2; /bin/probe args hook-3; asked to stop"
	if got := f.logged("hook-", "uid", "asked"); got != cycle {
		t.Errorf("the log has %q, want %q", got, cycle)
	}

	f.resume(first)
	if err := f.Shutdown(f.ctx); err != nil {
		t.Fatal(err)
	}
	for f.ctx.Err() == nil && strings.Count(f.logged("asked"), "asked") < 2 {
		<-time.After(10 * time.Millisecond)
	}
	if got := f.logged("hook-", "uid", "asked"); got != cycle+"; "+cycle {
		t.Errorf("after a sleep and a shutdown, the log has %q, want %q twice", got, cycle)
	}
}

func TestAFailedPostStartCountsAsAnExit(t *testing.T) {
	hangs, missing := hooks("nest 1"), hooks("")
	hangs[0].Timeout, missing[0].Command = time.Second, []string{"/nothing"}
	for want, list := range map[string][]host.Hook{
		"hook a of container app exited with code 3": hooks("exit 3", "args unreached"), "had not ended after": hangs, "can't start": missing,
	} {
		f := newFixture(t)
		spec := app("wait")
		spec.PostStart, spec.Restart, spec.MaxRestarts = list, host.RestartOnFailure, 1
		_, err := f.Containers().Ensure(f.ctx, f.pod, []host.ContainerSpec{spec})
		if stepCode(err) != api.ContainerExited || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want a crash with %q", err, want)
		}

		last := f.ensure(spec)[0]
		if again := f.ensure(spec)[0]; !last.Exited || last.ExitCode == 0 || last.Restarts != 1 || again.ID != last.ID || !again.Exited {
			t.Errorf("%s: at its limit, the container is %+v and then %+v; want one failed restart", want, last, again)
		}
		if got := f.logged("starling:", "unreached"); !strings.Contains(got, want) || strings.Contains(got, "unreached") {
			t.Errorf("the log has %q, want only %q", got, want)
		}
	}
}

func TestAContainerThatEndsDuringItsHookKeepsItsExit(t *testing.T) {
	f := newFixture(t)
	spec := app("tick", "5000")
	spec.PostStart, spec.Restart = hooks("wait"), host.RestartNever
	awaitEnd(t, f.ensure(spec)[0].PID)

	if status := f.ensure(spec)[0]; !status.Exited || status.ExitCode != 0 {
		t.Errorf("the container is %+v, want an exit with 0", status)
	}
}

func TestTheNextPeerRepeatsAnInterruptedPostStart(t *testing.T) {
	f := newFixture(t)
	spec := app("stubborn")
	spec.PostStart, f.pod.Stop.Grace = hooks("args first", "wait"), 0
	ensure := func(of *fixture) func(context.Context) error {
		return func(ctx context.Context) error {
			_, err := of.Containers().Ensure(ctx, f.pod, []host.ContainerSpec{spec})
			return err
		}
	}
	f.interrupt("waiting", ensure(f))

	// A peer that is killed leaves its hook running.
	task, err := f.runningTask(f.in(f.ctx), f.pod.ID, "app")
	if err != nil {
		t.Fatal(err)
	}
	leftover, log := make(chan uint32, 1), openOutput(task.Pid())
	defer log.Close()
	go func() {
		hook := ExecSpec{Args: []string{"/bin/probe", "count", "1", "9"}, Stdout: log}
		code, _ := execIn(f.in(f.ctx), f.Runtime, task, hookProcess, "app", hook)
		leftover <- code
	}()
	f.await("app", "000000000")

	next := f.again()
	ctx, cancel := context.WithCancel(f.ctx)
	ended := make(chan error, 1) // the only result
	go func() { ended <- ensure(next)(ctx) }()
	for len(ended) == 0 && strings.Count(f.logged("first"), "first") < 2 {
		<-time.After(10 * time.Millisecond)
	}
	cancel()
	<-ended
	if got := f.logged("first", "ignoring", "starling:"); strings.Count(got, "first") != 2 || strings.Count(got, ";") != 2 {
		t.Errorf("the log has %q, want one start and two runs of the hook", got)
	}
	if code := <-leftover; code != 137 {
		t.Errorf("the earlier hook has ended with %d, want a kill", code)
	}
}

func TestAPreStopThatFailsOrHangsStillLeadsToTheSignal(t *testing.T) {
	for command, want := range map[string]string{"exit 3": "exited with code 3", "nest 1": "was killed"} {
		f := newFixture(t)
		spec := app("stubborn")
		spec.PreStop, f.pod.Stop.Grace = hooks(command, "args unreached"), time.Second
		if want == "was killed" {
			spec.PreStop[0].Timeout = time.Second
		}
		f.ensure(spec)
		f.await("app", "ignoring")

		f.pod.Rerun, spec.PreStop = "1", nil
		f.ensure(spec)
		f.pod.Stop.Grace = 0
		f.ensure(spec)
		old := strings.Join(f.lines("app", LogOptions{Previous: true}), "; ")
		if _, after, _ := strings.Cut(old, want); !strings.Contains(after, "signalled") || strings.Contains(old, "unreached") {
			t.Errorf("%s: the log has %q, want %q and then the signal", command, old, want)
		}
		if got := f.again().HookFailures(); len(got) != 1 || got[0].Moment != "preStop" || !strings.Contains(got[0].Problem, want) {
			t.Errorf("%s: the next peer knows the failures %+v, want one with %q", command, got, want)
		}
	}
}

func TestAPreStopKeepsItsLimitAcrossAttempts(t *testing.T) {
	f := newFixture(t)
	spec := app("stubborn")
	spec.PreStop, f.pod.Stop.Grace = hooks("wait"), shortAttempt
	spec.PreStop[0].Timeout = 5 * shortAttempt
	pid := f.ensure(spec)[0].PID
	f.await("app", "ignoring")

	for attempts := 0; alive(pid); attempts++ {
		if err := f.again().tryToRemove(); attempts == 60 {
			t.Fatalf("it still runs: %v", err)
		}
	}
}

func TestAPreStopOutlastsTheGrace(t *testing.T) {
	for _, grace := range []time.Duration{0, time.Millisecond} {
		f := newFixture(t)
		spec := app("stubborn")
		spec.PreStop, f.pod.Stop.Grace = hooks("tick 3000", "args saved"), grace
		f.ensure(spec)
		f.await("app", "ignoring")
		f.suspend()
		if got := f.logged("saved", "starling:"); got != "/bin/probe args saved" || len(f.HookFailures()) > 0 {
			t.Errorf("with a grace of %s, the log has %q, and the failures are %+v", grace, got, f.HookFailures())
		}
	}
}

func TestAKilledCommandRunsNothingFurther(t *testing.T) {
	f := newFixture(t)
	pid := f.ensure(app())[0].PID

	ctx, cancel := context.WithCancel(f.ctx)
	defer cancel()
	script := ExecSpec{Args: []string{"/bin/probe", "steps", "/complete"}, Stdout: onOutput(cancel)}
	if _, err := f.Exec(ctx, f.pod.ID, "app", script); err == nil {
		t.Fatal("the command has ended by itself")
	}
	if _, err := os.Stat(fmt.Sprintf("/proc/%d/root/complete", pid)); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the command has gone on to its next step: %v", err)
	}
}

func TestAPostStartThatWorksOnlyOnceKeepsNoContainerDown(t *testing.T) {
	f := newFixture(t)
	spec := app("wait")
	spec.PostStart, spec.Mounts = hooks("mkdir /data/uploads"), []host.Mount{{Source: t.TempDir(), Target: "/data"}}
	runs := func(when string) uint32 {
		t.Helper()
		status := f.ensure(spec)[0]
		if got := f.HookFailures(); status.Exited || !alive(status.PID) || len(got) != 1 || got[0].Problem != "exited with code 1" {
			t.Fatalf("%s, the container is %+v, and the failures are %+v", when, status, got)
		}
		return status.PID
	}
	exits := f.watch()
	crash := func(pid uint32) {
		if err := syscall.Kill(int(pid), syscall.SIGKILL); err != nil {
			t.Fatal(err)
		}
		f.next(exits)
	}

	crash(f.ensure(spec)[0].PID)
	crash(runs("after a crash"))
	first := runs("after another")

	edited := spec
	edited.Env = map[string]string{"A": "1"}
	for range 2 {
		if _, err := f.Containers().Ensure(f.ctx, f.pod, []host.ContainerSpec{edited}); stepCode(err) != api.ContainerExited {
			t.Fatalf("an edit gives %v, want a crash", err)
		}
	}
	if runs("after a rollback") == first {
		t.Error("the edit has not replaced the container")
	}

	if err := f.Containers().Remove(f.ctx, f.pod.ID); err != nil {
		t.Fatal(err)
	}
	spec.HasRun = true
	runs("after a failover")

	spec.PostStart = hooks("args")
	f.ensure(spec)
	if len(f.HookFailures()) > 0 {
		t.Errorf("after a success, the failures are %+v", f.HookFailures())
	}
}
