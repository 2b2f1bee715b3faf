package oci

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"syscall"
	"time"

	tasksapi "github.com/containerd/containerd/api/services/tasks/v1"
	tasktypes "github.com/containerd/containerd/api/types/task"
	containerd "github.com/containerd/containerd/v2/client"
	"github.com/containerd/errdefs"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/containers/imagestore"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/lifecycle"
)

// Hooks run at least once. A label says that a generation's hooks are due until the last one has ended, so an attempt that is
// interrupted leaves all of them to the next.

const (
	// hookProcess is containerd's name for the process of any hook. By that, a peer finds one that its predecessor has left.
	hookProcess = "hook"
	// exitNotice is how much later than its hook a container may be seen to end, if its end has killed the hook.
	exitNotice = time.Second
)

// hookFailure is the error of a hook that is at fault itself, unlike one that the machine could not run.
type hookFailure struct {
	moment, hook, container string
	// problem continues the hook's name. detail may follow it, and may quote the hook's command.
	problem, detail string
	code            uint32 // never 0
}

func (f *hookFailure) Error() string {
	return fmt.Sprintf("the %s hook %s of container %s %s%s", f.moment, f.hook, f.container, f.problem, f.detail)
}

// runHooks runs the hooks of a moment, postStart or preStop, one after the other until one fails. Their output, and a line about a
// failure, go to the container's log.
func runHooks(ctx context.Context, r *Runtime, task containerd.Task, rec record, moment string, hooks []host.Hook) error {
	defer countAsProgress(ctx)() // each hook has a timeout of its own
	log := openOutput(task.Pid())
	defer log.Close()

	endLeftoverHook(ctx, r, task)
	for _, h := range hooks {
		err := runHook(ctx, r, task, rec, h, log)
		if failure, ok := errors.AsType[*hookFailure](err); ok {
			failure.moment, failure.hook, failure.container = moment, h.Name, rec.Container
			fmt.Fprintf(log, "starling: %s\n", failure)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// noteHooks records for [Runtime.HookFailures] how the hooks of a moment have ended. failure is nil after a success.
func noteHooks(r *Runtime, rec record, moment string, failure *hookFailure) {
	place := HookPlace{Namespace: rec.PodNamespace, Pod: rec.PodName, Container: rec.Container, Moment: moment}
	if err := r.hookFailures.note(place, failure); err != nil {
		r.cfg.Logger.Warn("can't record the result of a hook", "pod", rec.PodName, "error", err)
	}
}

// runHook returns a *hookFailure if the hook fails, or if a deadline ends it with the cause errHookLate.
func runHook(ctx context.Context, r *Runtime, task containerd.Task, rec record, h host.Hook, log io.Writer) error {
	ctx, cancel := context.WithTimeoutCause(ctx, h.Timeout, errHookLate)
	defer cancel()
	limit, _ := ctx.Deadline()
	allowed := max(time.Until(limit), 0).Round(time.Second)
	code, err := execIn(ctx, r, task, hookProcess, rec.Container, ExecSpec{
		Args: h.Command, User: h.User, WorkDir: h.WorkDir, Env: h.Env, Stdout: log, Stderr: log,
	})

	known, isKnown := errors.AsType[*lifecycle.Error](err)
	switch {
	case err == nil && code == 0:
		return nil
	case err == nil:
		return &hookFailure{problem: fmt.Sprintf("exited with code %d", code), code: code}
	case errors.Is(context.Cause(ctx), errHookLate):
		return &hookFailure{problem: "was killed, since it had not ended after " + api.FormatDuration(allowed), code: 1}
	case ctx.Err() != nil, isKnown && known.Code == api.RuntimeUnavailable:
		return err
	}

	if _, reason, isRuntimes := strings.Cut(err.Error(), "unable to start container process: "); isRuntimes {
		return &hookFailure{problem: "can't start", detail: ": " + plainReason(reason), code: 1}
	}
	return &hookFailure{problem: "can't start", detail: ": " + err.Error(), code: 1}
}

var errHookLate = errors.New("the hook's time is over")

// endLeftoverHook kills a hook that an earlier peer has started, so that none runs twice at the same time.
func endLeftoverHook(ctx context.Context, r *Runtime, task containerd.Task) {
	found, err := r.client.TaskService().Get(ctx, &tasksapi.GetRequest{ContainerID: task.ID(), ExecID: hookProcess})
	if err != nil {
		return // there is none, or the next hook fails for the same reason
	}

	if found.Process.Status == tasktypes.Status_RUNNING {
		killSession(found.Process.Pid, task.Pid())
	}
	if process, err := task.LoadProcess(ctx, hookProcess, nil); err == nil {
		r.endExec(process)
	}
}

// finishStart runs the hooks of a running generation if they are due, and returns its status. If one that must succeed fails, it stops
// the container, and records that as an exit. So the restart policy applies, and a job's container never starts twice.
func finishStart(ctx context.Context, r *Runtime, rec record, restart restartPolicy) (*host.ContainerStatus, error) {
	if !rec.PostStartDue || rec.Phase != phaseRunning {
		return statusOf(rec), nil
	}
	task, err := r.task(ctx, rec.ID)
	if err != nil {
		return nil, startFailure(rec, err)
	}

	reason := "a postStart hook of container " + rec.Container + " has failed" // in an attempt that could not finish the stop
	if rec.Exit == nil {
		err := runPostStart(ctx, r, task, rec)
		if errors.Is(err, errEndedInHook) {
			return statusOf(rec), nil // the exit is reported as usual, and the hooks have not passed
		}
		if err == nil {
			return statusOf(rec), r.setLabels(ctx, rec.ID, map[string]string{labelPostStartDue: ""})
		}
		failure, failed := errors.AsType[*hookFailure](err)
		if !failed {
			return nil, err
		}

		reason, rec.Exit = failure.Error(), &exitLabel{Code: failure.code, At: now()}
		exit, _ := json.Marshal(rec.Exit) // a plain struct
		if err := r.setLabels(ctx, rec.ID, map[string]string{labelExit: string(exit)}); err != nil {
			return nil, err
		}
	}

	rec.PreStop = nil // it has never finished its start
	defer countStopAsProgress(ctx, rec)()
	if err := endTask(ctx, r, task, &rec); err != nil && !errdefs.IsNotFound(err) {
		return nil, errors.Join(fmt.Errorf("stop container %s: %w", rec.ID, err), noteSignal(ctx, r, rec))
	}

	rec.Phase = phaseStopped
	if judge(rec, restart).exited != nil {
		return exitedStatus(rec, rec.Exit), nil
	}
	return nil, imagestore.NewFault(api.ContainerExited, nil, "%s, so the container was stopped", reason)
}

var errEndedInHook = errors.New("the container has ended during its hook")

// runPostStart returns errEndedInHook in place of a failure if the container has ended meanwhile. It only records the failure of hooks
// that have passed at an earlier start: they may work only once, and must not keep the container down.
func runPostStart(ctx context.Context, r *Runtime, task containerd.Task, rec record) error {
	err := runHooks(ctx, r, task, rec, "postStart", rec.PostStart)
	failure, failed := errors.AsType[*hookFailure](err)
	switch {
	case failed && endsSoon(ctx, task):
		return errEndedInHook
	case err == nil, failed && rec.passedSpec() == rec.SpecHash:
		noteHooks(r, rec, "postStart", failure)
		return nil
	}
	return err
}

// passedSpec returns the hash of the last spec whose postStart hooks have succeeded, in this generation or an earlier one, or "".
func (r record) passedSpec() string {
	if len(r.PostStart) > 0 && !r.PostStartDue {
		return r.SpecHash
	}
	return r.PostStartPassed
}

// passedBefore returns the [record.passedSpec] that a container's next generation inherits. It outlasts a failed edit, so that the
// hooks can't fail its rollback.
func passedBefore(pod host.PodSandbox, spec host.ContainerSpec, have []record) string {
	if len(have) > 0 {
		return slices.MaxFunc(have, func(a, b record) int { return cmp.Compare(a.Generation, b.Generation) }).passedSpec()
	}
	if spec.HasRun && len(spec.PostStart) > 0 {
		return specHash(pod, spec)
	}
	return ""
}

func endsSoon(ctx context.Context, task containerd.Task) bool {
	ctx, cancel := context.WithTimeout(ctx, exitNotice)
	defer cancel()

	ended, err := task.Wait(ctx)
	if err != nil {
		return false
	}
	exit := <-ended // an error at the timeout
	return exit.Error() == nil
}

// runPreStop runs a generation's hooks before its stop signal. A hook that fails or hangs does not prevent the stop. If the generation
// will never run again, labels let the next attempt go on with the same limit.
func runPreStop(ctx context.Context, r *Runtime, task containerd.Task, rec *record) error {
	if len(rec.PreStop) == 0 {
		return nil
	}
	note := func(label, value string) error {
		if !rec.Stopping {
			return nil
		}
		return r.setLabels(ctx, rec.ID, map[string]string{label: value})
	}

	if rec.PreStopBegan == 0 {
		rec.PreStopBegan = BootTime()
		if err := note(labelPreStopBegan, rec.PreStopBegan.String()); err != nil {
			return err
		}
	}

	if readFreezes(deadlineFile(r.cfg.Namespace, rec.PodID)).IsFrozen() { // the hook's start would hang
		noteHooks(r, *rec, "preStop", &hookFailure{hook: rec.PreStop[0].Name, problem: "did not run, since the pod's lease had ended"})
		return note(labelPreStop, "")
	}

	hooking, cancel := context.WithTimeoutCause(ctx, preStopEnd(*rec)-BootTime(), errHookLate)
	defer cancel()
	err := runHooks(hooking, r, task, *rec, "preStop", rec.PreStop)
	if ctx.Err() != nil {
		return ctx.Err()
	}

	failure, failed := errors.AsType[*hookFailure](err)
	endedWithProgram := failed && failure.code == 128+uint32(syscall.SIGKILL) && endsSoon(ctx, task)
	if endedWithProgram && !wasKilledUnleased(r.cfg.Namespace, rec.PodID, now()) {
		failure, err = nil, nil // the hook has made the program exit
	}
	if err != nil {
		r.cfg.Logger.Warn("a container stops although its hook has failed", "pod", rec.PodName, "error", err)
	}
	if err == nil || failed {
		noteHooks(r, *rec, "preStop", failure)
	}
	return note(labelPreStop, "")
}

// preStopTime returns how long a generation's preStop hooks may take together.
func preStopTime(rec record) (sum time.Duration) {
	for _, h := range rec.PreStop {
		sum += h.Timeout
	}
	return sum
}

// preStopEnd returns the [BootTime] at which a generation's preStop hooks are killed. At a shutdown, they leave the program its grace, or
// half of the time if that is less.
func preStopEnd(rec record) time.Duration {
	end := rec.PreStopBegan + preStopTime(rec)
	if rec.KillBy == 0 {
		return end
	}
	return min(end, rec.KillBy-min(rec.Stop.Grace, (rec.KillBy-rec.PreStopBegan)/2))
}
