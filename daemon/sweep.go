package daemon

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"starling.dev/starling/internal/base/wake"
	"starling.dev/starling/internal/data/shares"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/netstack/linux"
	"starling.dev/starling/oci"
	"starling.dev/starling/oci/datadir"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/engine"
	"starling.dev/starling/volumes"
)

// sweepAgain is the pause before a failed startup scan is repeated. Until one succeeds, the machine takes no new pod.
const sweepAgain = 5 * time.Second

// sweeper is the task of the startup scan.
type sweeper struct {
	core    *peer.Driver
	runtime *oci.Runtime
	data    datadir.Dir
	volumes *volumes.Store
	shares  *shares.Mounter
	network *linux.Network
	scanned *atomic.Bool // set once the scan has finished
	log     *slog.Logger
}

// Run runs the startup scan. The scan removes an earlier run's leftovers of pods that are no longer here,
// or that a restored data directory doesn't know. The core starts nothing new before the scan has finished.
func (s *sweeper) Run(ctx context.Context) error {
	for {
		runs, err := s.sweepOnce(ctx)
		if err == nil {
			s.scanned.Store(true)
			s.core.Post(ctx, engine.HostScanned{Runs: runs})
			return nil
		}
		s.log.Warn("can't remove the remains of an earlier run; no new pod starts until that succeeds", "error", err, "again", sweepAgain)
		if !wake.After(ctx, sweepAgain) {
			return nil
		}
	}
}

// sweepOnce removes containers, then networks, and returns the reservations of the pods that stay.
func (s *sweeper) sweepOnce(ctx context.Context) (map[string]lifecycle.Reservation, error) {
	var asked error
	holds := func(step string) func(string) bool {
		return func(id string) (kept bool) {
			kept = true // unless the core says otherwise
			asked = errors.Join(asked, s.core.Query(ctx, func(c *peer.Core) { kept = c.Holds(id, step) }))
			return kept
		}
	}
	defer s.shares.UnblockAll(holds("container"))()
	pods := errors.Join(s.runtime.Sweep(ctx, holds("container")), s.data.Sweep(holds("data")))
	if err := errors.Join(pods, s.shares.Sweep(holds(pod.StepShares))); err != nil {
		return nil, err
	}
	if err := errors.Join(s.volumes.Sweep(holds("container")), s.runtime.SweepImageVolumes(holds(pod.StepImageVolumes))); err != nil {
		return nil, err
	}
	gone, err := s.network.Sweep(ctx, holds("network"))
	if err != nil {
		return nil, err
	}
	if len(gone) > 0 {
		s.log.Info("removed the remains of an earlier run", "pods", gone)
	}
	runs, err := s.runtime.Reservations(ctx)
	if err != nil {
		return nil, fmt.Errorf("list the running pods: %w", err)
	}
	return runs, asked
}
