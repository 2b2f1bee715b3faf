package serve

import (
	"context"
	"log/slog"
	"time"

	"starling.dev/starling/internal/base/wake"
)

// The peer proves each watchdogEvery that it works. After watchdogLimit without a proof, the service manager restarts it.
const watchdogEvery, watchdogLimit = 10 * time.Second, time.Minute

// Watchdog is the task that feeds the watchdog of the service manager.
type Watchdog struct {
	Set   func(limit time.Duration) error // see daemon.Config.Watchdog
	Ready <-chan struct{}                 // closed once the peer has reported that it is ready
	// Probe returns when the core has answered, or has a reason not to. A restart would not repair a disk.
	Probe func(context.Context)
	Log   *slog.Logger
}

// Run turns the watchdog off when the context ends: an upgrade keeps the process, and its next program may not feed it.
func (w Watchdog) Run(ctx context.Context) error {
	if w.Set == nil || !wake.On(ctx, w.Ready) {
		return nil
	}
	defer w.tell(0)

	w.tell(watchdogLimit)
	for wake.Tick(ctx, watchdogEvery) {
		w.Probe(ctx)
		if ctx.Err() == nil {
			w.tell(watchdogLimit)
		}
	}
	return nil
}

func (w Watchdog) tell(limit time.Duration) {
	if err := w.Set(limit); err != nil {
		w.Log.Warn("can't reach the watchdog of the service manager", "error", err)
	}
}
