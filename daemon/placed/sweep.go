package placed

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"starling.dev/starling/feature/containers/datadir"
	"starling.dev/starling/feature/containers/oci"
	"starling.dev/starling/feature/volumes"
	"starling.dev/starling/feature/volumes/shares"
	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/netstack/linux"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/engine"
)

// sweepAgain is the pause before a failed startup scan is repeated. Until one succeeds, the machine takes no new pod.
const sweepAgain = 5 * time.Second

// Sweeper is the task of the startup scan.
type Sweeper struct {
	Core    *peer.Driver
	Runtime *oci.Runtime
	Data    datadir.Dir
	Volumes *volumes.Store
	Shares  *shares.Mounter
	Network *linux.Network
	Scanned *atomic.Bool // set once the scan has finished
	Log     *slog.Logger
}

// Run runs the startup scan. The scan removes an earlier run's leftovers of pods that are no longer here,
// or that a restored data directory doesn't know. The core starts nothing new before the scan has finished.
func (s *Sweeper) Run(ctx context.Context) error {
	for {
		runs, err := s.sweepOnce(ctx)
		if err == nil {
			s.Scanned.Store(true)
			s.Core.Post(ctx, engine.HostScanned{Runs: runs})
			return nil
		}
		s.Log.Warn("can't remove the remains of an earlier run; no new pod starts until that succeeds", "error", err, "again", sweepAgain)
		if !syncs.After(ctx, sweepAgain) {
			return nil
		}
	}
}

// sweepOnce removes containers, then networks, and returns the reservations of the pods that stay.
func (s *Sweeper) sweepOnce(ctx context.Context) (map[string]lifecycle.Reservation, error) {
	var asked error
	holds := func(steps ...string) func(string) bool {
		return func(id string) (kept bool) {
			kept = true // unless the core says otherwise
			asked = errors.Join(asked, s.Core.Query(ctx, func(c *peer.Core) { kept = c.Holds(id, steps...) }))
			return kept
		}
	}
	defer s.Shares.UnblockAll(holds("container"))()
	pods := errors.Join(s.Runtime.Sweep(ctx, holds("container")), s.Data.Sweep(holds("data")))
	if err := errors.Join(pods, s.Shares.Sweep(holds(pod.StepShares))); err != nil {
		return nil, err
	}
	hasImageVolumes := holds("container", pod.StepImageVolumes) // the first of these steps makes the directories
	if err := errors.Join(s.Volumes.Sweep(holds("container")), s.Runtime.SweepImageVolumes(hasImageVolumes)); err != nil {
		return nil, err
	}
	gone, err := s.Network.Sweep(ctx, holds("network"))
	if err != nil {
		return nil, err
	}
	if len(gone) > 0 {
		s.Log.Info("removed the remains of an earlier run", "pods", gone)
	}
	runs, err := s.Runtime.Reservations(ctx)
	if err != nil {
		return nil, fmt.Errorf("list the running pods: %w", err)
	}
	return runs, asked
}
