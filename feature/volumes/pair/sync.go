package pair

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/volume/record"
)

// This file is the home's side of adding and dropping a partner.

// Sync implements [host.Syncer].
func (n *Node) Sync(ctx context.Context, v host.Volume, partners []string) (host.SyncState, error) {
	unlock, err := n.lockWork(ctx, v.Key)
	if err != nil {
		return host.SyncState{}, err
	}
	defer unlock()

	k, err := n.home(v)
	if err != nil {
		return host.SyncState{}, err
	}
	r, err := k.review(ctx)
	if errors.Is(err, errForgotten) {
		return host.SyncState{Phase: host.SyncAlone}, err
	}
	if err != nil {
		return host.SyncState{}, err
	}

	if len(partners) > 0 && !slices.Contains(partners, r.Partner.Machine) {
		if err = k.add(ctx, v, &r, partners[0]); err != nil {
			err = fmt.Errorf("give %s a copy: %w", partners[0], err)
		}
	}
	err = errors.Join(err, k.confirm(ctx, v, &r))
	return k.describe(r), err
}

// home returns the disk that holds the volume's version.
func (n *Node) home(v host.Volume) (disk, error) {
	r, err := n.Read(v.Key)
	if err != nil {
		return disk{}, err
	}
	d, err := r.Held(v.Claim.Version(v.ID))
	if err != nil {
		return disk{}, err
	}
	return n.disk(v.Key, d), nil
}

func (k disk) describe(r Register) host.SyncState {
	status, err := k.Status()
	switch {
	case err != nil || !status.Primary || status.Frozen || status.failed():
		return host.SyncState{} // the partner may be about to take over
	case !status.replicating():
		return host.SyncState{Phase: host.SyncAlone}
	case r.InSync && status.mirrored():
		return host.SyncState{Phase: host.SyncInSync, Partner: r.Partner.Machine, Size: status.Size}
	}
	return host.SyncState{Phase: host.SyncCatchingUp, Partner: r.Partner.Machine, Size: status.Size, Behind: status.Behind}
}

var errDeposed = errors.New("another machine has taken the volume over")

// lead returns the register, if this disk is its home and the primary.
func (k disk) lead(ctx context.Context) (Register, State, error) {
	r, err := k.n.read(ctx, k.data.Volume)
	if err != nil {
		return r, State{}, err
	}
	state, status, err := k.attach(ctx)
	switch {
	case err != nil:
	case !status.Primary:
		err = record.ErrNotHeld
	case r.isEmpty():
		err = errForgotten
	case !state.continues(r.Home):
		err = errDeposed
	}
	return r, state, err
}

// review stamps the home, drops a partner that gets no writes, and returns the register. It takes the device lock itself.
func (k disk) review(ctx context.Context) (r Register, err error) {
	err = k.locked(ctx, func() error {
		var state State
		if r, state, err = k.lead(ctx); err != nil {
			return err
		}
		state.Stamp++
		if k.Save(state) == nil { // a full disk must not keep the volume from its copy
			r.Home = state.Member
		}

		status, err := k.Status()
		switch {
		case err != nil:
		case r.hasPartner() && !status.replicating():
			r, err = k.setPartner(ctx, r, Member{})
		default:
			r, err = k.n.write(ctx, k.data.Volume, r)
		}
		return err
	})
	return r, err
}

// dropPartner lets the primary write alone.
func (k disk) dropPartner(ctx context.Context) error {
	r, _, err := k.lead(ctx)
	if err == nil {
		_, err = k.setPartner(ctx, r, Member{})
	}
	return err
}

// setPartner replaces the partner of a primary, with none if next is zero. Without a majority, the device stays frozen.
//
// It disconnects first, since a reconnection would thaw the device. It swaps even if the partner is not in sync, since a swap that
// says otherwise may have timed out.
func (k disk) setPartner(ctx context.Context, r Register, next Member) (Register, error) {
	status, err := k.isolate()
	if err != nil {
		return r, err
	}
	if !status.Primary || !status.sound() {
		return r, errFailed
	}

	r = k.alone(r, r.Home, status)
	if next.Disk != "" {
		r.Partner, r.Former = next, Member{}
	}
	r, err = k.n.write(ctx, k.data.Volume, r)
	if err != nil || !status.Frozen {
		return r, err
	}
	return r, k.Run(Resume)
}

// add connects the primary to a disk on a machine, and updates r. The old partner stays until the new one is ready. It takes the device
// lock itself.
func (k disk) add(ctx context.Context, v host.Volume, r *Register, machine string) error {
	other, err := k.n.call(ctx, machine, Request{Op: Prepare, Volume: v, Version: r.Version, Layout: k.Layout()})
	if err != nil {
		return err
	}

	var own Status
	secret := k.n.Token() // so that no earlier attachment can connect
	err = k.locked(ctx, func() error {
		next, err := k.setPartner(ctx, *r, other.Member)
		if err != nil {
			return err
		}
		*r = next
		if own, err = k.Status(); err != nil {
			return err
		}
		return k.Connect(Link{Other: other.Status.Address, Secret: secret})
	})
	if err != nil {
		return err
	}

	_, err = k.n.call(ctx, machine, Request{Op: Connect, Volume: v, Version: r.Version, Link: Link{Other: own.Address, Secret: secret}})
	if err != nil {
		return err
	}
	return k.awaitConnection(ctx)
}

const (
	connectPatience = 30 * time.Second
	connectLook     = 250 * time.Millisecond
)

// awaitConnection needs no lock.
func (k disk) awaitConnection(ctx context.Context) error {
	for range connectPatience / connectLook {
		status, err := k.Status()
		switch {
		case err != nil || status.replicating():
			return err
		case status.Connection == StandAlone:
			return errors.New("DRBD has ended the connection; `journalctl -k` has its reason")
		case !k.n.Sleep(ctx, connectLook):
			return ctx.Err()
		}
	}
	return errors.New("DRBD can't connect through the tunnel; run `peer doctor` on both machines")
}

// confirm records that a partner has caught up, or stamps it if that is known, and updates r. It takes the device lock itself.
func (k disk) confirm(ctx context.Context, v host.Volume, r *Register) error {
	if status, err := k.Status(); err != nil || !status.mirrored() {
		return err
	}
	other, err := k.n.call(ctx, r.Partner.Machine, Request{Op: Confirm, Volume: v, Partner: r.Partner, Layout: k.Layout()})
	if err != nil && r.InSync {
		return nil // the data flows without the other peer
	}
	if err != nil {
		return fmt.Errorf("confirm the copy on %s: %w", r.Partner.Machine, err)
	}

	return k.locked(ctx, func() error {
		next := *r
		status, err := k.Status()
		switch {
		case err != nil || !status.mirrored():
		case other.Member.continues(r.Partner):
			next.Partner, next.InSync = other.Member, true
			next, err = k.n.write(ctx, v.ID, next)
		default:
			next, err = k.setPartner(ctx, next, Member{})
		}
		if err == nil {
			*r = next
		}
		return err
	})
}
