package auth

import (
	"context"
	"log/slog"
	"maps"
	"net"
	"strings"
	"sync"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/audit"
)

// repeatAfter is how long one record stands for all repetitions of a frequent action.
const repeatAfter = 10 * time.Minute

// Trail writes the audit trail of a cluster with users. The machine that takes a call records it, not one that it is passed on to.
type Trail struct {
	authors Authors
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

// NewTrail returns the trail of a machine. write appends to its log.
func NewTrail(authors Authors, write func(context.Context, peer.Write) (peer.Answer, error), log *slog.Logger) *Trail {
	machine := func() (string, bool) {
		if authors.Trust == nil {
			return "", false
		}
		self, _ := authors.Trust().ByID(authors.Self())
		return self.Name, authors.Trust().Users() != nil
	}
	return &Trail{authors: authors, machine: machine, write: write, log: log, now: time.Now, recorded: map[repetition]time.Time{}}
}

// Message completes a record with the origin of a call, and encodes it. It returns "" if the call gets no record.
func (t *Trail) Message(ctx context.Context, r audit.Record) string {
	caller := CallerOf(ctx)
	machine, users := t.machine()
	if caller.IsMachine() || (!users && !r.IsAlwaysKept()) {
		return ""
	}
	r.From, r.Via = caller.From, machine
	return r.Encode()
}

// Origin returns the record to write with a change set, or "". Root needs one only for a note, since its name has the machine.
func (t *Trail) Origin(ctx context.Context, r audit.Record) (message string) {
	r.Action = audit.Change
	if CallerOf(ctx).Kind == User {
		message = t.Message(ctx, r)
	}
	if message == "" && r.Note != (audit.Note{}) {
		message = r.Encode()
	}
	return message
}

// Before records an action that is about to happen. If that fails, a user's action must not. Root's may, because root must be able
// to repair a machine whose disk is full, and could bypass the peer anyway.
func (t *Trail) Before(ctx context.Context, r audit.Record) error {
	err := t.add(ctx, "", r)
	if err == nil || CallerOf(ctx).Kind != User {
		return nil
	}
	return api.Errorf(api.CodeOf(err), "%s was refused, because the audit trail can't be written: %w", r.Action, err)
}

// After records an action that has happened, even if the caller has left.
func (t *Trail) After(ctx context.Context, r audit.Record) { t.AfterAs(ctx, "", r) }

// AfterAs is like After. claimed is the valid name of an author, which counts only while there are no users.
func (t *Trail) AfterAs(ctx context.Context, claimed string, r audit.Record) {
	_ = t.add(context.WithoutCancel(ctx), claimed, r) // logged, and too late to refuse
}

// BeforeFrequent is like Before, but skips a record that the same person caused from the same host within repeatAfter.
func (t *Trail) BeforeFrequent(ctx context.Context, r audit.Record) error {
	caller := CallerOf(ctx)
	if t.Message(ctx, r) == "" {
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

	if err := t.Before(ctx, r); err != nil {
		return err
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.recorded[call] = t.now()
	return nil
}

// add writes a record. If that fails, the machine's journal gets it.
func (t *Trail) add(ctx context.Context, claimed string, r audit.Record) error {
	message := t.Message(ctx, r)
	if message == "" {
		return nil
	}
	who, _ := t.authors.Of(ctx, claimed) // the name is valid

	a, err := t.write(ctx, peer.Write{Author: who, Audit: message})
	if err == nil && a.Err != nil {
		err = a.Err
	}
	if err != nil {
		t.log.Warn("can't write the audit trail", "author", who, "record", message, "error", err)
	}
	return err
}

// ProgramOf returns the program in the first argument of a command. The rest may hold passwords, and so may that argument, if a
// whole command line was quoted by mistake.
func ProgramOf(args []string) string {
	if len(args) == 0 {
		return "its own program"
	}
	if end := strings.IndexAny(args[0], " \t\n="); end >= 0 {
		return args[0][:end] + "..."
	}
	return args[0]
}
