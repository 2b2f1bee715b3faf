package machine

import (
	"context"
	"iter"
	"log/slog"
	"maps"
	"time"

	"starling.dev/starling/feature/containers/oci"
	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/engine"
)

const (
	shutdownLook = 50 * time.Millisecond
	// shutdownPatience is how long a stage waits for other machines, or for a core that does not answer.
	shutdownPatience = 5 * time.Second
	// transitPatience bounds the wait for requests to pods elsewhere. It is short, since it delays the replacement of the pods here.
	transitPatience = 15 * time.Second
	// shutdownSkew is how long a voter stays at least, to hear of the shutdowns that began with its own.
	shutdownSkew = time.Second
)

// Shutdown takes the machine out of service before it goes down (docs/adr/0389).
type Shutdown struct {
	Core *peer.Driver
	// Report puts a stage into the machine's inventory.
	Report func(*host.Shutdown)
	// Retain keeps pods in their services until they stop, because they wait for others here.
	Retain   func(podIDs iter.Seq[string])
	StopPods func(context.Context, oci.ShutdownPlan) error
	// AwaitRequests waits for the requests that this machine's sites have open.
	AwaitRequests func(context.Context) error
	Log           *slog.Logger
}

// Run ends within a limit. The tasks that watch or start containers must have ended.
func (s Shutdown) Run(ctx context.Context, limit time.Duration) {
	began := time.Now()
	ctx, cancel := context.WithTimeout(ctx, limit-limit/30) // the peer has to close its files afterwards
	defer cancel()

	s.stop(ctx, oci.ShutdownPlan{After: s.order(ctx), SignalBy: began.Add(limit / 3), KillBy: began.Add(limit - limit/5)})
	for s.mustVote(ctx, began) && syncs.After(ctx, shutdownLook) {
	}

	transit, cancel := context.WithTimeout(ctx, transitPatience)
	defer cancel()
	if s.AwaitRequests(transit) != nil {
		s.Log.Warn("some requests to the pods of other machines are still open")
	}
}

// order returns, by ID, the pods of this machine that end before a pod.
func (s Shutdown) order(ctx context.Context) map[string][]string {
	ctx, cancel := context.WithTimeout(ctx, shutdownPatience)
	defer cancel()

	var after map[string][]string
	err := s.Core.Query(ctx, func(c *peer.Core) { after = engine.ShutdownOrder(c.Queries) })
	if err != nil {
		s.Log.Warn("the pods stop in no order", "error", err)
		return nil
	}
	return after
}

// mustVote reports whether the shutdown of another machine may need this one's vote for a lease.
func (s Shutdown) mustVote(ctx context.Context, began time.Time) bool {
	ctx, cancel := context.WithTimeout(ctx, shutdownPatience)
	defer cancel()

	var votes, needed bool
	err := s.Core.Query(ctx, func(c *peer.Core) {
		for _, m := range c.Members() {
			if m.ID == c.Self().ID {
				votes = m.Voter
			} else if m.Reached {
				needed = needed || time.Since(began) < shutdownSkew || c.ShutdownNeedsVoters(m.Name)
			}
		}
	})
	return err == nil && votes && needed
}

// stop tells the other machines, stops the pods, and sends the last copies of the volumes. After any failure, the volumes wait for
// this machine.
func (s Shutdown) stop(ctx context.Context, plan oci.ShutdownPlan) {
	s.Retain(maps.Keys(plan.After))
	stage := host.Shutdown{ID: time.Now().UnixMilli()}
	if !s.enter(ctx, stage) {
		s.Log.Warn("no other machine has confirmed that this one shuts down")
	}

	if err := s.StopPods(ctx, plan); err != nil {
		s.Log.Error("some pods may still run, so their volumes get no last copy", "error", err)
		return
	}

	stage.Stopped = true
	if !s.enter(ctx, stage) {
		s.Log.Warn("the last copies of the volumes are not confirmed")
	}
}

// enter begins a stage, and reports whether it was completed.
func (s Shutdown) enter(ctx context.Context, stage host.Shutdown) bool {
	s.Report(&stage)
	posted := false
	for busy := time.Now(); time.Since(busy) < shutdownPatience && syncs.After(ctx, shutdownLook); {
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
func (s Shutdown) look(ctx context.Context, stage host.Shutdown, posted bool) (engine.ShutdownState, bool) {
	ctx, cancel := context.WithTimeout(ctx, shutdownPatience)
	defer cancel()
	if !posted {
		s.Core.Post(ctx, engine.ShuttingDown{})
	}

	var state engine.ShutdownState
	var known bool
	if err := s.Core.Query(ctx, func(c *peer.Core) { state, known = c.Shutdown(stage), c.IsShuttingDown() }); err != nil {
		return engine.ShutdownWaiting, false
	}
	return state, known
}
