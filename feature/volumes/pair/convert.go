package pair

import (
	"context"
	"errors"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/volume/record"
	"starling.dev/starling/lifecycle"
)

// This file turns sync on and off. The claim decides: a home whose claim is plain loses any state that a crash has left.

// holdPlain holds data that belongs to no pair: a plain home, or the data that a person has chosen.
func (n *Node) holdPlain(ctx context.Context, v host.Volume, h host.Hold) (c host.Claim, err error) {
	var register Register
	if v.Sync && h.From != "" {
		if register, err = n.read(ctx, v.ID); err != nil {
			return c, err
		}
	}
	r, err := n.Read(v.Key)
	if err != nil {
		return c, err
	}
	d := r.Find(v.ID, record.Home)
	if h.From != "" {
		d = r.Source(v.ID, h.From)
	}
	if n.hasState(v.Key, d) {
		if err := n.disk(v.Key, d).retire(ctx); err != nil {
			return c, err
		}
	}

	isFirst := h.From == host.FromEmpty && v.Claim.Machine == "" // that is no order to give up data
	err = n.Update(v.Key, v.Size, func(r *record.Record) (err error) {
		c, err = r.Hold(v, h)
		if err == nil && !isFirst && !c.Sync && c.Machine == h.Machine && register.Term >= c.Term {
			c, err = r.Renew(v.ID, func(c *host.Claim) { c.Term = register.Term + 1 })
		}
		return err
	})
	return c, err
}

var errInconsistent = lost("that copy was still catching up, so its file system may be incomplete")

// retire makes a plain image of a disk, unless that is inconsistent. It takes the device lock itself.
func (k disk) retire(ctx context.Context) error {
	err := k.locked(ctx, func() error {
		if state, err := k.Load(); err != nil || !state.CatchingUp {
			return nil // a person may choose a disk whose state is unreadable, or whose machine has lost DRBD
		}
		_, status, err := k.attach(ctx)
		if err == nil && status.Disk != Inconsistent {
			status, err = k.isolate()
		}
		if errors.Is(err, errNoDisk) || (err == nil && status.Disk <= Inconsistent) {
			return errInconsistent
		}
		return err
	})
	if err != nil {
		return err
	}

	if err := k.removeInOrder(ctx); err != nil {
		return err
	}
	return k.locked(ctx, func() error { return k.Save(State{}) })
}

// closeHome keeps pods from the home of a volume, and returns it. If they use it, the error makes them stop.
func (n *Node) closeHome(v host.Volume) (k disk, err error) {
	err = n.Update(v.Key, 0, func(r *record.Record) error {
		d := r.Find(v.ID, record.Home)
		switch {
		case d == nil:
			return record.ErrNotHeld
		case len(d.Users) > 0:
			return &lifecycle.Error{Code: api.VolumeConverting, Message: "sync is turned on or off once its pods have stopped"}
		}
		d.Closed = true
		k = n.disk(v.Key, d)
		return nil
	})
	return k, err
}

// turnOn makes a plain home the founding disk of a pair. The pods stop only if that is likely to succeed.
func (n *Node) turnOn(ctx context.Context, v host.Volume) error {
	if err := n.CanPair(v); err != nil {
		return err
	}
	if _, err := n.read(ctx, v.ID); err != nil {
		return err
	}
	if _, err := n.closeHome(v); err != nil {
		return err
	}
	if err := n.MakeImage(ctx, v); err != nil {
		return err
	}

	k, err := n.closeHome(v)
	if err != nil {
		return err
	}
	if err := k.locked(ctx, func() error { return k.format(State{Founding: true}) }); err != nil {
		return err
	}
	_, err = n.setSync(v, true)
	return err
}

// format makes a new disk of an image that has no device.
func (k disk) format(state State) error {
	if err := k.Save(state); err != nil { // nothing mounts the image now, and it is no longer the old disk
		return err
	}
	if err := k.Unmount(); err != nil {
		return err
	}
	if err := k.Run(Format); err != nil {
		return err
	}

	state.Member = Member{Machine: k.n.Machine, Disk: k.n.Token()}
	return k.Save(state)
}

// turnOff makes a plain home of a primary. The register stays, so that the partner never takes over.
func (n *Node) turnOff(ctx context.Context, v host.Volume) (c host.Claim, err error) {
	if _, err := n.read(ctx, v.ID); err != nil {
		return c, err
	}
	k, err := n.closeHome(v)
	if err != nil {
		return c, err
	}
	if err := k.locked(ctx, func() error { return k.dropPartner(ctx) }); err != nil {
		return c, err
	}
	if err := k.removeInOrder(ctx); err != nil {
		return c, err
	}

	if c, err = n.setSync(v, false); err != nil {
		return c, err
	}
	return c, k.retire(ctx)
}

// setSync begins a generation, so that the pods start again.
func (n *Node) setSync(v host.Volume, on bool) (c host.Claim, err error) {
	err = n.Update(v.Key, 0, func(r *record.Record) (err error) {
		c, err = r.Renew(v.ID, func(c *host.Claim) { c.Sync, c.Generation = on, c.Generation+1 })
		return err
	})
	return c, err
}
