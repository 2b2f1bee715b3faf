package peer

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/host"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer/engine"
	"starling.dev/starling/peer/replica"
	"starling.dev/starling/peer/turn"
	"starling.dev/starling/peer/wire"
)

// Disk stores a core's commits.
type Disk interface {
	// Commit makes the whole commit durable with one sync, or nothing of it. After an error the
	// disk must be opened again.
	Commit(crdt.Commit) error
	// ReadRange returns encoded batches from the start of the range: about maxBytes at most, but at
	// least one batch if there is any.
	ReadRange(r crdt.Range, maxBytes int) ([][]byte, error)
	// Ready returns the error that a small commit would return now, or nil.
	Ready() error
}

// Transport sends frames to other members. Send never blocks for long. A frame that can't be sent
// is dropped, and anti-entropy repairs that.
type Transport interface {
	Send(to crdt.MachineID, frame []byte) error
}

// DriverConfig configures a [Driver]. All fields are required, except Boot.
type DriverConfig struct {
	// Open opens the disk and rebuilds the core from it. It is called again after a failed commit,
	// since a sync is never retried.
	Open      func(ctx context.Context) (*Core, Disk, error)
	Transport Transport
	Host      lifecycle.Host
	Verifier  *Verifier
	Logger    *slog.Logger
	// Boot reads the boot-time clock, on which leases depend. Optional: without it this machine
	// takes no leases.
	Boot func() time.Duration
}

func (c DriverConfig) validate() error {
	if c.Open == nil || c.Transport == nil || c.Host == nil || c.Verifier == nil || c.Logger == nil {
		return errors.New("configure driver: every field but Boot is required")
	}
	return nil
}

// queueLimit bounds the events that wait for a turn. Posting more blocks, which puts back-pressure
// on streams.
const queueLimit = 4096

// turnLimit bounds the events of one turn, and thereby the size of a commit.
const turnLimit = 512

// Driver drives a core. It collects events, steps the core, makes the turn durable with one sync, and
// only then releases the turn's effects.
type Driver struct {
	cfg     DriverConfig
	events  chan any // Event or query
	version atomic.Uint64
	ended   chan struct{} // closed when Run returns
	kept    []Event       // for the next core; only Run's goroutine uses it
	stalls  stallWatch

	lastFailed uint64 // the last request that fail has answered; only Run's goroutine uses it

	mu      sync.Mutex // guards the fields below
	waiting map[uint64]chan Answer
	lastID  uint64
	down    error         // why nothing can be written; nil if writes work
	unsaved error         // error of the last commit; nil if it succeeded
	turned  chan struct{} // closed at the end of the next turn with changes
	disk    Disk          // from which the current core was opened
}

// query reads the core between two turns.
type query struct {
	do   func(*Core)
	done chan error
}

// errStopping answers requests to a peer that is stopping.
var errStopping = errors.New("the peer is stopping")

// NewDriver returns a driver. Run starts it.
func NewDriver(cfg DriverConfig) (*Driver, error) {
	if err := cfg.validate(); err != nil {
		return nil, err
	}
	return &Driver{cfg: cfg, events: make(chan any, queueLimit), waiting: map[uint64]chan Answer{}, turned: make(chan struct{}), ended: make(chan struct{})}, nil
}

// String returns the name of the task.
func (d *Driver) String() string { return "core" }

