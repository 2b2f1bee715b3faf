package network

import (
	"context"
	"errors"
	"time"

	"starling.dev/starling/crdt"
	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer"
)

// confirmEverywhere reports whether, within a limit, all other machines that answer have confirmed that a pod has left their services.
func (f *Follower) confirmEverywhere(ctx context.Context, podID string, limit time.Duration) bool {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()

	progress, err := f.progressOf(ctx, podID)
	if err != nil {
		return false
	}

	confirm := func(ctx context.Context, id crdt.MachineID) error { return f.cfg.ConfirmAt(ctx, id, podID, progress) }
	return f.Requests.callOthers(ctx, confirm) == nil
}

// ConfirmDrain returns when the services of this machine send no new connections to a pod, or with the context's error. progress is
// that of the pod on its own machine.
func (f *Follower) ConfirmDrain(ctx context.Context, podID string, progress uint64) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()

	for {
		turned := f.cfg.Turned()
		known, err := f.progressOf(ctx, podID)
		if err != nil {
			return err
		}

		if known >= progress {
			isOut, err := f.isOut(ctx, podID)
			if isOut || err != nil {
				return err
			}
		}
		if !syncs.After(ctx, drainLook) || !syncs.Await(ctx, turned) {
			return ctx.Err()
		}
	}
}

// isOut applies the state, and reports whether a pod is in no service afterwards.
func (f *Follower) isOut(ctx context.Context, podID string) (bool, error) {
	f.mu.Lock()
	defer f.mu.Unlock()

	if f.ended.Load() {
		return false, errors.New("the peer is stopping")
	}
	if err := f.stepLocked(ctx); err != nil {
		return false, err
	}

	_, key, _ := f.byID(podID)
	return !f.inService(key), nil
}

// progressOf returns a number that grows with each result which can bring a pod into its services. It is 0 for an unknown pod.
func (f *Follower) progressOf(ctx context.Context, podID string) (progress uint64, err error) {
	err = f.cfg.Query(ctx, func(c *peer.Core) {
		if o, exists := c.ByID(podID); exists {
			progress = writesOf(o.Results["container"]) + writesOf(o.Results["ready"])
		}
	})
	return progress, err
}

// writesOf counts the start and the end of each attempt of a step.
func writesOf(r lifecycle.Result) uint64 {
	if r.Phase == lifecycle.PhaseStarted {
		return 2*r.Attempt - 1
	}
	return 2 * r.Attempt
}
