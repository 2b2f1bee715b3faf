package daemon

import (
	"context"
	"errors"
	"fmt"
	"time"

	"starling.dev/starling/internal/wake"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/oci/datadir"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/engine"
)

// sweepAgain is the pause before a failed startup scan is repeated. Until one succeeds, the machine takes no new pod.
const sweepAgain = 5 * time.Second

// sweep runs the startup scan. The scan removes what an earlier run left behind for pods that are no longer here,
// or that a restored data directory doesn't know. The core starts nothing new before the scan has finished.
func (d *Daemon) sweep(ctx context.Context) error {
	for {
		runs, err := d.sweepOnce(ctx)
		if err == nil {
			d.scanned.Store(true)
			d.core.Post(ctx, engine.HostScanned{Runs: runs})
			return nil
		}
		d.cfg.Logger.Warn("can't remove the remains of an earlier run; no new pod starts until that succeeds", "error", err, "again", sweepAgain)
		if !wake.After(ctx, sweepAgain) {
			return nil
		}
	}
}

// sweepOnce removes containers, then networks, and returns the reservations of the pods that stay.
func (d *Daemon) sweepOnce(ctx context.Context) (map[string]lifecycle.Reservation, error) {
	var asked error
	holds := func(step string) func(string) bool {
		return func(id string) (kept bool) {
			kept = true // unless the core says otherwise
			asked = errors.Join(asked, d.core.Query(ctx, func(c *peer.Core) { kept = c.Holds(id, step) }))
			return kept
		}
	}
	if err := errors.Join(d.runtime.Sweep(ctx, holds("container")), datadir.Of(d.cfg.Namespace).Sweep(holds("data"))); err != nil {
		return nil, err
	}
	if err := errors.Join(d.volumes.Sweep(holds("container")), d.runtime.SweepImageVolumes(holds(pod.StepImageVolumes))); err != nil {
		return nil, err
	}
	gone, err := d.network.Sweep(ctx, holds("network"))
	if err != nil {
		return nil, err
	}
	if len(gone) > 0 {
		d.cfg.Logger.Info("removed the remains of an earlier run", "pods", gone)
	}
	runs, err := d.runtime.Reservations(ctx)
	if err != nil {
		return nil, fmt.Errorf("list the running pods: %w", err)
	}
	return runs, asked
}
