package oci

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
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
	// signalReserve is the part of a grace that hooks leave to the program, unless that is more than half.
	signalReserve = 2 * time.Second
)

// hookFailure is the error of a hook that is at fault itself, unlike one that the machine could not run.
type hookFailure struct {
	message string
	code    uint32 // never 0
}

func (f *hookFailure) Error() string { return f.message }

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
			failure.message = fmt.Sprintf("the %s hook %s of container %s %s", moment, h.Name, rec.Container, failure.message)
			fmt.Fprintf(log, "starling: %s\n", failure)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// runHook returns a *hookFailure if the hook fails, or if a deadline ends it with the cause errHookLate.
func runHook(ctx context.Context, r *Runtime, task containerd.Task, rec record, h host.Hook, log io.Writer) error {
	ctx, cancel := context.WithTimeoutCause(ctx, h.Timeout, errHookLate)
	defer cancel()
	began := time.Now()
	code, err := execIn(ctx, r, task, hookProcess, rec.Container, ExecSpec{
		Args: h.Command, User: h.User, WorkDir: h.WorkDir, Env: h.Env, Stdout: log, Stderr: log, KillChildren: true,
	})

	known, isKnown := errors.AsType[*lifecycle.Error](err)
	switch {
	case err == nil && code == 0:
		return nil
	case err == nil:
		return &hookFailure{fmt.Sprintf("exited with code %d", code), code}
	case errors.Is(context.Cause(ctx), errHookLate):
		return &hookFailure{"was killed, since it had not ended after " + api.FormatDuration(time.Since(began).Round(time.Second)), 1}
	case ctx.Err() != nil, isKnown && known.Code == api.RuntimeUnavailable:
		return err
	}

	if _, reason, isRuntimes := strings.Cut(err.Error(), "unable to start container process: "); isRuntimes {
		return &hookFailure{"can't start: " + plainReason(reason), 1}
	}
	return &hookFailure{"can't start: " + err.Error(), 1}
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

// finishStart runs the hooks of a running generation if they are due, and returns its status. If one fails, it stops the container,
// and records that as an exit. So the restart policy applies, and a job's container never starts twice.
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
		if err == nil {
			return statusOf(rec), r.setLabels(ctx, rec.ID, map[string]string{labelPostStartDue: ""})
		}
		failure, failed := errors.AsType[*hookFailure](err)
		if !failed {
			return nil, err
		}

		reason, rec.Exit = failure.message, &exitLabel{Code: failure.code, At: now()}
		exit, _ := json.Marshal(rec.Exit) // a plain struct
		if err := r.setLabels(ctx, rec.ID, map[string]string{labelExit: string(exit)}); err != nil {
			return nil, err
		}
	}

	defer countGraceAsProgress(ctx, rec.Stop.Grace)()
	rec.PreStop = nil // it has never finished its start
	if err := endTask(ctx, r, task, &rec); err != nil && !errdefs.IsNotFound(err) {
		return nil, errors.Join(fmt.Errorf("stop container %s: %w", rec.ID, err), noteSignal(ctx, r, rec))
	}

	rec.Phase = phaseStopped
	if judge(rec, restart).exited != nil {
		return exitedStatus(rec, rec.Exit), nil
	}
	return nil, imagestore.NewFault(api.ContainerExited, nil, "%s, so the container was stopped", reason)
}

// runPostStart ignores the failure of a hook if the container has ended meanwhile. That exit is reported as usual.
func runPostStart(ctx context.Context, r *Runtime, task containerd.Task, rec record) error {
	err := runHooks(ctx, r, task, rec, "postStart", rec.PostStart)
	if _, failed := errors.AsType[*hookFailure](err); failed && endsSoon(ctx, task) {
		return nil
	}
	return err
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

// runPreStop runs a generation's hooks before its stop signal, and begins its grace. A hook that fails or hangs does not prevent the
// stop. If the generation will never run again, labels let the next attempt go on with the same grace.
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

	hooking, cancel := context.WithTimeoutCause(ctx, rec.PreStopBegan+rec.Stop.Grace-reserveOf(*rec)-BootTime(), errHookLate)
	defer cancel()
	err := runHooks(hooking, r, task, *rec, "preStop", rec.PreStop)
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if err != nil {
		r.cfg.Logger.Warn("a container stops although its hook has failed", "pod", rec.PodName, "error", err)
	}
	return note(labelPreStop, "")
}

func reserveOf(rec record) time.Duration { return min(signalReserve, rec.Stop.Grace/2) }

// graceEnd returns the [BootTime] at which a generation that has got its stop signal is killed. It has its reserve even if the signal
// came late, as after a restart of the peer.
func graceEnd(rec record) time.Duration {
	if rec.PreStopBegan == 0 {
		return rec.Signalled + rec.Stop.Grace
	}
	return max(rec.PreStopBegan+rec.Stop.Grace, rec.Signalled+reserveOf(rec))
}
