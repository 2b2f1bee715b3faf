package pair

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/volume/record"
	"starling.dev/starling/lifecycle"
)

// Hold implements [host.VolumeHome.Hold], except for the mount. If another disk has to continue, the claim names its machine. Beside an
// error, it is the newest one that the disk knows, or zero.
func (n *Node) Hold(ctx context.Context, v host.Volume, h host.Hold) (host.Claim, error) {
	unlock, err := n.lockWork(ctx, v.Key)
	if err != nil {
		return host.Claim{}, err
	}
	defer unlock()

	c, _, err := n.learn(v)
	if err != nil {
		return c, err
	}
	if c.Version(v.ID) != v.Claim.Version(v.ID) {
		h.From = "" // it has been carried out, or is outdated
	}

	switch {
	case h.From == host.FromCopy && !c.Sync:
		return c, lost("%s has no copy that is in sync", h.Machine)
	case h.From == "" && c.Machine != h.Machine:
		return c, nil
	case !c.Sync || (h.From != "" && h.From != host.FromCopy):
		c, err = n.holdPlain(ctx, v, h)
		if err != nil || !v.Sync || c.Machine != h.Machine {
			return c, err
		}
		if err := n.turnOn(ctx, v); err != nil {
			return c, err
		}
	}

	c, err = n.holdPaired(ctx, v, h)
	if err != nil || v.Sync || c.Machine != h.Machine {
		return c, err
	}
	plain, err := n.turnOff(ctx, v)
	return cmp.Or(plain, c), err
}

// learn records the log's claim. It returns the newest one, and this machine's half of the pair, or nil.
func (n *Node) learn(v host.Volume) (c host.Claim, d *record.Data, err error) {
	err = n.Update(v.Key, 0, func(r *record.Record) error {
		c = r.Learn(v.ID, v.Claim)
		d = r.Paired(v.ID)
		return nil
	})
	return c, d, err
}

// holdPaired makes this machine's disk the primary, or gives the volume to a machine with a better one.
func (n *Node) holdPaired(ctx context.Context, v host.Volume, h host.Hold) (host.Claim, error) {
	c, d, err := n.learn(v)
	if err != nil || !c.Sync {
		return c, err
	}
	t := takeover{n: n, volume: v, claim: c, fault: errNoDisk}
	if d != nil {
		t.disk = n.disk(v.Key, d)
		t.fault = t.disk.locked(ctx, func() (err error) {
			t.state, t.status, err = t.disk.attach(ctx)
			return err
		})
	}
	if errors.Is(t.fault, errStopped) || ctx.Err() != nil {
		return c, cmp.Or(ctx.Err(), t.fault)
	}

	next := c
	if !t.runs() || c.Machine != h.Machine || c.Round != 0 || h.Fence > c.Fence { // each new claim needs the voters' word
		if next, err = t.run(ctx); err != nil {
			return c, err
		}
	}
	err = n.Update(v.Key, 0, func(r *record.Record) (err error) {
		c, err = r.Pass(v, next, h)
		return err
	})
	return c, err
}

// takeover is one attempt of this machine to become the primary.
type takeover struct {
	n        *Node
	volume   host.Volume
	claim    host.Claim
	register Register
	// The disk has a state and a status, unless fault says why it can't be attached.
	disk   disk
	state  State
	status Status
	fault  error
}

func (t *takeover) runs() bool { return t.status.Primary && !t.state.Founding }

// run returns the claim that follows.
func (t *takeover) run(ctx context.Context) (next host.Claim, err error) {
	if t.register, err = t.n.read(ctx, t.volume.ID); err != nil {
		return next, err
	}
	home, err := t.choose(ctx)
	if err != nil {
		return next, err
	}

	next = t.claim
	if home != next.Machine {
		next.Machine, next.Change, next.Round, next.Note = home, 0, 1, ""
		next.Term, next.Generation = max(next.Term, t.register.Term), max(next.Generation, t.register.Generation)+1
	}
	switch {
	case home != t.n.Machine && home == t.claim.Machine:
		return next, lost("the copy on %s may lack acknowledged writes, so it waits for %s", t.n.Machine, home)
	case home != t.n.Machine || (t.runs() && t.state.continues(t.register.Home)):
		return next, nil
	}
	return next, t.disk.locked(ctx, func() error { return t.promote(ctx, next) })
}

