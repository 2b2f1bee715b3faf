package peer

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/peer/replica"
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
	Host      host.Host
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
	replays stallWatch // notices a slow Open of a healthy disk; only Probe gives up then

	lastFailed uint64 // the last request that fail has answered; only Run's goroutine uses it

	mu         sync.Mutex // guards the fields below
	waiting    map[uint64]chan Answer
	lastID     uint64
	down       error         // why nothing can be written; nil if writes work
	unsaved    error         // error of the last commit; nil if it succeeded
	turned     chan struct{} // closed at the end of the next turn with changes
	turnedHere chan struct{} // likewise; see TurnedHere
	disk       Disk          // from which the current core was opened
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
	return &Driver{
		cfg: cfg, events: make(chan any, queueLimit), waiting: map[uint64]chan Answer{},
		turned: make(chan struct{}), turnedHere: make(chan struct{}), ended: make(chan struct{}),
	}, nil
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

// TurnedHere is like Turned, but skips the turns that concern only other machines' pods, and the parents of pods.
// In a large cluster, those are nearly all.
func (d *Driver) TurnedHere() <-chan struct{} {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.turnedHere
}

func (d *Driver) wakeWatchers(here bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	close(d.turned)
	d.turned = make(chan struct{})
	if here {
		close(d.turnedHere)
		d.turnedHere = make(chan struct{})
	}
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
