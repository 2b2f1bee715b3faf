package network

import (
	"cmp"
	"context"
	"iter"
	"net/netip"
	"slices"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/netstack/service"
)

const (
	// drainFor is how long a pod keeps running after it has left its services, if clients may still be using it.
	drainFor = time.Second
	// drainLook is the pause between two looks at its connections.
	drainLook = 10 * time.Millisecond
	// prompt is how much later than this machine another may take a pod out of its services, without lengthening the drain.
	prompt = 100 * time.Millisecond
	// patience is how long a pod that others have replaced waits for a machine that is late. Its service has no gap meanwhile.
	patience = 3 * time.Second
	// keepOut bounds how much longer a draining pod is kept out of services if the state never shows why it was stopped.
	keepOut = 5 * time.Second
)

// exclusion keeps a draining pod out of the services of this machine, although its state does not.
type exclusion struct {
	until time.Time
	// run is the attempt of the pod's step container. A quick restart records only its end, so the state never shows the stop.
	run uint64
}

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
// before a container is asked to stop, and is idempotent. Connections that are still open get [drainFor], and then the pod's grace
// period. Drain does nothing if f is nil or has ended, as in a peer that only cleans up.
func (f *Follower) Drain(ctx context.Context, podID string) error {
	if f == nil || f.ended.Load() {
		return nil
	}

	// A machine that has not heard of the successors yet must keep this pod, so nothing announces the stop before all have.
	began, use := time.Now(), f.useOf(podID)
	isConfirmed := use.isSelected && !use.inService && f.confirmEverywhere(ctx, podID, patience)
	wasLate := time.Since(began) > prompt
	if f.cfg.OnDrain != nil {
		f.cfg.OnDrain(ctx, podID)
	}

	left, err := f.leave(ctx, podID)
	if err != nil || !use.isSelected {
		return err
	}
	if wasLate {
		left = time.Now()
	}

	draining, cancel := context.WithDeadline(ctx, left.Add(drainFor))
	defer cancel()
	if isConfirmed || f.confirmEverywhere(draining, podID, drainFor) {
		f.awaitClients(draining, podID, use.byName)
	} else {
		<-draining.Done()
	}
	return ctx.Err()
}

// podUse says how the services of this machine use a pod.
type podUse struct {
	// isSelected is true if a service selects it, and inService if one sends connections to it.
	isSelected, inService bool
	// byName is true if the name of such a service leads to the pod's own address.
	byName bool
}

func (f *Follower) useOf(podID string) podUse {
	f.mu.Lock()
	defer f.mu.Unlock()

	_, key, ok := f.byID(podID)
	if !ok || f.leftovers.found[podID] { // a replacement has taken over at the same address
		return podUse{}
	}

	services := f.directory.ServicesOf(key)
	lacksAddress := func(s service.Service) bool { return !s.Address.IsValid() }
	return podUse{isSelected: len(services) > 0, inService: f.inService(key), byName: slices.ContainsFunc(services, lacksAddress)}
}

// awaitClients waits until no client uses a pod, or the context ends.
func (f *Follower) awaitClients(ctx context.Context, podID string, byName bool) {
	f.Requests.Await(ctx, podID) // the sites then close their idle connections
	for ctx.Err() == nil && f.cfg.InUse(podID, byName) && syncs.After(ctx, drainLook) {
	}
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

// leave takes a pod out of the services of this machine, and returns when it left them. That is the zero time if it is long ago.
func (f *Follower) leave(ctx context.Context, podID string) (time.Time, error) {
	f.mu.Lock()
	defer f.mu.Unlock()

	delete(f.retained, podID)
	address, key, ok := f.byID(podID)
	if !ok {
		return time.Time{}, nil
	}

	if f.inService(key) && !f.leftovers.found[podID] { // a replacement takes over at the same address
		f.draining[podID] = &exclusion{until: time.Now().Add(drainFor + keepOut)}
		f.pods.version = 0
		f.Nudge() // so that Run waits for the end
		if err := f.stepLocked(ctx); err != nil {
			return time.Time{}, err
		}
	}
	return f.left[address], nil
}

// exclude keeps a draining pod out of services, until its state does that, or it has been restarted.
func (f *Follower) exclude(o *lifecycle.Object, p *service.Pod) {
	e, isDraining := f.draining[o.ID]
	if !isDraining {
		return
	}

	run := o.Results["container"].Attempt
	e.run = cmp.Or(e.run, run)
	if run != e.run || (!p.Serving && !p.Outdated) {
		delete(f.draining, o.ID)
		return
	}
	p.Serving, p.Outdated, p.Running = false, false, false
}

// endDrains lets pods back into their services when their time is over, if their state allows it.
func (f *Follower) endDrains() {
	for id, e := range f.draining {
		if time.Now().After(e.until) {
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
