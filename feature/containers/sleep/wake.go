package sleep

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer/engine"
)

const (
	// holdLimit is how long a pod may take to wake before its connections are let in anyway. Clients on Linux give up by then.
	holdLimit = 2 * time.Minute
	// slowWake is how long it may take before that is a finding.
	slowWake = 10 * time.Second
	// lingerLimit is how long a port at which nothing waits stays held after another one has opened. A program may choose other
	// ports at each start.
	lingerLimit = 10 * time.Second
)

// wake starts the pod's suspended containers, and releases each held port as soon as it can serve. For a pod that is awake, it
// changes nothing.
func (s *session) wake(ctx context.Context) error {
	began, held := time.Now(), s.gate.Held()
	if len(held) == 0 && s.tracker.current().Phase == Awake {
		return nil
	}

	if o := s.tracker.currentPlan().object; len(pod.Required(o.Fields)) > 0 {
		s.wakeDependencies(ctx, o.Key)
	}

	hasSidecars := pod.HasSidecars(s.tracker.currentPlan().object.Fields)
	if hasSidecars {
		if err := s.wakeSidecars(ctx, began); err != nil {
			return err
		}
	}
	if err := s.resume(ctx, false); err != nil {
		return err
	}
	s.tracker.update(func(r *report) { r.enter(Starting) })
	if hasSidecars {
		s.checkContainers() // an edited container may have waited for them too
	}

	// Probes cost more than a look at the ports, and can't pass much earlier.
	err := s.await(ctx, began, func() error { return s.anyListens(held) })
	if err == nil {
		err = s.await(ctx, began, func() error { return s.cfg.Probe(ctx, s.tracker.currentPlan().object, false) })
	}
	if err != nil {
		return err
	}
	return s.releasePorts(ctx, began)
}

// wakeSidecars starts the sidecars, and waits for their probes if other containers are suspended. It fails if that takes longer than
// holdLimit, so that the others never start too early, and the next session waits on.
func (s *session) wakeSidecars(ctx context.Context, began time.Time) error {
	if err := s.resume(ctx, true); err != nil {
		return err
	}

	// An edit may have replaced the others while the pod slept. Their successors wait for the probes too.
	phase := s.tracker.current().Phase
	others, _, err := s.cfg.Containers.Suspended(ctx, s.id)
	if err != nil || (!others && phase != Asleep && phase != Sidecars) {
		return err
	}
	s.tracker.update(func(r *report) {
		if r.Phase == Asleep {
			r.enter(Sidecars)
		}
	})

	var failing error
	err = s.await(ctx, began, func() error {
		failing = s.cfg.Probe(ctx, s.tracker.currentPlan().object, true)
		return failing
	})
	return cmp.Or(err, failing)
}

// resume starts the suspended sidecars, or the other containers. If one can't start, the pod's step fails: that takes the pod out of
// its services, and replaces the container.
func (s *session) resume(ctx context.Context, sidecars bool) error {
	err := s.cfg.Containers.Resume(ctx, s.id, sidecars)
	if err == nil {
		return nil
	}

	key := s.tracker.currentPlan().object.Key
	lost := engine.Lost{Key: key, ID: s.id, Step: "container", At: time.Now(), Code: api.StepFailed, Message: err.Error()}
	known, isKnown := errors.AsType[*lifecycle.Error](err)
	if isKnown {
		lost.Code, lost.Message = known.Code, known.Message
	}
	if isKnown || ctx.Err() == nil {
		s.cfg.Core.Post(s.tracker.lifetime, lost)
	}
	s.checkContainers() // a step that is running ignores the loss, and may have looked already
	return err
}

// anyListens returns an error if ports are held and none is open. Any port will do, since an edit may have changed them.
func (s *session) anyListens(held []uint16) error {
	open, err := s.gate.Listening()
	if err != nil || len(held) == 0 || len(open) > 0 {
		return err
	}
	return notListening(append(s.gate.Awaited(), held...)[0])
}

func notListening(port uint16) error { return fmt.Errorf("nothing listens on port %d yet", port) }

// releasePorts releases the held ports as they open, and the others when there is no reason to wait for them.
func (s *session) releasePorts(ctx context.Context, began time.Time) error {
	first := time.Now()
	err := s.await(ctx, began, func() error {
		open, err := s.gate.Listening()
		if err != nil {
			return err
		}

		awaited, lingers := s.gate.Awaited(), time.Since(first) < lingerLimit
		err = s.gate.Release(slices.DeleteFunc(s.gate.Held(), func(port uint16) bool {
			return !slices.Contains(open, port) && (lingers || slices.Contains(awaited, port))
		}))
		s.tracker.update(func(r *report) { r.Phase = Awake })

		if rest := append(s.gate.Awaited(), s.gate.Held()...); err == nil && len(rest) > 0 {
			return notListening(rest[0])
		}
		return err
	})
	if err != nil {
		return err
	}

	s.tracker.update(func(r *report) { r.Phase, r.awaits = Awake, "" })
	s.cfg.Log.Info("a pod has woken", "object", s.tracker.currentPlan().object.Key, "after", first.Sub(began).Round(time.Millisecond))
	return s.gate.Release(s.gate.Held())
}

// await repeats a check until it returns nil, or holdLimit has passed since the wake began. The pause between two checks grows
// with that time. await fails only if the context ends.
func (s *session) await(ctx context.Context, began time.Time, check func() error) error {
	for {
		missing, waited := check(), time.Since(began)
		if missing == nil || waited > holdLimit {
			return ctx.Err()
		}

		if waited > slowWake && len(s.gate.Awaited()) > 0 {
			s.tracker.update(func(r *report) { r.awaits = missing.Error() })
		}
		if !syncs.After(ctx, min(5*time.Millisecond+waited/50, 100*time.Millisecond)) {
			return ctx.Err()
		}
	}
}