// choose returns the machine that has to continue.
func (t *takeover) choose(ctx context.Context) (string, error) {
	r, self := t.register, t.n.Machine
	switch {
	case t.state.Founding && (r.precedes(t.claim) || t.state.is(r.Home)):
		return self, nil
	case r.isEmpty() || r.Term < t.claim.Term:
		return "", cmp.Or(t.unusable(t.state.Member), errForgotten)
	case r.proves(t.state.Member, t.status):
		return self, nil
	case r.Home.Machine != self:
		return r.Home.Machine, nil
	case !r.hasPartner():
		return self, t.unusable(r.Home)
	}
	return t.compare(ctx)
}

// unusable returns why this machine can't continue from a recorded disk, or nil.
func (t *takeover) unusable(recorded Member) error {
	switch {
	case t.fault != nil && !errors.Is(t.fault, errNoDisk):
		return fmt.Errorf("attach the disk on %s: %w", t.n.Machine, t.fault)
	case !t.state.is(recorded) || !t.status.sound():
		return lost("the data on %s is missing or older than it was, and no copy is in sync", t.n.Machine)
	}
	return nil
}

// compare chooses between a home that is not proven and its partner. The home has flushed each acknowledged write, unless its disk
// failed while the partner went on.
func (t *takeover) compare(ctx context.Context) (string, error) {
	r := t.register
	other, err := t.n.call(ctx, r.Partner.Machine, Request{Op: Inspect, Volume: t.volume})
	if err != nil {
		message := fmt.Sprintf("it waits for %s, whose copy may have later writes: %v", r.Partner.Machine, err)
		return "", &lifecycle.Error{Code: api.VolumeUnproven, Message: message}
	}
	if r.proves(other.Member, other.Status) {
		return r.Partner.Machine, nil
	}
	if err := t.unusable(r.Home); err != nil {
		return "", err
	}

	own, err := t.disk.UUIDs()
	switch {
	case err != nil:
		return "", err
	case !other.Member.is(r.Partner):
		return "", lost("the copy on %s is gone, and may have had later writes than %s", r.Partner.Machine, t.n.Machine)
	case other.UUIDs.Base == own.Current:
		const format = "the disk of %s has failed, and then the copy on %s; the copy is newer, but may lack the last writes"
		return "", lost(format, t.n.Machine, r.Partner.Machine)
	case r.HomeFailed:
		return "", lost("the disk of %s has failed, and the copy on %s may lack acknowledged writes, too", t.n.Machine, r.Partner.Machine)
	}
	return t.n.Machine, nil
}

var errFailed = errors.New("its disk has failed or fallen behind meanwhile")

// promote makes the chosen disk the only one of the register, and then the primary.
func (t *takeover) promote(ctx context.Context, c host.Claim) error {
	k := t.disk
	state, _, err := k.attach(ctx)
	if err != nil {
		return err
	}
	status, err := k.isolate()
	if err != nil {
		return err
	}
	if !state.continues(t.state.Member) || status.failed() || (!status.sound() && !state.Founding) {
		return errFailed
	}

	state.Stamp++
	if err := k.Save(state); err != nil {
		return err
	}
	next := k.alone(t.register, state.Member, status)
	next.Term, next.Generation = c.Term, max(c.Generation, next.Generation)
	if state.Founding || state.Damaged {
		next.Former = Member{}
	}
	if _, err := t.n.write(ctx, t.volume.ID, next); err != nil {
		return err
	}

	if err := k.Run(Promote); err != nil {
		return err
	}
	return k.Save(State{Member: state.Member})
}

// CanTakeOver fails unless this machine's disk of a volume is proven, or the only one.
func (n *Node) CanTakeOver(ctx context.Context, v host.Volume) error {
	r, err := n.read(ctx, v.ID)
	if err != nil {
		return err
	}
	own, err := n.inspect(ctx, v)
	if err == nil && !r.proves(own.Member, own.Status) && (r.hasPartner() || !own.Member.is(r.Home)) {
		return lost("the copy on %s may lack acknowledged writes", n.Machine)
	}
	return err
}
