package sleep

import (
	"context"
	"errors"
	"io/fs"
	"time"

	"golang.org/x/sync/errgroup"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/retry"
	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/peer/engine"
)

// The pause after a failed session doubles from firstRetry to lastRetry.
const firstRetry, lastRetry = 250 * time.Millisecond, 10 * time.Second

// runCycles runs one session after the other for a pod, until the context ends.
func runCycles(ctx context.Context, cfg Config, t *tracker, wakeDependencies func(context.Context, api.Key)) {
	defer syncs.Signal(t.findings)
	backoff := retry.Backoff{First: firstRetry, Max: lastRetry}
	for ctx.Err() == nil {
		current, cancel, setting := t.beginSession()
		began := time.Now()
		s := &session{cfg: cfg, tracker: t, id: t.currentPlan().object.ID, after: setting.after, wakeDependencies: wakeDependencies}
		err := s.run(current)
		if time.Since(began) > lastRetry {
			backoff.Reset()
		}

		switch {
		case current.Err() != nil:
		case err == nil:
			t.retire(current)
			<-current.Done()
		default:
			s.fail(err)
			syncs.After(current, backoff.Next())
		}
		cancel()
	}
}

// session runs the cycle of one pod for as long as its setting stays the same.
type session struct {
	cfg     Config
	tracker *tracker
	id      string
	after   time.Duration
	gate    *Gate

	wakeDependencies func(context.Context, api.Key)
}

// run returns nil if the pod is awake and needs no gate any more.
func (s *session) run(ctx context.Context) (err error) {
	namespace, link := s.cfg.Network(s.id)
	if s.after == 0 {
		exists, err := GateExists(namespace)
		state := s.tracker.current()
		untouched := state.Phase == Awake && state.Wakes == 0
		if errors.Is(err, fs.ErrNotExist) || (err == nil && !exists && untouched) {
			s.tracker.update(func(r *report) { r.enter(Awake) })
			return nil
		}
	}

	if s.gate, err = OpenGate(namespace, link); err != nil {
		return err
	}
	defer s.gate.Close()

	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	group, ctx := errgroup.WithContext(ctx)
	group.Go(func() error { return s.gate.Run(ctx) })
	group.Go(func() error {
		defer cancel()
		return s.cycle(ctx)
	})
	return group.Wait()
}

// cycle lets the pod sleep and wake in turn. It begins in the state in which it finds the pod.
func (s *session) cycle(ctx context.Context) error {
	asleep, err := s.foundAsleep(ctx)
	for err == nil {
		if asleep {
			select {
			case <-s.gate.Knocked():
			case <-s.tracker.demand:
			case <-ctx.Done():
				return ctx.Err()
			}
		}

		if err := s.wake(ctx); err != nil {
			return err
		}
		if s.after == 0 {
			return s.removeGate(ctx)
		}

		asleep, err = true, s.sleepWhenIdle(ctx)
	}
	return err
}

// removeGate leaves the pod as if it had never slept. Its status gets the current PIDs, which the previous release would report too.
func (s *session) removeGate(ctx context.Context) error {
	changed, err := s.cfg.Containers.Forget(ctx, s.id)
	if changed {
		s.checkContainers()
	}
	if err != nil {
		return err
	}
	return s.gate.Remove()
}

// checkContainers runs the pod's step container again.
func (s *session) checkContainers() {
	s.cfg.Core.Post(s.tracker.lifetime, engine.Again{Key: s.tracker.currentPlan().object.Key, ID: s.id, Step: "container"})
}

// foundAsleep reports whether the pod sleeps, and may go on. One that has failed to wake tries again at once.
func (s *session) foundAsleep(ctx context.Context) (bool, error) {
	some, all, err := s.cfg.Containers.Suspended(ctx, s.id)
	if err != nil {
		return false, err
	}

	maySleep := all && s.after != 0 && len(s.gate.Held()) > 0 && s.tracker.current().failure == ""
	if maySleep && s.tracker.fallAsleep(time.Time{}) {
		return true, nil
	}

	s.tracker.update(func(r *report) {
		r.Found = true
		if some && r.Phase < Sidecars {
			r.Phase = Asleep
		}
	})
	return false, nil
}

// fail records the error of a session. A pod that is not ready has a cause of its own, such as a network that is still missing.
func (s *session) fail(err error) {
	s.tracker.update(func(r *report) { r.Found = true }) // a pod without a gate needs its probes too

	p := s.tracker.currentPlan()
	if isAwake := s.tracker.current().Phase == Awake; isAwake && (!p.serving || errors.Is(err, fs.ErrNotExist)) {
		return
	}

	if s.tracker.current().failure != err.Error() {
		s.cfg.Log.Warn("can't let a pod sleep or wake", "object", p.object.Key, "error", err)
	}
	s.tracker.update(func(r *report) { r.failure = err.Error() })
}
