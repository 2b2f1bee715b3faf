package daemon

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"starling.dev/starling/internal/syncs"
)

// The peer proves each watchdogEvery that it works. After watchdogLimit without a proof, the service manager restarts it.
const watchdogEvery, watchdogLimit = 10 * time.Second, time.Minute

// starvedLimit replaces watchdogLimit while the peer waits for the processor or for memory. A restart would only need more of both.
const starvedLimit = 10 * time.Minute

// watchdog is the task that feeds the watchdog of the service manager.
type watchdog struct {
	Set   func(limit time.Duration) error // see daemon.Config.Watchdog
	Ready <-chan struct{}                 // closed once the peer has reported that it is ready
	// Probe returns when the core has answered, or has a reason not to. A restart would not repair a disk.
	Probe func(context.Context)
	// IsStarved reports whether the peer has recently had to wait for the processor or for memory.
	IsStarved func() bool
	Log       *slog.Logger
}

// Run turns the watchdog off when the context ends: an upgrade keeps the process, and its next program may not feed it.
func (w watchdog) Run(ctx context.Context) error {
	if w.Set == nil || !syncs.Await(ctx, w.Ready) {
		return nil
	}
	defer w.tell(0)

	w.tell(watchdogLimit)
	for syncs.Tick(ctx, watchdogEvery) {
		w.awaitProof(ctx)
		switch {
		case ctx.Err() != nil:
		case w.IsStarved():
			w.tell(starvedLimit)
		default:
			w.tell(watchdogLimit)
		}
	}
	return nil
}

// awaitProof returns when Probe does. If the peer starves meanwhile, it extends the limit once.
func (w watchdog) awaitProof(ctx context.Context) {
	var extending sync.WaitGroup
	defer extending.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	extending.Go(func() {
		for syncs.After(ctx, watchdogEvery) {
			if w.IsStarved() {
				w.tell(starvedLimit)
				return
			}
		}
	})
	w.Probe(ctx)
}

func (w watchdog) tell(limit time.Duration) {
	if err := w.Set(limit); err != nil {
		w.Log.Warn("can't reach the watchdog of the service manager", "error", err)
	}
}
