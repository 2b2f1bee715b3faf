package oci

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"sync/atomic"
	"syscall"

	tasksapi "github.com/containerd/containerd/api/services/tasks/v1"

	"starling.dev/starling/feature/containers/imagestore"
)

// Condemn marks the running generation of a container for replacement, for a reason outside
// its spec. The next [Containers.Ensure] creates a successor and then stops the old
// generation, with its signal and its grace period. Until then it keeps running. A
// container that doesn't run needs no mark. The replacement counts as a restart.
func (r *Runtime) Condemn(ctx context.Context, podID, container string) error {
	inside := r.in(ctx)
	have, err := r.podRecords(inside, podID)
	if err != nil {
		return fmt.Errorf("condemn container %s: %w", container, r.explain(err))
	}
	for _, rec := range have {
		if rec.Container != container || rec.Phase != phaseRunning {
			continue
		}
		if err := r.setLabels(inside, rec.ID, map[string]string{labelStopping: "true", labelCondemned: "true"}); err != nil {
			return fmt.Errorf("condemn container %s: %w", container, err)
		}
	}
	return nil
}

// LimitDisks kills the containers whose writable layers exceed their limits. [Runtime.Watch] reports their exits.
func (r *Runtime) LimitDisks(ctx context.Context) error {
	ctx = r.in(ctx)
	created := r.diskLimits.created.Load()
	if r.diskLimits.noneUntil.Load() > created {
		return nil
	}
	limited, all := r.records(ctx, fmt.Sprintf("labels.%q~=disk", labelGiven))
	if len(limited) == 0 && all == nil {
		r.diskLimits.noneUntil.Store(created + 1)
	}

	for _, rec := range limited {
		if rec.Phase != phaseRunning {
			continue
		}
		used, err := r.client.SnapshotService(imagestore.Snapshotter).Usage(ctx, rec.ID)
		if err == nil && used.Size > rec.Given.Disk {
			exit, _ := json.Marshal(exitLabel{Code: 128 + uint32(syscall.SIGKILL), Disk: true, At: now()})
			all = errors.Join(all, r.setLabels(ctx, rec.ID, map[string]string{labelExit: string(exit)})) // a full disk may refuse it
			_, err = r.client.TaskService().Kill(ctx, &tasksapi.KillRequest{ContainerID: rec.ID, Signal: uint32(syscall.SIGKILL), All: true})
		}
		all = errors.Join(all, err)
	}
	return all
}

// diskLimits spares containerd the search for containers with a disk limit while there are none.
type diskLimits struct {
	// created counts the containers with a limit that the runtime has created.
	created atomic.Uint64
	// noneUntil is the value of created from which on the search is needed again.
	noneUntil atomic.Uint64
}
