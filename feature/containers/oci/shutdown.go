package oci

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/containerd/errdefs"

	"starling.dev/starling/internal/syncs"
)

// ShutdownPlan orders and bounds the stops before a machine goes down. The zero value does neither.
type ShutdownPlan struct {
	// After holds, by ID, the pods that end before a pod gets its signal. It must have no cycle.
	After map[string][]string
	// SignalBy ends all waits for requests and for other pods. Optional.
	SignalBy time.Time
	// KillBy ends each grace, and shortens the hooks before it. Optional.
	KillBy time.Time
}

// Shutdown ends all containers with their own signals and grace, before the machine goes down. It records nothing, so
// they count as lost after the next boot.
func (r *Runtime) Shutdown(ctx context.Context) error { return ShutdownPlan{}.Run(ctx, r) }

// Run is like [Runtime.Shutdown], and follows the plan. No pod gets its signal before the open requests of all pods have ended.
func (p ShutdownPlan) Run(ctx context.Context, r *Runtime) error {
	defer r.shims.watch(ctx)()

	ctx = r.in(ctx)
	listing, cancel := context.WithTimeout(ctx, cleanupTime)
	defer cancel()
	all, err := r.allRecords(listing)
	for i, rec := range all {
		if rec.Phase == phaseUnknown && rec.Shim != "" { // its shim may only be busy
			all[i].Phase = phaseRunning
		}
	}
	all = slices.DeleteFunc(all, func(rec record) bool { return rec.Phase != phaseRunning })

	waiting := ctx
	if !p.SignalBy.IsZero() {
		waiting, cancel = context.WithDeadline(ctx, p.SignalBy)
		defer cancel()
	}
	p.finishRequests(waiting, r, all)

	errs, ended := make([]error, len(all)), make([]chan struct{}, len(all))
	for i := range ended {
		ended[i] = make(chan struct{})
	}
	var group sync.WaitGroup
	for i, rec := range all {
		group.Go(func() {
			defer close(ended[i])
			for j, other := range all {
				if slices.Contains(p.After[rec.PodID], other.PodID) {
					syncs.Await(waiting, ended[j])
				} else if other.PodID == rec.PodID && rec.Stop.Last && !other.Stop.Last {
					<-ended[j]
				}
			}
			if len(p.After[rec.PodID]) > 0 {
				_ = r.drain(waiting, rec) // the container must end in any case
			}
			errs[i] = p.end(ctx, r, rec)
		})
	}
	group.Wait()
	return errors.Join(append(errs, err)...)
}

// finishRequests waits for the open requests. A pod that others need stays in its services. No failure holds up the shutdown.
func (p ShutdownPlan) finishRequests(ctx context.Context, r *Runtime, all []record) {
	var group sync.WaitGroup
	for _, rec := range all {
		group.Go(func() {
			if len(p.After[rec.PodID]) == 0 {
				_ = r.drain(ctx, rec)
			} else if r.cfg.AwaitRequests != nil {
				waiting, cancel := context.WithTimeout(ctx, rec.Stop.Grace)
				defer cancel()
				r.cfg.AwaitRequests(waiting, rec.PodID)
			}
		})
	}
	group.Wait()
}

func (p ShutdownPlan) end(ctx context.Context, r *Runtime, rec record) error {
	if !p.KillBy.IsZero() {
		rec.KillBy = BootTime() + time.Until(p.KillBy)
	}

	task, err := r.task(ctx, rec.ID)
	if err == nil {
		err = endTask(ctx, r, task, &rec)
	}
	if errdefs.IsNotFound(err) {
		return nil
	}
	return err
}
