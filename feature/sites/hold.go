package sites

import (
	"cmp"
	"context"
	"errors"
	"net/netip"
	"time"

	"starling.dev/starling/feature/sites/forward"
	"starling.dev/starling/internal/retry"
	"starling.dev/starling/internal/syncs"
)

// A hold begins when a service loses its last pods to a failover or to a planned restart; see [index.next]. Until it ends, requests
// wait for a pod that accepts them. It outlasts the return of the pods, since one without a probe is ready before its port is open.
//
// The news of a restart's stop may come late, or only after it: members and earlier releases don't announce that of a move. So a request
// also waits if a pod refuses it that is about to restart.
//
// Pods that fail over soon get their hold as soon as their machine is in doubt. Each request still tries them first, since only the peer
// may be gone. The doubt takes a moment too, so a request keeps dialing the last of them if nothing answers there.
//
// A start begins no hold. But a client may learn of the first ready pod before this process does, so a request waits for that news.

const (
	// holdTime is the length of a hold. It covers the default grace and a slow start, and most clients wait longer.
	holdTime = 30 * time.Second
	// maxHeld limits the waiting requests of all sites, so that they leave places for those that pods can answer.
	maxHeld = maxRequests / 2
	// noticeTime is how much later than the kernel's routes this process may learn of a failover.
	noticeTime = time.Second
	// doubtTime is how long after the first failed dial a lost machine is in doubt at the latest. The peer's probes take 2.5 s.
	doubtTime = 3 * time.Second
	// readyLag is how much later than a client of the API this process may learn of a ready pod. The peer passes changes on
	// in steps that are 50 ms apart, and a busy machine takes longer.
	readyLag = 500 * time.Millisecond
	// hangUpPoll is how long a request with a body may keep its place after its client has left.
	hangUpPoll = time.Second
	// A held request pauses between two attempts, from firstRedial up to longestRedial.
	firstRedial, longestRedial = 25 * time.Millisecond, 400 * time.Millisecond
)

// search finds a pod for each attempt of one request, and waits for one during a hold.
type search struct {
	pods  *pods
	visit visit
	// left is the number of attempts that may still begin.
	left int
	// tried lists the pods of the attempts since the last wait.
	tried []netip.AddrPort
	// changed is closed if the pods have changed since the last choice.
	changed <-chan struct{}

	// noticeBy is until when the request waits for the hold of a failover to begin. It is zero until it has failed at a pod that may be lost.
	noticeBy time.Time
	// deadline ends all waits of the request. It is zero until the first failure or wait.
	deadline time.Time
	pauses   retry.Backoff
	excused  bool // the last attempt was
	held     bool // the request counts against maxHeld
}

// newSearch begins a search. The caller must end it.
func newSearch(p *pods, v visit) search {
	return search{pods: p, visit: v, left: v.route.Retries + 1, pauses: retry.Backoff{First: firstRedial, Max: longestRedial}}
}

func (s *search) end() {
	if s.held {
		s.pods.held.release(s.visit.site)
	}
}

// next returns the pod for another attempt, or else errNoPod or errRefused.
func (s *search) next(ctx context.Context) (choice, error) {
	for s.left > 0 {
		s.changed = s.pods.changes.next()
		if to, ok := s.pods.pick(s.visit, s.tried); ok {
			s.begin(to)
			return to, nil
		}

		if len(s.tried) == 0 && s.visit.caller != nil && s.pods.hasOther(s.visit.fromOutside(), nil) {
			return choice{}, errors.Join(errRefused, forward.ErrClient)
		}
		if !s.await(ctx) {
			break
		}

		// The new pod may have the address of one that was tried, and the caller's list of permitted pods has changed with it.
		s.tried, s.visit.caller = nil, s.pods.callers.Load().current(s.visit.caller)
	}
	return choice{}, errNoPod
}

// begin counts an attempt. An excused one and its repetitions are one request to the pod's load.
func (s *search) begin(to choice) {
	if !s.excused {
		s.pods.outcomes.countStart(targetOf(s.visit.site, *s.visit.route, to.pod))
	}
	s.left--
	s.tried, s.excused = append(s.tried, to.pod), false
}

// excuse takes the error of an attempt, and reports whether that only came too early for a new pod, or too late for an old one.
// Such an attempt says nothing about the pod, and uses up no retry.
func (s *search) excuse(to choice, err error) bool {
	now := time.Now()
	s.deadline = cmp.Or(s.deadline, now.Add(holdTime))
	mayBeLost := s.precedesDoubt(to, err, now)
	if to.traits.Doubted || mayBeLost {
		s.noticeBy = now.Add(noticeTime)
	}

	isBetweenPods := mayBeLost || to.traits.Restarting || now.Before(to.traits.heldUntil)
	s.excused = isBetweenPods && forward.Unsent(err) && now.Before(s.deadline)
	if s.excused {
		s.left++
	}
	return s.excused
}

// precedesDoubt reports whether an attempt may have failed for the loss of the last pod's machine, which would soon begin a hold.
func (s *search) precedesDoubt(to choice, err error, now time.Time) bool {
	if !to.traits.FailsOverSoon || to.traits.Doubted || causeOf(nil, err, false) != CauseUnreachable {
		return false
	}
	return now.Sub(s.firstWait()) < doubtTime && !s.pods.hasOther(s.visit, s.tried)
}

// firstWait returns the time of the request's first failure or wait.
func (s *search) firstWait() time.Time { return s.deadline.Add(-holdTime) }

// await waits during a hold, and reports whether there is a pod to try then.
func (s *search) await(ctx context.Context) bool {
	s.deadline = cmp.Or(s.deadline, time.Now().Add(holdTime))
	body := bodyOf(ctx)
	if s.patience() <= 0 || !s.takePlace(body) {
		return false
	}
	if len(s.tried) > 0 && !syncs.After(ctx, s.pauses.Next()) {
		return false
	}

	for {
		if body.cancelIfAbandoned() {
			return false
		}

		changed := s.pods.changes.next()
		if (failover{s.pods}).hasTrusted(s.visit.fromOutside(), nil) {
			return true
		}

		patience := s.patience()
		if patience <= 0 {
			return false
		}
		select {
		case <-changed:
		case <-time.After(min(patience, hangUpPoll)):
		case <-ctx.Done():
			return false
		}
	}
}

// patience returns how much longer the request may wait.
func (s *search) patience() time.Duration {
	longest := time.Until(s.noticeBy)
	for _, b := range s.visit.route.Backends {
		switch traits := s.pods.traits(serviceKey(s.visit.site, b), s.visit.route.Port); {
		case b.Weight == 0:
		case traits.Restarting && s.excused:
			longest = holdTime
		case traits.starting:
			longest = max(longest, time.Until(s.firstWait().Add(readyLag)))
		default:
			longest = max(longest, time.Until(traits.heldUntil))
		}
	}
	return min(longest, time.Until(s.deadline))
}

// takePlace reports whether the request is among those that may wait.
func (s *search) takePlace(b *body) bool {
	if !s.held {
		s.held = s.pods.held.take(s.visit.site)
	}
	return s.held && b.hold(s.pods.heldBacklogs, s.visit.site)
}
