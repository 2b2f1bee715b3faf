package network

import (
	"context"
	"iter"
	"net/netip"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/netstack/service"
)

const (
	// drainFor is how long a pod keeps serving after it has left its services on this machine. By then, all
	// reachable machines know and send it no new connections.
	drainFor = time.Second
	// keepOut bounds how much longer a draining pod is kept out of services if the state never shows why it was stopped.
	keepOut = 5 * time.Second
)

// KeepServing delays the [Follower.Drain] of a pod that still gets connections because no better pod exists. It returns when the pod
// has no long request open, when another pod has taken over, or when the context ends.
func (f *Follower) KeepServing(ctx context.Context, podID string) {
	if f.ended.Load() {
		return
	}

	isLast := func() bool { return f.isLast(ctx, podID) }
	awaitLull(isLast, func() { f.Requests.Await(ctx, podID) })
}

// awaitLull repeats a wait for the open requests until that is short, or the pod is no longer the last one. New requests arrive
// during each wait, and some of them may be long, too.
func awaitLull(isLast func() bool, awaitOpen func()) {
	for isLast() {
		began := time.Now()
		awaitOpen()
		if time.Since(began) < drainFor {
			return
		}
	}
}

// isLast reports whether a service sends connections to a pod although that is about to stop.
func (f *Follower) isLast(ctx context.Context, podID string) bool {
	f.mu.Lock()
	defer f.mu.Unlock()

	_, key, ok := f.byID(podID)
	if !ok || f.leftovers.found[podID] || !f.inService(key) {
		return false
	}

	err := f.stepLocked(ctx) // the stop may have overtaken the change that causes it
	p, _ := f.directory.Pod(key)
	return err == nil && !p.Serving && f.inService(key)
}

// Drain removes a pod from its services, if it has any, and waits until no new connections arrive. It is called
// before a container is asked to stop, and is idempotent. Connections that are still open use the pod's grace
// period, which comes afterwards. Drain does nothing if f is nil or has ended, as in a peer that only cleans up.
func (f *Follower) Drain(ctx context.Context, podID string) error {
	if f == nil || f.ended.Load() {
		return nil
	}
	if f.cfg.OnDrain != nil {
		f.cfg.OnDrain(ctx, podID)
	}

	until, err := f.startDrain(ctx, podID)
	if err != nil || until.IsZero() {
		return err
	}
	if !syncs.After(ctx, time.Until(until)) {
		return ctx.Err()
	}
	return nil
}

// Retain keeps pods that serve now in the services of this machine, behind all ready ones, until [Follower.Drain].
func (f *Follower) Retain(podIDs iter.Seq[string]) {
	f.mu.Lock()
	defer f.mu.Unlock()

	f.retained = map[string]bool{}
	for id := range podIDs {
		_, key, _ := f.byID(id)
		p, _ := f.directory.Pod(key)
		f.retained[id] = p.Serving || p.Outdated
	}
}

// startDrain returns when the drain ends, or the zero time for a pod without services.
func (f *Follower) startDrain(ctx context.Context, podID string) (time.Time, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	delete(f.retained, podID)
	address, key, ok := f.byID(podID)
	if !ok {
		return time.Time{}, nil
	}
	if f.inService(key) && !f.leftovers.found[podID] { // a replacement takes over at the same address
		f.draining[podID] = time.Now().Add(drainFor + keepOut)
		f.pods.version = 0
		f.Nudge() // so that Run waits for the end
		if err := f.stepLocked(ctx); err != nil {
			return time.Time{}, err
		}
	}
	if left, ok := f.left[address]; ok {
		return left.Add(drainFor), nil
	}
	return time.Time{}, nil
}

// endDrains lets pods back into their services when their time is over, if their state allows it.
func (f *Follower) endDrains() {
	for id, until := range f.draining {
		if time.Now().After(until) {
			delete(f.draining, id)
			f.pods.version = 0
		}
	}
}

func (f *Follower) byID(podID string) (netip.Addr, api.Key, bool) {
	if found := f.directory.PodsIf(func(p service.Pod) bool { return p.ID == podID }); len(found) > 0 {
		return found[0].Address, found[0].Key, found[0].Address.IsValid()
	}
	return netip.Addr{}, api.Key{}, false
}

// inService reports whether a service sends connections to the pod.
func (f *Follower) inService(k api.Key) bool {
	for _, s := range f.directory.ServicesOf(k) {
		for _, e := range s.Endpoints {
			if e.Pod == k.Name {
				return true
			}
		}
	}
	return false
}

// noteLeft records when pods left their services, and drops records older than drainFor.
func (f *Follower) noteLeft(e service.Effect) {
	now := time.Now()
	for _, d := range e.Services {
		for _, a := range leavers(d) {
			f.left[a] = now
		}
	}
	for a, at := range f.left {
		if now.Sub(at) > drainFor {
			delete(f.left, a)
		}
	}
}
