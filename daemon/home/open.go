package home

import (
	"context"
	"errors"
	"fmt"
	"hash/fnv"
	"math/rand/v2"
	"os"
	"sync/atomic"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/registry"
	"starling.dev/starling/peer/replica"
	"starling.dev/starling/peer/store"
	"starling.dev/starling/peer/turn"
)

// Opener rebuilds the core from disk, at the start and after a failed commit.
type Opener struct {
	Home      *Home
	Verifier  *peer.Verifier
	Scanned   *atomic.Bool // whether the startup scan has finished in this process
	Namespace string       // see daemon.Config
	LogBudget int64        // likewise
	// Unfreezing returns [peer.Recovery.Unfreezing]. Optional.
	Unfreezing func() []string

	opened bool
}

// Open implements peer.DriverConfig.Open.
func (o *Opener) Open(context.Context) (*peer.Core, peer.Disk, error) {
	if o.opened {
		if err := o.Home.reopen(); err != nil {
			return nil, nil, StoreError(o.Home.cfg, err)
		}
	}
	o.opened = true
	log, err := o.Home.readLog(o.Home.Log.Genesis())
	if err != nil {
		return nil, nil, err
	}
	o.Verifier.Update(log.Snapshot())
	kinds, err := registry.Kinds()
	if err != nil {
		return nil, nil, err
	}
	name, err := o.Home.Name()
	if err != nil {
		return nil, nil, err
	}
	disk := &disk{Store: o.Home.Store, witness: newWitness(witnessDir, o.Home.ID())}
	rec := peer.Recovery{
		AuthRecords: log.Len(), Unscanned: !o.Scanned.Load(),
		Recovery: replica.Recovery{Local: map[string][]byte{}, Witness: disk.witness.read()},
	}
	if o.Unfreezing != nil {
		rec.Unfreezing = o.Unfreezing()
	}
	if err := o.readLocal(&rec); err != nil {
		return nil, nil, err
	}
	var recovered store.Recovery
	rec.Batches = func(yield func(crdt.Batch) error) (crdt.HighWater, error) {
		recovered, err = o.Home.Store.Recover(yield)
		return recovered.Own, err
	}
	rec.Checkpoint = o.Home.Store.Checkpoint
	rec.Since = func(heads crdt.Heads, yield func(crdt.Batch) error) (crdt.HighWater, error) {
		recovered, err = o.Home.Store.RecoverSince(heads, yield)
		return recovered.Own, err
	}
	rec.Sound = func() bool { return recovered.Sound() }
	core, err := peer.New(peer.Config{
		Self: turn.Machine{ID: o.Home.ID(), Name: name}, Key: o.Home.Key, Trust: log, Kinds: kinds, Seed: rand.Uint64(),
		BootID: bootID(o.Namespace),
		Config: replica.Config{
			PublicKey: o.Home.Public(), Sign: crdt.Ed25519Signer(o.Home.Key), HashAt: disk.HashAt, Stored: disk.ReadRange,
			Retention: replica.Retention{Budget: o.LogBudget},
		},
	}, rec, time.Now())
	if err != nil {
		return nil, nil, err
	}
	core.Teach(o.Verifier)
	o.report(recovered)
	return core, disk, nil
}

// readLocal reads the store's private key space into rec.
func (o *Opener) readLocal(rec *peer.Recovery) error {
	writes, err := o.Home.Store.Local("")
	if err != nil {
		return err
	}
	for _, w := range writes {
		rec.Local[w.Key] = w.Value
	}
	return nil
}

// report logs what the disk lost. Entries that other machines hold are fetched from them.
func (o *Opener) report(r store.Recovery) {
	if r.Sound() {
		return
	}
	o.Home.cfg.Logger.Warn("the log on disk is incomplete; fetching the missing entries from other machines",
		"verdict", r.Verdict.String(), "damaged", len(r.Damaged), "gaps", len(r.Gaps))
}

// disk is the store, with a witness of its last commit.
type disk struct {
	*store.Store
	witness *witness
}

// Commit implements peer.Disk.
func (d *disk) Commit(c crdt.Commit) error {
	err := d.Store.Commit(c)
	switch {
	case err != nil:
		d.witness.forget()
	case !c.HighWater.Actor.IsZero():
		d.witness.keep(c.HighWater)
	}
	if errors.Is(err, store.ErrDiskFull) {
		return api.Errorf(api.DiskFull, "%w", err)
	}
	if errors.Is(err, store.ErrBroken) {
		return api.Errorf(api.DiskFailed, "%w", err)
	}
	return err
}

// bootID returns a number that stays the same while this peer's containers can keep running, and that differs between
// clones: it depends on the kernel's boot, and on the scope within it. It is 0 if the kernel doesn't name its boot.
func bootID(namespace string) uint64 {
	boot, err := os.ReadFile("/proc/sys/kernel/random/boot_id")
	if err != nil {
		return 0
	}

	sum := fnv.New64a()
	fmt.Fprintf(sum, "%s%s", boot, namespace)

	return sum.Sum64()
}
