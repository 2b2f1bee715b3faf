package peer

import (
	"context"
	"crypto/ed25519"
	"errors"
	"sync/atomic"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/kinds/exemption"
	"starling.dev/starling/peer/engine"
	"starling.dev/starling/peer/identity"
	"starling.dev/starling/peer/wire"
)

// Post queues an event for the core. It blocks while the queue is full. If ctx ends first, it drops
// the event, unless that is an ActionDone.
func (d *Driver) Post(ctx context.Context, e Event) {
	if _, must := e.(engine.ActionDone); must {
		d.events <- e
		return
	}
	select {
	case d.events <- e:
	case <-ctx.Done():
	}
}

// Receive decodes and verifies a frame from another member, and queues it for the core.
func (d *Driver) Receive(ctx context.Context, from crdt.MachineID, frame []byte) {
	m, err := wire.Decode(frame)
	if err != nil {
		d.cfg.Logger.Warn("message refused", "from", from, "error", err)
		return
	}
	m, err = d.cfg.Verifier.Message(m)
	if err != nil && !errors.Is(err, errStranger) {
		d.cfg.Logger.Warn("entries refused", "from", from, "error", err)
	}
	d.Post(ctx, Received{From: from, Message: m})
}

// Write submits a change set and waits until it is durable.
func (d *Driver) Write(ctx context.Context, w Write) (Answer, error) {
	return d.request(ctx, func(id uint64) Event {
		w.Request = id
		return w
	})
}

// Manage calls do with the authorisation log and waits until the new records are durable.
func (d *Driver) Manage(ctx context.Context, do func(*identity.Log, time.Time) error) error {
	a, err := d.request(ctx, func(id uint64) Event { return Manage{Request: id, Do: do} })
	if err != nil {
		return err
	}
	if a.Err != nil {
		return a.Err
	}
	return nil
}

// A demotion needs a moment at which another manager has all of this machine's entries. It is tried so often, at this interval.
const (
	demoteTries = 200
	demotePause = 25 * time.Millisecond
)

// Demote gives this machine the rank member, and waits until that is durable.
func (d *Driver) Demote(ctx context.Context) error { return d.DemoteAs(ctx, "", "") }

// DemoteAs is like Demote. If it succeeds, it also writes an encoded record to the audit trail, unless that is empty.
func (d *Driver) DemoteAs(ctx context.Context, author, record string) error {
	for try := 1; ; try++ {
		a, err := d.request(ctx, func(id uint64) Event { return Demote{Request: id, Author: author, Audit: record} })
		if err != nil || a.Err == nil {
			return err
		}
		if a.Err.Code != api.Conflict || try == demoteTries {
			return a.Err
		}

		select {
		case <-ctx.Done():
			return a.Err
		case <-time.After(demotePause):
		}
	}
}

// requested is the event of a request whose sender waits for the answer.
type requested struct {
	event Event
	id    uint64
}

func (requested) Event() {}

func (d *Driver) request(ctx context.Context, event func(id uint64) Event) (Answer, error) {
	ch := make(chan Answer, 1) // buffered, so that the answer never blocks the driver
	d.mu.Lock()
	if d.down != nil {
		defer d.mu.Unlock()
		return Answer{}, asError(d.down)
	}
	d.lastID++
	id := d.lastID
	d.waiting[id] = ch
	d.mu.Unlock()

	answering, _ := d.stalls.current()
	select {
	case d.events <- requested{event(id), id}:
	case <-answering.Done():
	case <-ctx.Done():
	}

	select {
	case a := <-ch:
		return a, nil
	case <-d.ended:
		return Answer{}, api.Errorf(api.Internal, "%w", errStopping)
	case <-answering.Done():
		d.abandon(id)
		return Answer{}, api.Errorf(api.DiskFailed, "%w; the change may still take effect", ErrStalled)
	case <-ctx.Done():
		d.abandon(id)
		return Answer{}, api.Errorf(api.TimedOut, "no answer in time; the change may still take effect: %w", ctx.Err())
	}
}

// abandon stops waiting for the answer to a request.
func (d *Driver) abandon(id uint64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	delete(d.waiting, id)
}

func (d *Driver) answer(answers []Answer) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, a := range answers {
		if ch, ok := d.waiting[a.Request]; ok {
			ch <- a
			delete(d.waiting, a.Request)
		}
	}
}

// Version counts the core's events, each before it takes effect. The result of a query is current
// as long as Version returns the same value as during the query.
func (d *Driver) Version() uint64 { return d.version.Load() }

// Query calls do between two turns, when everything that it reads is durable. do must be quick and
// may keep only immutable snapshots. It does not run after Query has returned. Query fails once Run
// has returned.
func (d *Driver) Query(ctx context.Context, do func(*Core)) error {
	answering := context.Background()
	if ctx.Value(impatientKey{}) != nil {
		answering, _ = d.stalls.current()
	}

	var begun atomic.Bool
	q := query{done: make(chan error, 1), do: func(c *Core) { // buffered, so that the result never blocks the driver
		if begun.CompareAndSwap(false, true) {
			do(c)
		}
	}}
	select {
	case d.events <- q:
	case <-d.ended:
		return errStopping
	case <-answering.Done():
		return context.Cause(answering)
	case <-ctx.Done():
		return ctx.Err()
	}

	var gaveUp error
	select {
	case err := <-q.done:
		return err
	case <-d.ended:
		return errStopping
	case <-answering.Done():
		gaveUp = context.Cause(answering)
	case <-ctx.Done():
		gaveUp = ctx.Err()
	}
	if begun.CompareAndSwap(false, true) {
		return gaveUp
	}
	return <-q.done
}

// Hello returns the greeting for a newcomer, which proves that this machine is a member.
func (d *Driver) Hello(self ed25519.PublicKey) (hello identity.Hello, err error) {
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	read := func(c *Core) {
		hello, err = c.AuthLog().Hello(self)
		hello.Closed = !exemption.Upgrading(c.Cluster(nil))
	}
	if err := d.Query(ctx, read); err != nil {
		return identity.Hello{}, err
	}
	return hello, err
}

// Redeem admits a newcomer. It returns the reply when the admission is on disk.
func (d *Driver) Redeem(ctx context.Context, key ed25519.PrivateKey, r identity.Redemption) (identity.JoinReply, error) {
	var reply identity.JoinReply
	err := d.Manage(ctx, func(log *identity.Log, now time.Time) error {
		r.Now = now
		if _, err := log.Redeem(key, r); err != nil {
			return err
		}
		reply = log.Welcome(nil)
		return nil
	})
	if err != nil {
		return identity.JoinReply{}, err // the core may still write reply
	}
	return reply, nil
}