// Run drives the core until ctx ends. After a failed commit it rebuilds the core from the disk, which
// answers queries until the disk can be written again. It returns an error only if the disk can't be
// opened at first.
func (d *Driver) Run(ctx context.Context) error {
	defer close(d.ended)
	for first := true; ; first = false {
		core, disk, err := d.open(ctx)
		if err == nil {
			err = d.drive(ctx, core, disk)
			d.kept = append(core.Outside(), d.kept...)
		} else if first {
			return fmt.Errorf("open the data directory: %w", err)
		}
		if ctx.Err() != nil {
			d.fail(api.Errorf(api.Internal, "the peer is stopping"))
			return nil
		}
		if errors.Is(err, errRebuild) {
			d.cfg.Logger.Warn("the validity of some log entries has changed; replaying the log")
			d.fail(asError(err))
			continue
		}
		if errors.As(err, new(*crdt.Unreadable)) {
			d.cfg.Logger.Warn("can't read the checkpoint; replaying the log", "error", err)
			d.fail(asError(err))
			continue
		}
		d.cfg.Logger.Error("can't write to the log", "error", err, "again", reopenAfter)
		d.setDown(err)
		d.fail(asError(err))
		if core == nil {
			d.rest(ctx, err)
		}
	}
}

// errRebuild ends a core that must be rebuilt from the disk, for example because an actor signed
// two histories, or because a removed machine wrote more than its remover had seen.
var errRebuild = errors.New("the peer is replaying its log after an authorisation change; check the object, and try again")

// Turned returns a channel that is closed at the end of the next turn that wrote something or
// evaluated an object. Followers then read the state again.
func (d *Driver) Turned() <-chan struct{} {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.turned
}

func (d *Driver) wakeWatchers() {
	d.mu.Lock()
	defer d.mu.Unlock()
	close(d.turned)
	d.turned = make(chan struct{})
}

// fail answers all pending requests with an error. Those that are still queued never take effect.
func (d *Driver) fail(err *api.Error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.lastFailed = d.lastID
	for id, ch := range d.waiting {
		ch <- Answer{Request: id, Err: err}
		delete(d.waiting, id)
	}
}

// drive runs one core until the context ends, a commit fails, or the core must be rebuilt.
func (d *Driver) drive(ctx context.Context, core *Core, disk Disk) error {
	s := &session{d: d, core: core, disk: disk, cancels: map[uint64]context.CancelFunc{}, stepped: true}
	defer d.version.Add(1)
	defer func() { _ = core.Close() }() // it was only read
	defer s.stop()
	known := d.kept
	d.kept = nil
	for _, e := range known {
		s.take(e)
	}
	return replica.Readable(func() error {
		d.opened(disk)
		if d.Unsaved() != nil {
			s.rest(ctx)
		}
		d.setDown(nil)
		return s.run(ctx)
	})
}

func (s *session) run(ctx context.Context) error {
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		if err := s.turn(ctx); err != nil {
			return err
		}
		if s.more {
			timer.Reset(0)
		} else {
			timer.Reset(s.untilWake())
		}
		select {
		case <-ctx.Done():
			s.saveLast()
			return ctx.Err()
		case <-timer.C:
			s.step(Tick{})
		case e := <-s.d.events:
			s.take(e)
			s.drain()
		}
	}
}

// session runs one core, until its disk fails or it must be rebuilt.
type session struct {
	d       *Driver
	core    *Core
	disk    Disk
	wake    time.Time
	more    bool
	actions sync.WaitGroup
	cancels map[uint64]context.CancelFunc // of running actions; only Run's goroutine uses it
	queries []query
	stepped bool        // something happened since the last turn
	saving  atomic.Bool // a checkpoint is being written
}

// longest is the maximum sleep of a session.
const longest = time.Minute

func (s *session) untilWake() time.Duration {
	if s.wake.IsZero() {
		return longest
	}
	return min(max(time.Until(s.wake), 0), longest)
}

func (s *session) take(e any) {
	switch e := e.(type) {
	case query:
		s.queries = append(s.queries, e)
	case requested:
		if e.id > s.d.lastFailed {
			s.step(e.event)
		}
	case Event:
		switch e := e.(type) {
		case engine.ActionDone:
			delete(s.cancels, e.Action)
		case engine.HostScanned: // nothing repeats it if the turn's commit fails
			s.d.kept = append(s.d.kept, e)
		}
		s.step(e)
	}
}

