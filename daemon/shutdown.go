package daemon

import (
	"context"
	"log/slog"
	"time"

	"starling.dev/starling/host"
	"starling.dev/starling/internal/wake"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/engine"
)

const (
	shutdownLook = 50 * time.Millisecond
	// shutdownPatience is how long a stage waits for other machines, or for a core that does not answer.
	shutdownPatience = 5 * time.Second
)

// shutdown takes the machine out of service before it goes down (docs/adr/0389).
type shutdown struct {
	core     *peer.Driver
	facts    *facts
	stopPods func(context.Context) error
	log      *slog.Logger
}

// run tells the other machines, stops the pods, and sends the last copies of the volumes. The tasks that watch or start containers
// must have ended. After any failure, the volumes wait for this machine.
func (s shutdown) run(ctx context.Context) {
	stage := host.Shutdown{ID: time.Now().UnixMilli()}
	if !s.enter(ctx, stage) {
		s.log.Warn("no other machine has confirmed that this one shuts down")
	}

	if err := s.stopPods(ctx); err != nil {
		s.log.Error("some pods may still run, so their volumes get no last copy", "error", err)
		return
	}

	stage.Stopped = true
	if !s.enter(ctx, stage) {
		s.log.Warn("the last copies of the volumes are not confirmed")
	}
}

// enter begins a stage, and reports whether it was completed.
func (s shutdown) enter(ctx context.Context, stage host.Shutdown) bool {
	s.facts.shutdown.Store(&stage)
	posted := false
	for busy := time.Now(); time.Since(busy) < shutdownPatience && wake.After(ctx, shutdownLook); {
		var state engine.ShutdownState
		state, posted = s.look(ctx, stage, posted)
		switch state {
		case engine.ShutdownDone:
			return true
		case engine.ShutdownBusy:
			busy = time.Now()
		}
	}
	return false
}

// look returns the state of a stage, and whether the core knows of the shutdown. A core that was being replaced has missed the event.
func (s shutdown) look(ctx context.Context, stage host.Shutdown, posted bool) (engine.ShutdownState, bool) {
	ctx, cancel := context.WithTimeout(ctx, shutdownPatience)
	defer cancel()
	if !posted {
		s.core.Post(ctx, engine.ShuttingDown{})
	}

	var state engine.ShutdownState
	var known bool
	if err := s.core.Query(ctx, func(c *peer.Core) { state, known = c.Shutdown(stage), c.IsShuttingDown() }); err != nil {
		return engine.ShutdownWaiting, false
	}
	return state, known
}
