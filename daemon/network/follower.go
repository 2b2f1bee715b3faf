package network

import (
	"context"
	"errors"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/feature/sites"
	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/kinds/selector"
	"starling.dev/starling/kinds/site/routing"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/netstack/policy"
	"starling.dev/starling/netstack/service"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/engine"
	"starling.dev/starling/peer/registry"
)

// Follower applies the core's state to this machine. It keeps the directory of names, the sites, and the
// kernel's tables of services, policies and host ports up to date.
type Follower struct {
	// Requests waits for the open requests of a pod that is about to stop.
	Requests *Requests

	cfg       Config
	graph     *lifecycle.Graph // of kind Pod
	directory *service.Directory
	tables
	sites  *sites.Process
	meter  *meter
	nudged chan struct{} // capacity 1: something changed outside of the core
	loaded chan struct{} // closed when the directory has its first state

	// mu is held while the state is read and applied. It guards the fields below.
	mu            sync.Mutex
	subscriptions []*subscription
	pods          *subscription  // one of them
	change        service.Change // of the directory, as the subscriptions find it
	synced        bool           // the state is complete
	members       map[string]crdt.MachineID
	machines      map[api.Key]*lifecycle.Object // includes removed machines
	pools         map[api.Key]api.Fields
	allows        map[api.Key]policy.Allow
	fences        fences
	borders       borders
	secrets       map[api.Key]map[string]string // references, by the names of the values
	served        map[api.Key]sites.Site
	errorPages    errorPages
	healthCheck   healthCheck
	failovers     quickFailovers
	passingLogins map[api.Key]bool                 // see [passingLogins]
	closed        map[api.Key]*routing.Maintenance // see [closedByProjects]
	siteFilter    namespaceFilter                  // keeps the sites out of served whose certificates this machine may not have
	inStep        bool                             // the kernel's table is known to match the directory
	left          map[netip.Addr]time.Time
	// leaving and departed list the pods that have left a service, and those that are gone, until their flows are forgotten.
	leaving, departed []netip.Addr
	draining          map[string]*exclusion // by pod ID
	retained          map[string]bool       // by pod ID; see Retain
	stopping          waitingStops
	// isBoundDown reports whether a pod stops with an object that it is bound to. It is valid only during the query of a step.
	isBoundDown func(pod api.Key) bool
	enforced    bool // the policies in force match the state
	host        hostPorts
	balancer    balancer
	begun       beginning
	aliases     aliases
	roster      roster
	leftovers   *leftovers
	lost        []lostPods // since follow last took them

	ended atomic.Bool // Run has returned
}

// New opens the kernel's tables. It changes nothing before [Follower.Run].
func New(cfg Config) (*Follower, error) {
	kinds, err := registry.Kinds()
	if err != nil {
		return nil, err
	}
	sites, err := newSites(cfg)
	if err != nil {
		return nil, err
	}
	leftovers, err := newLeftovers(cfg)
	if err != nil {
		return nil, err
	}
	directory := service.NewDirectory()
	tables, err := openTables(cfg, directory)
	if err != nil {
		return nil, err
	}
	fenced, err := tables.policies.FencedLinks()
	if err != nil {
		return nil, errors.Join(err, tables.close())
	}
	cfg.Log = cfg.Log.With("part", "services")
	f := &Follower{
		cfg: cfg, graph: kinds["Pod"].Graph, directory: directory, tables: tables, sites: sites,
		nudged: make(chan struct{}, 1), loaded: make(chan struct{}), begun: newBeginning(), leftovers: leftovers,
		left: map[netip.Addr]time.Time{}, draining: map[string]*exclusion{},
		host: hostPorts{pods: map[api.Key]*lifecycle.Object{}}, fences: fences{links: fenced},
	}
	f.balancer.holder, f.balancer.watch = cfg.Holder, newWatcher(cfg.Probe, cfg.Heard, f.Nudge)
	f.balancer.watch.onLost = cfg.OnLost
	f.meter = newMeter(sites, f.directory)
	f.Requests = &Requests{self: cfg.Self, directory: f.directory, sites: sites, lost: f.balancer.watch.Lost, ask: cfg.AwaitAt}
	f.subscribe()
	return f, nil
}