func (s *session) step(e Event) {
	s.d.version.Add(1)
	s.stepped = true
	if s.d.cfg.Boot != nil {
		s.core.Boot(s.d.cfg.Boot())
	}
	s.core.Step(time.Now(), e)
}

// drain takes all queued events, so that they share the turn's sync. It yields the processor to
// goroutines that are about to post more.
func (s *session) drain() {
	yielded := false
	for n := 0; n < turnLimit; {
		select {
		case e := <-s.d.events:
			s.take(e)
			n, yielded = n+1, false
		default:
			if yielded {
				return
			}
			runtime.Gosched()
			yielded = true
		}
	}
}

// turn carries out one Ready. It commits before it sends or starts anything in this peer's name, since other peers
// must not see state that a crash can lose. Relayed entries are already durable at their author, so they need
// not wait.
func (s *session) turn(ctx context.Context) error {
	if !s.stepped { // there are only queries
		s.answerQueries()
		s.saveIfDue(ctx)
		return nil
	}
	s.stepped = false
	r := s.core.Ready()
	for _, e := range r.Relay {
		s.send(e)
	}
	if !r.Commit.Empty() {
		var err error
		s.d.stalls.during(func() { err = s.disk.Commit(r.Commit) })
		s.d.saved(err)
		if err != nil {
			return fmt.Errorf("make the turn durable: %w", err)
		}
	}
	s.d.kept = nil
	for _, e := range r.Send {
		s.send(e)
	}
	for _, to := range r.Serve {
		s.serve(to)
	}
	for _, id := range r.Cancel {
		if cancel, ok := s.cancels[id]; ok {
			cancel()
		}
	}
	if keeper, ok := s.d.cfg.Host.(host.Leaser); ok {
		for _, lease := range r.Leases {
			keeper.Leases().Tell(lease)
		}
	}
	for _, a := range r.Start {
		s.start(ctx, a)
	}
	s.d.answer(r.Answers)
	s.core.Advance()
	s.wake = r.Wake
	s.more = len(r.Serve) > 0
	s.d.cfg.Verifier.Update(s.core.turn.Trust.Known)
	s.answerQueries()
	if !r.Commit.Empty() || r.Looked {
		s.d.wakeWatchers()
	}
	if r.Rebuild {
		return errRebuild
	}
	s.saveIfDue(ctx)
	return nil
}

func (s *session) answerQueries() {
	for len(s.queries) > 0 {
		q := s.queries[0]
		q.do(s.core) // panics if the checkpoint is rotten; stop answers then
		s.queries = s.queries[1:]
		q.done <- nil
	}
}

func (s *session) send(e wire.Envelope) {
	if err := s.d.cfg.Transport.Send(e.To, wire.Encode(e.Message)); err != nil {
		s.d.cfg.Logger.Debug("message dropped", "to", e.To, "error", err)
	}
}

// stop cancels the running actions and waits for them. The next core checks what they may have
// made, since that is on disk.
func (s *session) stop() {
	for _, cancel := range s.cancels {
		cancel()
	}
	ended := make(chan struct{})
	go func() {
		s.actions.Wait()
		close(ended)
	}()
	for running := true; running || len(s.d.events) > 0; {
		select {
		case <-ended:
			running, ended = false, nil
		case e := <-s.d.events:
			s.d.keep(e, errStopping)
		}
	}
	for _, q := range s.queries {
		q.done <- errStopping
	}
}

// limit returns a context that ends with the cause [context.DeadlineExceeded] when the action times out.
func limit(ctx context.Context, a turn.Action) (context.Context, context.CancelFunc) {
	if !a.Step.UntilStalled {
		return context.WithTimeout(ctx, a.Timeout)
	}

	ctx, cancel := context.WithCancelCause(ctx)
	watchdog := time.AfterFunc(a.Timeout, func() { cancel(context.DeadlineExceeded) })
	ctx = lifecycle.OnProgress(ctx, func() { watchdog.Reset(a.Timeout) })

	return ctx, func() {
		watchdog.Stop()
		cancel(nil)
	}
}
