package pair

import (
	"context"
	"errors"
	"fmt"
	"time"

	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/volume/record"
)

// syncLook is how often a move checks whether its target has caught up.
const syncLook = 2 * time.Second

// Send implements [host.VolumeCare.Send]. The receiver becomes the partner. The last round passes on only the claim, and the receiver
// then takes over as after a failure.
func (n *Node) Send(ctx context.Context, v host.Volume, s host.Send) (c host.Claim, err error) {
	var round int64
	err = n.Update(v.Key, 0, func(r *record.Record) (err error) {
		c = r.Claims[v.ID]
		_, round, err = r.Begin(v, s)
		return err
	})
	if err != nil {
		return c, err
	}
	if err := n.Prefetch(ctx, v, s.To, s.Images); err != nil {
		return c, err
	}
	if err := n.awaitSync(ctx, v, s); err != nil || s.Purpose != host.SendLast {
		return c, err
	}

	var given host.Claim
	err = n.Update(v.Key, 0, func(r *record.Record) (err error) {
		if given, err = r.Give(v, round, s.To, time.Time{}); err != nil {
			return err
		}
		return errors.Join(n.Image(v.Key, r.Paired(v.ID).Name).Unmount(), ctx.Err())
	})
	if err != nil {
		return c, err
	}
	return given, nil
}

func (n *Node) awaitSync(ctx context.Context, v host.Volume, s host.Send) error {
	for {
		state, err := n.Sync(ctx, v, []string{s.To})
		switch {
		case err != nil || state.Phase == host.SyncInSync:
			return err
		case state.Phase != host.SyncCatchingUp || s.Purpose == host.SendLast: // the pods must not wait for that
			return fmt.Errorf("the copy on %s is not in sync", s.To)
		case !n.Sleep(ctx, syncLook):
			return ctx.Err()
		}
	}
}

// Prefetch implements [host.Syncer].
func (n *Node) Prefetch(ctx context.Context, v host.Volume, machine string, images []string) error {
	if len(images) == 0 {
		return nil
	}
	if _, err := n.call(ctx, machine, Request{Op: Pull, Volume: v, Images: images}); err != nil {
		return fmt.Errorf("fetch the images of its pods on %s: %w", machine, err)
	}
	return nil
}

// Grow makes the device of a home at least some bytes long. The partner catches up afterwards, since DRBD would hang if the
// link broke during a resize.
func (n *Node) Grow(ctx context.Context, v host.Volume, length int64) error {
	k, err := n.home(v)
	if err != nil {
		return err
	}
	if status, err := k.Status(); err != nil || status.Size >= length {
		return err
	}

	unlock, err := n.lockWork(ctx, v.Key)
	if err != nil {
		return err
	}
	defer unlock()
	r, err := k.review(ctx)
	if err != nil {
		return err
	}
	if r.hasPartner() && !r.InSync {
		return fmt.Errorf("it grows once the copy on %s has caught up", r.Partner.Machine)
	}

	layout := Layout{Length: length, Overhead: k.Layout().Overhead}
	if r.hasPartner() {
		if _, err := n.call(ctx, r.Partner.Machine, Request{Op: Confirm, Volume: v, Partner: r.Partner, Layout: layout}); err != nil {
			return fmt.Errorf("grow the copy on %s: %w", r.Partner.Machine, err)
		}
	}
	return k.locked(ctx, func() error {
		if err := k.SetLayout(layout); err != nil {
			return err
		}
		if _, err := k.setPartner(ctx, r, Member{}); err != nil {
			return err
		}
		return k.Run(Resize)
	})
}
