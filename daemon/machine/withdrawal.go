package machine

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"sync"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/containers/pressure"
	"starling.dev/starling/feature/volumes"
	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/gossip"
	"starling.dev/starling/peer/store"
)

const (
	// diskLook is how often this machine checks whether it can write. That causes no I/O.
	diskLook = time.Second
	// diskPatience is how long a disk may be full or stalled before the machine withdraws.
	diskPatience = 5 * time.Second
	// stallPatience replaces it for a stalled disk of a machine without leases. Its pods still serve, and a busy disk recovers.
	stallPatience = 2 * time.Minute
	// ReturnRoom is the free space, in bytes, at which a machine returns although its disk still counts as full.
	ReturnRoom = 128 << 20
)

// leased describes what runs on this machine under a lease.
type leased struct {
	pods    bool
	volumes []api.Key
	// turned is closed once the core's state may differ; nil if the core has never answered.
	turned <-chan struct{}
}

func (l leased) outdated() bool {
	select {
	case <-l.turned:
		return true
	default:
		return l.turned == nil
	}
}

// Withdrawer is the task that withdraws this machine from the cluster while its disk fails.
type Withdrawer struct {
	Data, Store string // the data directory, and that of the log
	Core        *peer.Driver
	Transport   *gossip.Transport
	Volumes     *volumes.Store
	Faults      func() pressure.Faults
	Log         *slog.Logger
	// WhileUnsaved is started when the core can't write, and again after it has returned.
	WhileUnsaved func(context.Context)
}

// Run makes this machine silent while it can't write. It renews no leases then, but the others would
// wait for it as long as they can reach it (docs/adr/0222).
func (w *Withdrawer) Run(ctx context.Context) error {
	var here leased
	var watch diskWatch
	var fault error
	var busy sync.Mutex // held while WhileUnsaved runs
	var started sync.WaitGroup
	defer started.Wait()

	for syncs.Tick(ctx, diskLook) {
		if w.Core.Unsaved() != nil && busy.TryLock() {
			started.Go(func() {
				defer busy.Unlock()
				w.WhileUnsaved(ctx)
			})
		}

		if fault != nil || here.outdated() { // a core that has failed reports no turns
			here = w.leasedHere(ctx, here)
		}
		fault = w.diskFault(here.volumes)

		reason := watch.look(fault, here.pods || len(here.volumes) > 0, w.lacksRoom)
		switch {
		case reason != "" && w.Transport.Present():
			w.Log.Error("this machine can't write; it gives up its leases and withdraws from the cluster", "error", fault)
		case reason == "" && !w.Transport.Present():
			w.Log.Info("this machine returns to the cluster")
		}
		w.Transport.Withdraw(reason)
	}
	return nil
}

// diskWatch follows the faults of a disk from one look to the next.
type diskWatch struct {
	lasted time.Duration // how long there has been a fault
	// full is the fault for which the machine has withdrawn, if that is a full disk.
	full error
}

// look returns the reason to be withdrawn, or "". A withdrawn machine writes little, so its writes may succeed on a full disk.
// It still stays away until there is room. Otherwise it would leave and return in turns, and no failover would begin.
func (w *diskWatch) look(fault error, hasLeases bool, lacksRoom func() bool) string {
	if fault == nil && w.full != nil && lacksRoom() {
		fault = w.full
	}
	if fault == nil {
		*w = diskWatch{}
		return ""
	}

	w.lasted += diskLook
	reason := withdrawal(fault, w.lasted, hasLeases)
	if reason != "" && api.CodeOf(fault) == api.DiskFull {
		w.full = fault
	}
	return reason
}

// lacksRoom reports whether the disk of the log is too full to return to the cluster.
func (w *Withdrawer) lacksRoom() bool {
	r, err := pressure.RoomIn(w.Data)
	return err == nil && r.Lacks(false) != "" && (r.Free < ReturnRoom || (r.Inodes > 0 && r.FreeInodes == 0))
}

// withdrawal returns the reason to withdraw, or "". A machine with a full disk still serves, so it withdraws only for the
// sake of a failover.
func withdrawal(fault error, lasted time.Duration, hasLeases bool) string {
	full := api.CodeOf(fault) == api.DiskFull
	mayPass := full || errors.Is(fault, peer.ErrStalled)
	patience := stallPatience
	if hasLeases {
		patience = diskPatience
	}

	if fault == nil || (mayPass && lasted < patience) || (full && !hasLeases) {
		return ""
	}
	return fault.Error()
}

// diskFault returns why the log or one of the given volumes can't be written, or nil.
func (w *Withdrawer) diskFault(volumes []api.Key) error {
	fault := store.Probe(w.Store)
	for _, key := range volumes {
		fault = cmp.Or(fault, w.Volumes.Probe(key))
	}
	fault = cmp.Or(fault, w.Core.Down())

	// On a full disk, the core starts again and again while the smallest commit would fit, although its next one doesn't.
	if w.Faults().Disk != "" {
		fault = cmp.Or(fault, w.Core.Unsaved())
	}
	return fault
}

// leasedHere returns what runs here under a lease, or the last answer if the core gives none.
func (w *Withdrawer) leasedHere(ctx context.Context, last leased) leased {
	ctx, cancel := context.WithTimeout(ctx, diskLook/10)
	defer cancel()

	here := leased{turned: w.Core.TurnedHere()}
	err := w.Core.Query(ctx, func(c *peer.Core) {
		pods := c.Here()
		if w.Core.Unsaved() != nil { // a core that could not run yet has not noted where the pods are
			pods = c.Objects(pod.Kind().Table.Name)
		}

		for _, o := range pods {
			if o.Deleted || o.Status().String("status.machine") != c.Self().Name {
				continue
			}
			here.pods = here.pods || o.Fields.String("spec.onLoss") == pod.LossFailover
			for id := range pod.Leases(o.Status()) { // the order has no effect
				if v, ok := c.ByID(id); ok {
					here.volumes = append(here.volumes, v.Key)
				}
			}
		}
	})
	if err != nil {
		return last
	}
	return here
}
