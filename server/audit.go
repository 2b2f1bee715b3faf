package server

import (
	"context"
	"log/slog"
	"maps"
	"net"
	"sync"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/auth/access"
	"starling.dev/starling/internal/auth/audit"
	"starling.dev/starling/internal/spec/wire"
	"starling.dev/starling/peer"
)

// repeatAfter is how long one record stands for all repetitions of a frequent action.
const repeatAfter = 10 * time.Minute

// trail writes the audit trail of a cluster with users. The machine that takes a call records it, not one that it is passed on to.
type trail struct {
	callers callers
	// machine returns the name of this machine, and whether the cluster has users.
	machine func() (name string, users bool)
	write   func(context.Context, peer.Write) (peer.Answer, error)
	log     *slog.Logger
	now     func() time.Time

	mu       sync.Mutex // guards recorded
	recorded map[repetition]time.Time
}

// repetition is everything that two calls must share to have one record.
type repetition struct {
	audit.Record
	user, host string
}

func newTrail(cfg Config, c callers) *trail {
	machine := func() (string, bool) {
		if c.trust == nil {
			return "", false
		}
		self, _ := c.trust().ByID(c.self())
		return self.Name, c.trust().Users() != nil
	}
	return &trail{callers: c, machine: machine, write: cfg.Driver.Write, log: cfg.Logger, now: time.Now, recorded: map[repetition]time.Time{}}
}

// message completes a record with the origin of a call, and encodes it. It returns "" if the call gets no record.
func (t *trail) message(ctx context.Context, r audit.Record) string {
	caller := access.CallerOf(ctx)
	machine, users := t.machine()
	if caller.IsMachine() || (!users && !r.IsAlwaysKept()) {
		return ""
	}
	r.From, r.Via = caller.From, machine
	return r.Encode()
}

// origin returns the record to write with a change set. Root needs none, since its name has the machine.
func (t *trail) origin(ctx context.Context) string {
	if access.CallerOf(ctx).Kind != access.User {
		return ""
	}
	return t.message(ctx, audit.Record{Action: audit.Change})
}

// before records an action that is about to happen. If that fails, a user's action must not. Root's may, because root must be able
// to repair a machine whose disk is full, and could bypass the peer anyway.
func (t *trail) before(ctx context.Context, r audit.Record) error {
	err := t.add(ctx, "", r)
	if err == nil || access.CallerOf(ctx).Kind != access.User {
		return nil
	}
	return wire.Error(api.Errorf(api.CodeOf(err), "%s was refused, because the audit trail can't be written: %w", r.Action, err))
}

// after records an action that has happened, even if the caller has left.
func (t *trail) after(ctx context.Context, r audit.Record) { t.afterAs(ctx, "", r) }

// afterAs is like after. claimed is the valid name of an author, which counts only while there are no users.
func (t *trail) afterAs(ctx context.Context, claimed string, r audit.Record) {
	_ = t.add(context.WithoutCancel(ctx), claimed, r) // logged, and too late to refuse
}

// beforeFrequent is like before, but skips a record that the same person caused from the same host within repeatAfter.
func (t *trail) beforeFrequent(ctx context.Context, r audit.Record) error {
	caller := access.CallerOf(ctx)
	if t.message(ctx, r) == "" {
		return nil
	}
	host, _, _ := net.SplitHostPort(caller.From) // empty for a socket on the machine
	call := repetition{r, caller.User.Name, host}

	t.mu.Lock()
	maps.DeleteFunc(t.recorded, func(_ repetition, at time.Time) bool { return t.now().Sub(at) >= repeatAfter })
	_, known := t.recorded[call]
	t.mu.Unlock()
	if known {
		return nil
	}

	if err := t.before(ctx, r); err != nil {
		return err
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.recorded[call] = t.now()
	return nil
}

// add writes a record. If that fails, the machine's journal gets it.
func (t *trail) add(ctx context.Context, claimed string, r audit.Record) error {
	message := t.message(ctx, r)
	if message == "" {
		return nil
	}
	who, _ := t.callers.authorOf(ctx, claimed) // the name is valid

	a, err := t.write(ctx, peer.Write{Author: who, Audit: message})
	if err == nil && a.Err != nil {
		err = a.Err
	}
	if err != nil {
		t.log.Warn("can't write the audit trail", "author", who, "record", message, "error", err)
	}
	return err
}
