package sleep

import (
	"context"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"starling.dev/starling/crdt"
	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer"
)

// Containers stops and starts the containers of a pod; see oci.Suspender.
type Containers interface {
	Suspend(ctx context.Context, podID, netns string) error
	Resume(ctx context.Context, podID string, sidecars bool) error
	Suspended(ctx context.Context, podID string) (some, all bool, err error)
	Forget(ctx context.Context, podID string) (changed bool, err error)
}

// Config configures a [Sleeper]. All fields are required.
type Config struct {
	Core       *peer.Driver
	Containers Containers
	// Network returns the path of a pod's network namespace, and the name of the machine's end of its link.
	Network func(podID string) (namespace, link string)
	// Probe runs the startup and readiness probes of a pod's sidecars, or of its other containers, and returns the first failure.
	Probe func(ctx context.Context, o *lifecycle.Object, sidecars bool) error
	// Self is this machine, and WakeAt calls [Sleeper.Wake] on another.
	Self   crdt.MachineID
	WakeAt func(ctx context.Context, machine crdt.MachineID, podID string, onlyStart bool) error
	Log    *slog.Logger
}

// Sleeper puts the pods of this machine to sleep, and wakes them. Its methods may be called concurrently.
type Sleeper struct {
	cfg Config
	// changed has capacity 1. A token means that the findings have changed.
	changed chan struct{}

	mu   sync.Mutex // guards pods; taken before the lock of a tracker
	pods map[string]*tracker
}

// New returns a sleeper. It starts nothing.
func New(cfg Config) *Sleeper {
	return &Sleeper{cfg: cfg, changed: make(chan struct{}, 1), pods: map[string]*tracker{}}
}

func (s *Sleeper) String() string { return "sleep" }

// requery is how often Run looks at the core if it reports no turn, as a rebuilt one doesn't.
const requery = 10 * time.Second

// Run follows the pods of this machine until the context ends. Those that sleep then go on sleeping.
func (s *Sleeper) Run(ctx context.Context) error {
	var cycles sync.WaitGroup
	defer cycles.Wait()

	// At first it looks at all pods, since one may have lost spec.sleep while it slept and no peer ran.
	all := true
	for ctx.Err() == nil {
		turned := s.cfg.Core.TurnedHere()
		if plans, err := s.plans(ctx, all); err == nil {
			s.follow(ctx, plans, &cycles)
			all = false
		}

		waiting, cancel := context.WithTimeout(ctx, requery)
		syncs.Await(waiting, turned)
		cancel()
	}
	return nil
}

// plan is the replicated state of one pod.
type plan struct {
	object *lifecycle.Object
	// serving is true if the pod is ready with its current spec.
	serving bool
	// unproven is true while its readiness waits for probes, or they have failed. A sleeping pod can't answer them.
	unproven bool
	setting
}

// setting holds the parts of a plan whose change begins a new session.
type setting struct {
	// after is the time without traffic after which the pod sleeps, or 0 if it must not.
	after time.Duration
	// generations changes whenever the pod's step replaces a container.
	generations string
}

// plans returns the plans of the pods here that may sleep or still have a tracker, or of all, by ID.
func (s *Sleeper) plans(ctx context.Context, all bool) (map[string]plan, error) {
	plans := map[string]plan{}
	err := s.cfg.Core.Query(ctx, func(c *peer.Core) {
		for _, o := range c.Here() {
			t := s.tracker(o.ID)
			matters := all || t != nil || pod.SleepsAfter(o) > 0
			if !matters || o.Deleted || !o.Results["network"].Outputs.Has("status.network.namespace") {
				continue
			}

			if t != nil && t.currentPlan().object == o && t.currentPlan().serving { // a doubt may end without a write
				plans[o.ID] = t.currentPlan()
			} else if seen, ok := c.See(o.Key); ok { // it has the derived fields too
				plans[o.ID] = planOf(o, pod.Serving(seen.Object, seen.Kind.Graph))
			}
		}
	})
	return plans, err
}

func planOf(o *lifecycle.Object, serving bool) plan {
	p := plan{object: o, serving: serving, setting: setting{after: pod.SleepsAfter(o)}}
	ready := o.Results["ready"].Phase
	p.unproven = ready == lifecycle.PhaseStarted || ready == lifecycle.PhaseFailed || !pod.PassedProbes(o)

	status := o.Results["container"].Outputs
	for _, name := range status.Keys("status.containers") {
		p.generations += fmt.Sprintln(pod.Generation(status, name))
	}
	return p
}

// follow gives each plan to the tracker of its pod, and ends the cycles of all other pods.
func (s *Sleeper) follow(ctx context.Context, plans map[string]plan, cycles *sync.WaitGroup) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for id, t := range s.pods {
		if p, ok := plans[id]; !ok || (p.after == 0 && t.isRetired()) {
			t.end()
			delete(s.pods, id)
			delete(plans, id)
		}
	}

	for id, p := range plans {
		if t := s.pods[id]; t != nil {
			t.setPlan(p)
			continue
		}

		lifetime, end := context.WithCancel(ctx)
		t := newTracker(p, lifetime, end, s.changed)
		s.pods[id] = t
		cycles.Go(func() { runCycles(lifetime, s.cfg, t, s.WakeDependencies) })
	}
}

func (s *Sleeper) tracker(podID string) *tracker {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.pods[podID]
}

// State returns the state of a pod. It is zero for one that has never slept.
func (s *Sleeper) State(podID string) State {
	if t := s.tracker(podID); t != nil {
		return t.current().State
	}
	return State{}
}

// Keep wakes a pod, and keeps it awake until the context ends. It returns once the pod has reached the phase, or a lesser one.
// For a pod that never sleeps, it does nothing.
func (s *Sleeper) Keep(ctx context.Context, podID string, phase Phase) error {
	if t := s.tracker(podID); t != nil {
		return t.keep(ctx, phase)
	}
	return nil
}

// KeepRunning is like [Sleeper.Keep], and returns once a container of the pod has been started again.
func (s *Sleeper) KeepRunning(ctx context.Context, podID, container string) error {
	if t := s.tracker(podID); t != nil {
		return t.keep(ctx, runningFrom(pod.IsSidecar(t.currentPlan().object.Fields, container)))
	}
	return nil
}
