package pair

import (
	"context"
	"errors"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/volume/record"
)

// Close ends this machine's role as the primary of a volume, once its record keeps pods away.
func (n *Node) Close(ctx context.Context, key api.Key, volume string) error {
	return n.eachDisk(ctx, key, func(k disk) error {
		if k.data.Volume != volume {
			return nil
		}
		err := k.stepDown(ctx)
		if status, _ := k.Status(); status.failed() && !status.Frozen {
			return nil // it can't write, and Watch removes it once it is closed
		}
		return err
	})
}

// Shutdown seals the disks of some volumes, whose pods have stopped. Nothing is attached afterwards.
func (n *Node) Shutdown(ctx context.Context, keys []api.Key) (err error) {
	n.stopped.Store(true)
	for _, key := range keys {
		r, unread := n.Read(key)
		if unread != nil {
			err = errors.Join(err, unread)
			continue
		}
		for _, d := range r.Data {
			err = errors.Join(err, n.disk(key, d).removeInOrder(ctx))
		}
	}
	return err
}

// Tidy makes plain data of the disks that were set aside. Of a volume that is gone, only the home stays in its pair, without a device.
func (n *Node) Tidy(ctx context.Context, key api.Key, isGone func(volume string) bool) error {
	return n.eachDisk(ctx, key, func(k disk) error {
		switch {
		case len(k.data.Users) > 0:
			return nil
		case k.data.Role == record.Aside && k.data.Volume != "", k.data.Role == record.Replica && isGone(k.data.Volume):
			return n.retireOrDrop(ctx, k)
		case isGone(k.data.Volume):
			return k.removeInOrder(ctx)
		}
		return nil
	})
}

// retireOrDrop retires a disk, or lets it expire if it is of no use.
func (n *Node) retireOrDrop(ctx context.Context, k disk) error {
	if err := k.retire(ctx); !errors.Is(err, errInconsistent) {
		return err
	}
	return n.drop(ctx, k)
}

func (n *Node) drop(ctx context.Context, k disk) error {
	if err := k.removeInOrder(ctx); err != nil {
		return err
	}
	return n.Update(k.key, 0, func(r *record.Record) error {
		if d := r.Named(k.data.Name); d != nil {
			d.Role, d.Volume = record.Partial, ""
		}
		return nil
	})
}

// ErrNeeded means that the voters still count on a disk.
var ErrNeeded = errors.New("the volume still needs that copy")

// Discard readies data for its removal. The register of a deleted volume goes with its home.
func (n *Node) Discard(ctx context.Context, key api.Key, name string, isDeleted bool) error {
	return n.eachDisk(ctx, key, func(k disk) error {
		if k.data.Name != name {
			return nil
		}
		if k.data.Role != record.Home && k.data.Role != record.Replica {
			return n.drop(ctx, k)
		}

		r, err := n.read(ctx, k.data.Volume)
		switch {
		case isDeleted && r.Home.Machine == n.Machine:
			_, _ = n.Swap(ctx, k.data.Volume, r.stored, nil) // otherwise it only takes some bytes
		case isDeleted:
		case err != nil:
			return err
		case r.Home.Machine == n.Machine || r.Partner.Machine == n.Machine:
			return ErrNeeded
		}
		return n.drop(ctx, k)
	})
}

// eachDisk visits the data of a name that has a state, under the work lock.
func (n *Node) eachDisk(ctx context.Context, key api.Key, visit func(disk) error) error {
	unlock, err := n.lockWork(ctx, key)
	if err != nil {
		return err
	}
	defer unlock()

	r, err := n.Read(key)
	if err != nil {
		return err
	}
	for _, d := range r.Data {
		if n.hasState(key, d) {
			err = errors.Join(err, visit(n.disk(key, d)))
		}
	}
	return err
}
