package oci

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"sync"
	"time"

	eventsapi "github.com/containerd/containerd/api/events"
	"github.com/containerd/containerd/v2/core/events"
	"github.com/containerd/errdefs"
	"github.com/containerd/typeurl/v2"

	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/kinds/host"
)

// Topics of containerd's events. The second one is our own.
const (
	topicExit  = "/tasks/exit"
	topicProbe = "/starling/watching"
)

// Watch calls tell for each exit that the peer did not cause, until ctx ends. It learns of
// exits from containerd's events. At the start and after each reconnection it also checks
// all containers, to find exits whose events it missed. After a restart of the peer an exit
// may be reported again. Only one goroutine calls tell. Watch also kills shared shims that hang.
func (r *Runtime) Watch(ctx context.Context, tell func(host.Exit)) error {
	ctx = r.in(ctx)
	var group sync.WaitGroup
	defer group.Wait()
	group.Go(func() { r.board.drain(ctx, tell) })
	defer r.shims.watch(ctx)()

	var restarts restarts
	for ctx.Err() == nil {
		began := time.Now()
		err := r.watchOnce(ctx)
		if ctx.Err() != nil {
			return nil
		}
		pause := restarts.next(time.Since(began))
		r.cfg.Logger.Warn("lost containerd's events; subscribing again", "after", pause, "error", err)
		syncs.After(ctx, pause)
	}
	return nil
}

// watchOnce handles the events of one subscription until it ends.
func (r *Runtime) watchOnce(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	var group sync.WaitGroup
	defer group.Wait()
	defer cancel()
	namespace := fmt.Sprintf("namespace==%s", r.cfg.Namespace)
	incoming, failed := r.client.Subscribe(ctx,
		fmt.Sprintf("%s,topic==%q", namespace, topicExit),
		fmt.Sprintf("%s,topic==%q", namespace, topicProbe))
	probe, inForce := rand.Text(), make(chan struct{})
	group.Go(func() {
		if r.publishProbe(ctx, probe, inForce) {
			r.reconcile(ctx, cancel)
		} else {
			cancel()
		}
	})
	for {
		select {
		case event := <-incoming:
			if seen := r.handle(ctx, &group, event, probe); seen {
				probe = ""
				close(inForce)
			}
		case err := <-failed:
			return err
		case <-ctx.Done():
			return errors.New("containerd accepts no subscription")
		}
	}
}

// publishProbe publishes our own event until it comes back, which proves that the
// subscription is active. No exit is missed then: reconcile finds earlier ones, and events
// report later ones. It returns false if the event doesn't come back.
func (r *Runtime) publishProbe(ctx context.Context, probe string, inForce <-chan struct{}) bool {
	deadline := time.After(10 * time.Second)
	for {
		if err := r.client.EventService().Publish(ctx, topicProbe, &eventsapi.ContainerUpdate{ID: probe}); err != nil {
			return false
		}
		select {
		case <-inForce:
			return true
		case <-ctx.Done():
			return false
		case <-deadline:
			return false
		case <-time.After(50 * time.Millisecond):
		}
	}
}

// handle starts to settle an exit, and reports whether the event was the probe.
func (r *Runtime) handle(ctx context.Context, group *sync.WaitGroup, event *events.Envelope, probe string) (seen bool) {
	content, err := typeurl.UnmarshalAny(event.Event)
	if err != nil {
		r.cfg.Logger.Warn("containerd sent an event that can't be read", "topic", event.Topic, "error", err)
		return false
	}
	switch e := content.(type) {
	case *eventsapi.ContainerUpdate:
		return probe != "" && e.ID == probe
	case *eventsapi.TaskExit:
		if e.ID == e.ContainerID { // other IDs are commands run by Exec
			seen := &exitLabel{Code: e.ExitStatus, At: e.ExitedAt.AsTime()}
			group.Go(func() { r.settleID(ctx, e.ContainerID, seen) })
		}
	}
	return false
}

// reconcile settles and reports the containers that ended while there was no subscription,
// even if their tasks are gone.
func (r *Runtime) reconcile(ctx context.Context, fail func()) {
	all, err := r.allRecords(ctx)
	if err != nil {
		r.cfg.Logger.Warn("can't look for containers that ended", "error", err)
		fail()
		return
	}
	newest := map[string]uint64{}
	for _, rec := range all {
		key := rec.PodID + "/" + rec.Container
		newest[key] = max(newest[key], rec.Generation)
	}

	var waiting sync.WaitGroup
	defer waiting.Wait()
	for _, rec := range all {
		if rec.Phase == phaseUnknown {
			waiting.Go(func() { r.settleID(ctx, rec.ID, nil) })
		}
		latest := rec.Generation == newest[rec.PodID+"/"+rec.Container]
		if rec.Phase == phaseStopped || (rec.Phase == phaseNone && latest) {
			r.settleID(ctx, rec.ID, nil)
		}
	}
}

// settleID settles a container's exit, unless that is done already.
func (r *Runtime) settleID(ctx context.Context, id string, seen *exitLabel) {
	err := r.settleLocked(ctx, id, seen)
	if err != nil && !errdefs.IsNotFound(err) && ctx.Err() == nil {
		r.cfg.Logger.Warn("can't settle a container's exit", "container", id, "error", err)
	}
}

func (r *Runtime) settleLocked(ctx context.Context, id string, seen *exitLabel) error {
	container, err := r.client.ContainerService().Get(ctx, id)
	if err != nil {
		return err
	}
	unlock, err := r.pods.Lock(ctx, container.Labels[labelPod])
	if err != nil {
		return err
	}
	defer unlock()
	// The container may have changed before the lock was taken.
	if container, err = r.client.ContainerService().Get(ctx, id); err != nil {
		return err
	}
	rec, ok, err := r.recordOf(ctx, container)
	for rec.Phase == phaseUnknown {
		syncs.After(ctx, askShimAgain)
		rec, ok, err = r.recordOf(ctx, container)
	}
	if err != nil || !ok || rec.Phase == phaseRunning || rec.Phase == phaseCreated {
		return err
	}
	_, err = r.settle(ctx, rec, seen)
	return err
}
