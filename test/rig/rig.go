package rig

import (
	"context"
	"crypto/ed25519"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"golang.org/x/sync/errgroup"

	"starling.dev/starling/crdt"
	"starling.dev/starling/daemon/server"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/identity"
	"starling.dev/starling/peer/registry"
	"starling.dev/starling/peer/replica"
	"starling.dev/starling/peer/store"
	"starling.dev/starling/peer/turn"
)

// Config configures a rig. All fields but Retention and Volumes are required.
type Config struct {
	Dir      string
	Machine  int // the first is 1
	Machines int // number of machines in the cluster
	Logger   *slog.Logger
	// Retention applies to the rig's own log. Optional.
	Retention replica.Retention
	// Volumes holds the data of volumes. Without it, no pod can use one.
	Volumes host.Volumes
}

func (c Config) validate() error {
	if c.Dir == "" || c.Machine < 1 || c.Machine > c.Machines || c.Logger == nil {
		return errors.New("configure a rig: every field is required, and Machine is one of Machines")
	}
	return nil
}

// Rig is one peer.
type Rig struct {
	cfg      Config
	name     string
	Store    *store.Store
	Driver   *peer.Driver
	verifier *peer.Verifier
	log      *identity.Log
	programs *server.Programs
	// send sends the loop's frames. If it is nil, they are dropped.
	send func(crdt.MachineID, []byte) error

	cancel context.CancelFunc
	tasks  errgroup.Group
	opened bool
	// Ready is closed when the core has been rebuilt from the disk.
	Ready chan struct{}
}

// Open opens the directory. It starts nothing; call Start next.
func Open(cfg Config) (*Rig, error) {
	if err := cfg.validate(); err != nil {
		return nil, err
	}
	log, err := newLog(cfg.Machines)
	if err != nil {
		return nil, err
	}
	s, err := store.Open(store.Config{Dir: cfg.Dir, Logger: cfg.Logger})
	if err != nil {
		return nil, err
	}
	r := &Rig{
		cfg: cfg, name: MachineName(cfg.Machine), Store: s, log: log, verifier: peer.NewVerifier(crdt.VerifyEd25519),
		programs: server.NewPrograms(), Ready: make(chan struct{}),
	}
	r.verifier.Update(log.Snapshot()) // connections may come before the core is open
	idle := newHost(fmt.Sprintf("192.0.2.%d", cfg.Machine))
	idle.volumes = cfg.Volumes
	idle.loops = r.programs
	r.Driver, err = peer.NewDriver(peer.DriverConfig{Open: r.open, Transport: r, Host: idle, Verifier: r.verifier, Logger: cfg.Logger})
	if err != nil {
		return nil, errors.Join(err, s.Close())
	}
	return r, nil
}

// Send implements peer.Transport.
func (r *Rig) Send(to crdt.MachineID, frame []byte) error {
	if r.send == nil {
		return nil
	}
	return r.send(to, frame)
}

// open implements peer.DriverConfig.Open in the same way as the daemon.
func (r *Rig) open(context.Context) (*peer.Core, peer.Disk, error) {
	if r.opened {
		return nil, nil, errors.New("the rig's disk failed; the measurement is over")
	}
	r.opened = true
	trust, err := identity.OpenLog(r.log.Genesis(), r.log.Since(0))
	if err != nil {
		return nil, nil, fmt.Errorf("open the authorisation log: %w", err)
	}
	r.verifier.Update(trust.Snapshot())
	kinds, err := registry.Kinds()
	if err != nil {
		return nil, nil, err
	}
	rec := peer.Recovery{AuthRecords: trust.Len(), Recovery: replica.Recovery{Local: map[string][]byte{}}}
	locals, err := r.Store.Local("")
	if err != nil {
		return nil, nil, err
	}
	for _, w := range locals {
		rec.Local[w.Key] = w.Value
	}
	rec.Batches = func(yield func(crdt.Batch) error) (crdt.HighWater, error) {
		found, err := r.Store.Recover(yield)
		return found.Own, err
	}
	rec.Checkpoint = r.Store.Checkpoint
	rec.Since = func(heads crdt.Heads, yield func(crdt.Batch) error) (crdt.HighWater, error) {
		found, err := r.Store.RecoverSince(heads, yield)
		return found.Own, err
	}
	key := KeyOf(r.name)
	core, err := peer.New(peer.Config{
		Self: turn.Machine{ID: MachineID(r.name), Name: r.name}, Trust: trust, Kinds: kinds, Seed: uint64(time.Now().UnixNano()),
		Config: replica.Config{
			PublicKey: key.Public().(ed25519.PublicKey), Sign: crdt.Ed25519Signer(key), HashAt: r.Store.HashAt, Stored: r.Store.ReadRange, Retention: r.cfg.Retention,
		},
	}, rec, time.Now())
	if err != nil {
		return nil, nil, err
	}
	core.Teach(r.verifier)
	close(r.Ready)
	return core, r.Store, nil
}

// Start runs the loop until Close.
func (r *Rig) Start() {
	ctx, cancel := context.WithCancel(context.Background())
	r.cancel = cancel
	r.tasks.Go(func() error { return r.Driver.Run(ctx) })
}

// Go runs another task until Close.
func (r *Rig) Go(run func(context.Context) error) {
	ctx, cancel := context.WithCancel(context.Background())
	stop := r.cancel
	r.cancel = func() { stop(); cancel() }
	r.tasks.Go(func() error { return run(ctx) })
}

// Close stops all tasks and closes the store.
func (r *Rig) Close() error {
	if r.cancel != nil {
		r.cancel()
	}
	return errors.Join(r.tasks.Wait(), r.Store.Close())
}

// Digest returns the hash of all heads that the peer has, and the hash of all objects.
func (r *Rig) Digest(ctx context.Context) (heads, state crdt.ID, err error) {
	err = r.Driver.Query(ctx, func(c *peer.Core) { heads, state = c.Digest().Heads, c.StateHash() })
	return heads, state, err
}
