package sleep

import (
	"context"
	"fmt"
	"time"

	"starling.dev/starling/internal/syncs"
)

// A pod's traffic is looked at ten times in its idle time, within these bounds. It falls asleep at most two looks late.
const shortestLook, longestLook = 100 * time.Millisecond, 30 * time.Second

// traffic is the result of one look at a pod.
type traffic struct {
	// attempts counts its connections and commands so far.
	attempts uint64
	// ports are those on which it listens.
	ports []uint16
	// keptBy says what keeps the pod awake apart from new connections, or is "".
	keptBy string
}

// look looks at the pod. It skips the sockets, which take longer, if there were attempts since the last look.
func (s *session) look(last traffic) (now traffic, err error) {
	attempts, err := s.gate.Attempts()
	inUse, uses := s.tracker.usage()
	now.attempts = attempts + uses
	if err != nil || now.attempts != last.attempts {
		return now, err
	}

	if now.ports, err = s.gate.Listening(); err != nil {
		return now, err
	}
	clients, err := s.gate.Clients(now.ports)
	switch {
	case inUse:
		now.keptBy = "a command such as `peer exec` or `peer forward` is using it"
	case len(clients) > 0:
		now.keptBy = fmt.Sprintf("%s has a connection to it open", clients[0])
	case len(now.ports) == 0:
		now.keptBy = "it listens on no TCP port, so nothing could wake it"
	}
	return now, err
}

// sleepWhenIdle waits until the pod has had no traffic for its time, and then stops its containers.
func (s *session) sleepWhenIdle(ctx context.Context) error {
	var last traffic
	lastAttempt, lastBusy := time.Now(), time.Now()
	for syncs.After(ctx, min(max(s.after/10, shortestLook), longestLook)) {
		now, err := s.look(last)
		if err != nil {
			return err
		}

		if now.attempts != last.attempts || !s.tracker.currentPlan().serving {
			lastAttempt, lastBusy = time.Now(), time.Now()
		}
		if now.keptBy != "" || last.keptBy != "" { // a connection may have been open until just now
			lastBusy = time.Now()
		}
		last = now
		s.tracker.update(func(r *report) {
			r.keptBy, r.failure = "", ""
			if time.Since(lastAttempt) >= s.after {
				r.keptBy = now.keptBy
			}
		})

		if time.Since(lastBusy) < s.after {
			continue
		}
		if asleep, err := s.sleep(ctx, now); asleep || err != nil {
			return err
		}
	}
	return ctx.Err()
}

// sleep holds the pod's ports and stops its containers, unless a connection has come since the look that found it idle. Each
// connection is either counted here, and keeps the pod awake, or is held, and wakes it.
func (s *session) sleep(ctx context.Context, idle traffic) (asleep bool, err error) {
	if err := s.gate.Hold(idle.ports); err != nil {
		return false, err
	}

	now, err := s.look(idle)
	if err != nil {
		return false, err
	}
	if now.attempts != idle.attempts || now.keptBy != "" || !s.tracker.fallAsleep(time.Now()) {
		return false, s.gate.Release(idle.ports)
	}

	s.cfg.Log.Info("a pod falls asleep", "object", s.tracker.currentPlan().object.Key)
	namespace, _ := s.cfg.Network(s.id)
	if err := s.cfg.Containers.Suspend(ctx, s.id, namespace); err != nil {
		return true, err
	}
	return true, s.gate.Restore() // a program may flush the pod's rules as it stops
}