const (
	// pauseAfter is the pause after each step. A burst of turns leads to one step.
	pauseAfter = 50 * time.Millisecond
	// again is the pause before a failed or incomplete step is repeated.
	again = time.Second
)

// Run applies the state until the context ends.
func (f *Follower) Run(ctx context.Context) error {
	group, ctx := errgroup.WithContext(ctx)
	for _, run := range []func(context.Context) error{f.follow, f.balancer.holder.Run, f.balancer.watch.Run, f.sites.Run, f.meter.Run} {
		group.Go(func() error { return run(ctx) })
	}
	return group.Wait()
}

// follow takes a step after each turn of the core, and whenever something else changes.
func (f *Follower) follow(ctx context.Context) error {
	defer f.ended.Store(true)
	var group errgroup.Group
	defer group.Wait()
	for {
		turned := f.cfg.Turned()
		var retry <-chan time.Time
		if err := f.step(ctx); err != nil && ctx.Err() == nil {
			f.cfg.Log.Warn("services on this machine are not up to date", "error", err, "again", again)
			retry = time.After(again)
		} else if due := f.due(); due > 0 {
			retry = time.After(due)
		}
		for _, l := range f.takeLost() {
			group.Go(func() error { return f.giveUp(ctx, l) })
		}
		select {
		case <-ctx.Done():
			return nil
		case <-turned:
		case <-f.nudged:
		case <-retry:
		}
		if !syncs.After(ctx, pauseAfter) {
			return nil
		}
	}
}

// due returns when to take the next step if nothing changes. 0 means never.
func (f *Follower) due() (in time.Duration) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if !f.synced || f.begun.waits || len(f.leftovers.found) > 0 || f.stopping.keepsAny() || len(f.balancer.handovers) > 0 {
		in = again
	}
	if len(f.host.wanted) > 0 && (in == 0 || lookAgain < in) {
		in = lookAgain
	}
	for _, e := range f.draining {
		if left := max(time.Until(e.until), pauseAfter); in == 0 || left < in {
			in = left
		}
	}
	return in
}

// Close closes the kernel's tables. Their content stays in force.
func (f *Follower) Close() error { return f.tables.close() }

// Directory returns the names of the cluster's services, pods and machines.
func (f *Follower) Directory() *service.Directory { return f.directory }

// Loaded returns a channel that is closed when the directory has its first state.
func (f *Follower) Loaded() <-chan struct{} { return f.loaded }

// String returns the task's name.
func (f *Follower) String() string { return "services" }

// Nudge makes Run take a step although no turn wrote anything.
func (f *Follower) Nudge() {
	syncs.Signal(f.nudged)
}

// step applies what has changed since the last step.
func (f *Follower) step(ctx context.Context) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.stepLocked(ctx)
}

