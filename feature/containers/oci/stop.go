package oci

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"syscall"
	"time"

	tasksapi "github.com/containerd/containerd/api/services/tasks/v1"
	containerd "github.com/containerd/containerd/v2/client"
	"github.com/containerd/containerd/v2/core/containers"
	"github.com/containerd/errdefs"
	"github.com/containerd/errdefs/pkg/errgrpc"
	"github.com/moby/sys/signal"
)

// stop ends a generation's processes. It runs the hooks, sends the stop signal, waits for the grace period,
// and then sends SIGKILL to all of them. It first records that the peer caused the exit, so
// that no peer, not even the next one, takes it for the container's own.
func (r *Runtime) stop(ctx context.Context, rec record) error {
	if rec.Phase != phaseRunning && rec.Phase != phaseCreated {
		if rec.Suspended != nil { // it must never be resumed beside its successor
			return r.setLabels(ctx, rec.ID, map[string]string{labelStopping: "true"})
		}
		return nil
	}
	defer countStopAsProgress(ctx, rec)()
	if err := r.drain(ctx, rec); err != nil {
		return err
	}
	if err := r.setLabels(ctx, rec.ID, map[string]string{labelStopping: "true"}); err != nil {
		return err
	}
	rec.Stopping = true
	task, err := r.task(ctx, rec.ID)
	if errdefs.IsNotFound(err) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("stop container %s: %w", rec.ID, err)
	}
	if err := endTask(ctx, r, task, &rec); err != nil {
		return errors.Join(fmt.Errorf("stop container %s: %w", rec.ID, err), noteSignal(ctx, r, rec))
	}
	r.overruns.note(rec)
	return nil
}

// noteSignal lets the next attempt go on with the grace. An edit or a restart of the peer would otherwise begin it again.
func noteSignal(ctx context.Context, r *Runtime, rec record) error {
	if rec.Signalled == 0 {
		return nil
	}

	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanupTime)
	defer cancel()
	return r.setLabels(ctx, rec.ID, map[string]string{labelSignalled: rec.Signalled.String()})
}

// drain prepares a container with a grace period or hooks for its stop: it gets no new work, and finishes the open requests.
func (r *Runtime) drain(ctx context.Context, rec record) error {
	if rec.Phase != phaseRunning || (rec.Stop.Grace == 0 && len(rec.PreStop) == 0) {
		return nil
	}

	if err := r.await(ctx, rec, r.cfg.KeepServing); err != nil {
		return err
	}
	if r.cfg.BeforeStop != nil {
		if err := r.cfg.BeforeStop(ctx, rec.PodID); err != nil {
			return fmt.Errorf("take pod %s out of its services: %w", rec.PodName, err)
		}
	}
	return r.await(ctx, rec, r.cfg.AwaitRequests)
}

// await runs a wait for open requests, which may be nil. All such waits of a container share one grace, also across attempts,
// since a grace may be longer than any attempt.
func (r *Runtime) await(ctx context.Context, rec record, wait func(ctx context.Context, podID string)) error {
	if wait == nil || rec.Signalled != 0 || rec.PreStopBegan != 0 {
		return nil
	}

	earlier, _ := r.awaited.Load(rec.ID)
	waited, _ := earlier.(time.Duration)
	began := time.Now()
	waiting, cancel := context.WithTimeout(ctx, rec.Stop.Grace-waited)
	defer cancel()
	wait(waiting, rec.PodID)
	r.awaited.Store(rec.ID, waited+time.Since(began))

	if err := ctx.Err(); err != nil {
		return fmt.Errorf("wait for the open requests of pod %s: %w", rec.PodName, err)
	}
	return nil
}

// endTask runs the hooks, sends the stop signal, waits, and then kills the task. It kills a task that was
// never started at once, because there is no program that could handle a signal. It sets rec.Signalled and rec.Overran.
func endTask(ctx context.Context, r *Runtime, task containerd.Task, rec *record) error {
	ended, err := task.Wait(ctx)
	if err != nil {
		return err
	}
	if rec.Phase == phaseRunning && rec.Signalled == 0 {
		if err := runPreStop(ctx, r, task, rec); err != nil {
			return err
		}
	}

	grace := time.Duration(0)
	if rec.Phase == phaseRunning && rec.Stop.Grace > 0 {
		if rec.Signalled == 0 { // many programs take a second signal as the order to quit at once
			sending, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanupTime) // a cancelled call may still deliver it
			defer cancel()
			if err := kill(sending, task, stopSignal(cmp.Or(rec.Stop.Signal, rec.ImageSignal)), false); err != nil {
				return err
			}
			rec.Signalled = BootTime()
		}
		grace = graceEnd(*rec) - BootTime()
	}
	patience := time.NewTimer(grace)
	defer patience.Stop()
	graceOver := false
	for {
		select {
		case exit := <-ended:
			rec.Overran = graceOver && exit.ExitCode() == 128+uint32(syscall.SIGKILL)
			return exit.Error()
		case <-ctx.Done():
			return ctx.Err()
		case <-patience.C:
			graceOver = rec.Signalled != 0
			killIfFrozen(r.cfg.Namespace, rec.PodID)
			if err := kill(ctx, task, syscall.SIGKILL, rec.Phase == phaseRunning); err != nil {
				return err
			}
		}
	}
}

