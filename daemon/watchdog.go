package daemon

import (
	"context"
	"log/slog"
	"time"

	"starling.dev/starling/internal/base/wake"
)

// The peer proves each watchdogEvery that it works. After watchdogLimit without a proof, the service manager restarts it.
const watchdogEvery, watchdogLimit = 10 * time.Second, time.Minute

// watchdog is the task that feeds the watchdog of the service manager.
type watchdog struct {
	set   func(limit time.Duration) error // see [Config].Watchdog
	ready <-chan struct{}                 // closed once the peer has reported that it is ready
	// probe returns when the core has answered, or has a reason not to. A restart would not repair a disk.
	probe func(context.Context)
	log   *slog.Logger
}

// Run turns the watchdog off when the context ends: an upgrade keeps the process, and its next program may not feed it.
func (w watchdog) Run(ctx context.Context) error {
	if w.set == nil || !wake.On(ctx, w.ready) {
		return nil
	}
	defer w.tell(0)

	w.tell(watchdogLimit)
	for wake.Tick(ctx, watchdogEvery) {
		w.probe(ctx)
		if ctx.Err() == nil {
			w.tell(watchdogLimit)
		}
	}
	return nil
}

func (w watchdog) tell(limit time.Duration) {
	if err := w.set(limit); err != nil {
		w.log.Warn("can't reach the watchdog of the service manager", "error", err)
	}
}