func (f *Follower) stepLocked(ctx context.Context) error {
	f.enforced = false
	f.endDrains()
	if f.leftovers.sweep() {
		f.pods.version = 0
	}
	var members []peer.MemberInfo
	err := f.cfg.Query(ctx, func(c *peer.Core) {
		f.siteFilter.set(selector.Withheld(c.Cluster(nil), f.cfg.Self))
		f.stopping.waits = engine.StopWaits(c.Queries)
		f.isBoundDown = func(pod api.Key) bool {
			other, _ := c.BoundDown(pod)
			return other != ""
		}
		if f.borders.begin(c.Cluster(nil)) {
			f.pods.version = 0
		}
		for _, s := range f.subscriptions {
			s.read(c.Changes)
		}
		f.passingLogins = passingLogins(c.Cluster(nil), f.served)
		f.closed = closedByProjects(c.Cluster(nil), f.served)
		unneeded := f.stopping.review(f.updatePod)
		f.readKeptPorts(c.Cluster(nil))
		f.change.GoneServices = append(f.change.GoneServices, unneeded...)
		f.synced, members = c.Synced(), c.Members()
	})
	if err != nil {
		return err
	}
	f.updateMachines(members)
	f.departed = append(f.departed, addressesOf(f.directory, f.change.GonePods)...)
	f.aliases.note(f.change)
	f.borders.note(f.directory, f.change)
	changed := hasObjects(f.change) || f.change.Synced != f.directory.Synced()
	effect := f.directory.Update(f.change)
	if changed && f.cfg.OnDirectory != nil {
		f.cfg.OnDirectory()
	}
	f.change = service.Change{}
	select {
	case <-f.loaded:
	default:
		close(f.loaded)
	}

	// The directory reports each effect once, so the step goes on after a failure.
	for _, d := range effect.Services {
		f.leaving = append(f.leaving, leavers(d)...)
	}
	f.settleBorders()
	failed := errors.Join(f.translate(), f.serveSites())
	f.noteLeft(effect)
	f.settleHostPorts()
	f.tellRelays()
	failed = errors.Join(failed, f.look(ctx))
	if err := f.apply(ctx, effect); err != nil {
		f.inStep = false
		return errors.Join(failed, err)
	}
	return errors.Join(failed, f.forget())
}

// apply updates the kernel's tables.
func (f *Follower) apply(ctx context.Context, e service.Effect) error {
	all, mine := f.weigh()
	f.findEntrances()
	if err := f.enforce(ctx); err != nil {
		return err
	}
	if err := f.lead(); err != nil {
		return err
	}
	local := f.directory.PodsOn(f.cfg.Self)
	if !f.inStep {
		var forwards []service.Forward
		for _, s := range f.directory.Services() {
			forwards = append(forwards, s.Forwards()...)
		}
		if err := f.table.Sync(ctx, forwards, local); err != nil {
			return err
		}
		f.inStep = true
		return f.balance(ctx, all, mine)
	}
	var set []service.Forward
	var gone []service.Where
	for _, d := range e.Services {
		s, g := d.Changes()
		set, gone = append(set, s...), append(gone, g...)
	}
	if err := f.table.Update(set, gone); err != nil {
		return err
	}
	if err := f.table.SetLocal(local); err != nil {
		return err
	}
	return f.balance(ctx, all, mine)
}

// Repair restores the kernel's tables from the known state.
func (f *Follower) Repair(ctx context.Context) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if !f.inStep {
		return nil // the next step restores them
	}
	f.inStep = false
	return f.apply(ctx, service.Effect{})
}

// forget removes the kernel's connection state for pods that have left: UDP flows at once, because they have no
// end of their own, and all connections when the pod or its machine is gone.
func (f *Follower) forget() error {
	f.noteLost(f.leaving)
	if _, err := f.table.Forget(f.leaving, true); err != nil {
		return err
	}
	f.leaving = nil

	if _, err := f.table.Forget(f.departed, false); err != nil {
		return err
	}
	f.departed = nil
	return nil
}

// addressesOf returns the pods' addresses in the directory.
func addressesOf(directory *service.Directory, pods []api.Key) (list []netip.Addr) {
	for _, k := range pods {
		if p, ok := directory.Pod(k); ok && p.Address.IsValid() {
			list = append(list, p.Address, directory.Second(p))
		}
	}
	return slices.DeleteFunc(list, func(a netip.Addr) bool { return !a.IsValid() })
}

// leavers returns the endpoints that a service has lost.
func leavers(d service.Difference) (gone []netip.Addr) {
	now := map[netip.Addr]bool{}
	for _, e := range d.After.Endpoints {
		now[e.Address], now[e.Second] = true, true
	}
	for _, e := range d.Before.Endpoints {
		for _, a := range []netip.Addr{e.Address, e.Second} {
			if a.IsValid() && !now[a] {
				gone = append(gone, a)
			}
		}
	}
	return gone
}