// graceEnd returns the [BootTime] at which a generation that has got its stop signal is killed.
func graceEnd(rec record) time.Duration {
	end := rec.Signalled + rec.Stop.Grace
	return min(end, cmp.Or(rec.KillBy, end))
}

// kill sends a signal. It ignores a process that has ended.
func kill(ctx context.Context, task containerd.Task, signal syscall.Signal, all bool) error {
	var options []containerd.KillOpts
	if all {
		options = append(options, containerd.WithKillAll)
	}
	err := task.Kill(ctx, signal, options...)
	if errdefs.IsNotFound(err) {
		return nil
	}
	return err
}

// stopSignal returns the signal with a name or number. An unknown one means SIGTERM.
func stopSignal(name string) syscall.Signal {
	if s, err := signal.ParseSignal(name); err == nil {
		return s
	}
	return syscall.SIGTERM
}

// remove deletes the task, container and snapshot of a stopped generation.
func (r *Runtime) remove(ctx context.Context, rec record) error {
	if err := r.deleteTask(ctx, rec); err != nil {
		return err
	}
	container, err := r.client.LoadContainer(ctx, rec.ID)
	if err == nil {
		err = container.Delete(ctx, containerd.WithSnapshotCleanup)
	}
	if err != nil && !errdefs.IsNotFound(err) {
		return fmt.Errorf("remove container %s: %w", rec.ID, err)
	}
	if rec.Started.IsZero() || rec.Suspended != nil { // a start may have been cancelled
		endAbandonedShims(ctx, r, func(container string) bool { return container == rec.ID })
	}
	r.board.forget(rec.ID)
	r.resumed.Delete(rec.ID)
	r.awaited.Delete(rec.ID)
	return nil
}

// deleteTask deletes an ended task, which completes the log, and a shim that has no other. Afterwards the generation has no
// processes. It calls the service directly, because the client's own Delete first queries the state.
func (r *Runtime) deleteTask(ctx context.Context, rec record) error {
	if err := endProcesses(ctx, r.cfg, rec); err != nil {
		return err
	}

	return r.shims.shrink(ctx, rec.Shim, func() error {
		_, err := r.client.TaskService().Delete(ctx, &tasksapi.DeleteTaskRequest{ContainerID: rec.ID})
		if err == nil {
			return nil
		}
		if _, state := r.process(ctx, rec.ID); !errdefs.IsNotFound(state) {
			return fmt.Errorf("delete the task of container %s: %w", rec.ID, errgrpc.ToNative(err))
		}

		if rec.Shim != "" && rec.Started.IsZero() {
			if s, ok := r.shims.find(rec.Shim); ok {
				s.endLogger(rec.ID)
			}
		}
		if err := removeRemains(r.cfg, rec); err != nil {
			r.cfg.Logger.Warn("can't remove the remains of a container's task", "container", rec.ID, "error", err)
		}
		return nil
	})
}

// discard removes a generation that could not be started, even if the caller's context has
// ended.
func (r *Runtime) discard(rec record) error {
	ctx, cancel := context.WithTimeout(r.in(context.Background()), cleanupTime)
	defer cancel()
	rec.Stop.Grace, rec.PreStop = 0, nil
	if err := r.stop(ctx, rec); err != nil {
		return err
	}
	return r.remove(ctx, rec)
}

// task loads a container's task without attaching to its output.
func (r *Runtime) task(ctx context.Context, id string) (containerd.Task, error) {
	container, err := r.client.LoadContainer(ctx, id)
	if err != nil {
		return nil, err
	}
	return container.Task(ctx, nil)
}

// setLabels changes the given labels of a container and keeps the others.
func (r *Runtime) setLabels(ctx context.Context, id string, labels map[string]string) error {
	var paths []string
	for name := range labels {
		paths = append(paths, "labels."+name)
	}
	_, err := r.client.ContainerService().Update(ctx, containers.Container{ID: id, Labels: labels}, paths...)
	if err != nil {
		return fmt.Errorf("label container %s: %w", id, err)
	}
	return nil
}
