package pair

import (
	"context"
	"errors"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/kinds/volume/record"
)

// watchLook is how often a device is checked.
const watchLook = 500 * time.Millisecond

// Watch looks after the device of some data until that is removed, or ctx ends. It ends each freeze, removes a disk that has failed,
// and tells the volume's steps of changes. The steps can't do that, since they may be waiting for the frozen file system.
func (n *Node) Watch(ctx context.Context, key api.Key, name string, report func(error)) {
	w := watcher{disk: n.disk(key, &record.Data{Name: name})}
	for {
		if err := w.look(ctx); err != nil && ctx.Err() == nil {
			report(err)
		}
		if !w.last.Exists || !n.Sleep(ctx, watchLook) {
			return
		}
	}
}

// watcher keeps the last readable record of the data, since a failing disk may take that with it.
type watcher struct {
	disk
	last Status
}

func (w *watcher) look(ctx context.Context) error {
	if r, err := w.n.Read(w.key); err == nil && r.Named(w.data.Name) != nil {
		w.data = *r.Named(w.data.Name)
	}
	status, err := w.Status()
	if err != nil {
		return err
	}

	var failure error
	wasPrimary := w.last.Primary || status.Primary
	if (status.Frozen || status.failed()) && w.data.Role != "" {
		failure = w.locked(ctx, func() error { return w.mend(ctx) })
		if status, err = w.Status(); err != nil {
			return err
		}
	}

	switch {
	case wasPrimary && (!status.Primary || (status.failed() && !w.last.failed())):
		w.n.Again(ctx, w.key, volume.StepHold)
	case status.Primary && (status.mirrored() != w.last.mirrored() || status.Frozen != w.last.Frozen):
		w.n.Again(ctx, w.key, volume.StepCopy)
	}
	w.last = status
	return failure
}

// mend lets a frozen primary go on alone if the voters agree. It removes a device that can't go on.
func (k disk) mend(ctx context.Context) error {
	status, err := k.Status()
	switch {
	case err != nil || (!status.Frozen && !status.failed()):
		return err
	case status.failed() && !status.Primary && status.Connection >= Syncing:
		stored := k.seal(status)
		err := k.Run(Detach) // the home sees that, and disconnects
		return errors.Join(err, k.recordFailure(ctx, status, stored))
	case status.failed() || !status.Primary:
		return k.remove(ctx)
	}

	err = k.dropPartner(ctx)
	if err == nil {
		return nil
	}
	isOver := errors.Is(err, errDeposed) || errors.Is(err, errForgotten) || errors.Is(err, errStopped)
	// Without a lease, it waits for a majority, but not for a core that has stopped. That may be waiting for the frozen device.
	mayWait := !k.data.Claim.Leased && (api.CodeOf(err) == api.NoMajority || errors.Is(err, errChanged))
	if isOver || (!mayWait && k.n.LeaseEnded(ctx, k.data.Volume)) {
		return errors.Join(err, k.remove(ctx))
	}
	return err
}
