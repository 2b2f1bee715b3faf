package oci

import (
	"context"
	"fmt"
	"slices"
	"time"

	tasksapi "github.com/containerd/containerd/api/services/tasks/v1"
	tasktypes "github.com/containerd/containerd/api/types/task"
	"github.com/containerd/containerd/v2/core/containers"
	"github.com/containerd/errdefs"
	"github.com/containerd/errdefs/pkg/errgrpc"

	"starling.dev/starling/feature/containers/imagestore"
	"starling.dev/starling/internal/syncs"
)

// podRecords returns all generations of a pod's containers. It waits for their shims, so no phase is unknown.
func (r *Runtime) podRecords(ctx context.Context, podID string) ([]record, error) {
	for {
		have, err := r.records(ctx, fmt.Sprintf("labels.%q==%s", labelPod, podID))
		silent := slices.IndexFunc(have, func(rec record) bool { return rec.Phase == phaseUnknown })
		if silent < 0 {
			return have, err
		}
		if _, err := awaitProcess(ctx, r, have[silent]); err != nil && !errdefs.IsNotFound(err) {
			return nil, err
		}
	}
}

// allRecords returns all generations of all pods.
func (r *Runtime) allRecords(ctx context.Context) ([]record, error) {
	return r.records(ctx, fmt.Sprintf("labels.%q", labelPod))
}

func (r *Runtime) records(ctx context.Context, filter string) ([]record, error) {
	list, err := r.client.ContainerService().List(ctx, filter)
	if err != nil {
		return nil, fmt.Errorf("list containers: %w", err)
	}
	var found []record
	silent := map[string]bool{} // by group; each further question would take seconds
	for _, container := range list {
		if silent[container.Labels[labelShim]] {
			rec, _ := parseRecord(container.ID, container.Labels) // only our containers have a group
			rec.Phase = phaseUnknown
			found = append(found, rec)
			continue
		}

		rec, ok, err := r.recordOf(ctx, container)
		if err != nil {
			return nil, err
		}
		if ok {
			found = append(found, rec)
			silent[rec.Shim] = rec.Shim != "" && rec.Phase == phaseUnknown
		}
	}
	return found, nil
}

// recordOf combines a container's labels with the state of its task.
func (r *Runtime) recordOf(ctx context.Context, container containers.Container) (rec record, ok bool, err error) {
	rec, ok = parseRecord(container.ID, container.Labels)
	if !ok {
		return record{}, false, nil
	}
	process, err := r.process(ctx, container.ID)
	if err != nil && !errdefs.IsNotFound(err) {
		return record{}, false, err
	}
	if err == nil {
		rec.PID, rec.Phase = process.Pid, phaseOf(process.Status)
		if isSilent(r.cfg, rec, process) {
			rec.Phase = phaseUnknown
			return rec, true, nil
		}
	}

	if rec.FirstPID != 0 { // an earlier peer may have suspended it
		r.resumed.LoadOrStore(rec.ID, resumption{pid: rec.PID, at: now()})
	}
	return rec, true, nil
}

// process returns the state of a container's task. Its status is unknown if the shim takes over two seconds to answer.
func (r *Runtime) process(ctx context.Context, id string) (*tasktypes.Process, error) {
	response, err := r.client.TaskService().Get(ctx, &tasksapi.GetRequest{ContainerID: id})
	if errdefs.IsDeadlineExceeded(errgrpc.ToNative(err)) && ctx.Err() == nil { // containerd 2 reports it this way
		return &tasktypes.Process{Status: tasktypes.Status_UNKNOWN}, nil
	}
	if err != nil {
		return nil, fmt.Errorf("look at the task of container %s: %w", id, errgrpc.ToNative(err))
	}
	return response.Process, nil
}

// isSilent reports whether a task's state has to be asked for again. A shared shim may be busy with a neighbour, and is killed if
// it hangs. Any other may never answer, so its task counts as stopped once it has no processes.
func isSilent(cfg Config, rec record, process *tasktypes.Process) bool {
	return process.Status == tasktypes.Status_UNKNOWN && (rec.Shim != "" || len(processes(rec.cgroup(cfg.Namespace))) > 0)
}

// askShimAgain is the pause before a silent shim is asked again.
const askShimAgain = 100 * time.Millisecond

// awaitProcess returns the state of a generation's task once its shim answers.
func awaitProcess(ctx context.Context, r *Runtime, rec record) (*tasktypes.Process, error) {
	for ctx.Err() == nil {
		process, err := r.process(ctx, rec.ID)
		if ctx.Err() == nil && (err != nil || !isSilent(r.cfg, rec, process)) {
			return process, err
		}
		syncs.After(ctx, askShimAgain)
	}
	return nil, fmt.Errorf("wait for an answer from the containerd shim of container %s: %w", rec.ID, ctx.Err())
}

// phaseOf converts the status of a task. A paused task is still running.
func phaseOf(status tasktypes.Status) phase {
	switch status {
	case tasktypes.Status_CREATED:
		return phaseCreated
	case tasktypes.Status_RUNNING, tasktypes.Status_PAUSED, tasktypes.Status_PAUSING:
		return phaseRunning
	}
	return phaseStopped
}

// explain adds containerd's socket to the error if containerd does not answer.
func (r *Runtime) explain(err error) error { return imagestore.ExplainFault(r.cfg.Socket, err) }
