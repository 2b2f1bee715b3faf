package sleep

import (
	"context"
	"fmt"
	"sync"
	"time"

	"starling.dev/starling/internal/syncs"
)

// Phase says how far a pod is from serving. A greater one is further.
type Phase int

// The phases.
const (
	Awake    Phase = iota
	Starting       // its containers run again, and its connections still wait
	Sidecars       // only its sidecars run again, and the other containers wait for their probes
	Asleep         // its containers are stopped, or are about to be
)

// State is the state of one pod.
type State struct {
	// Found is false until this peer has looked whether the pod sleeps. Phase is Awake until then.
	Found bool
	Phase Phase
	// Wakes counts how often this peer has started the pod's containers again.
	Wakes int
}

// Runs reports whether the pod's sidecars, or its other containers, have been started again.
func (s State) Runs(sidecars bool) bool { return s.Phase <= runningFrom(sidecars) }

// runningFrom returns the first phase of a wake in which the sidecars run, or the other containers.
func runningFrom(sidecars bool) Phase {
	if sidecars {
		return Sidecars
	}
	return Starting
}

// report is a pod's state with the facts for its findings.
type report struct {
	State
	// since is when the pod fell asleep, or zero if an earlier peer saw that.
	since time.Time
	// keptBy says why a pod without new connections stays awake, and awaits what delays one that wakes. Each may be "".
	keptBy, awaits string
	// failure is the error that ended the last session, or "" once the next one works.
	failure string
}

// enter begins a phase of a wake, and drops the facts about the one before.
func (r *report) enter(phase Phase) {
	if r.Phase == Asleep {
		r.Wakes++
	}
	*r = report{State: State{Found: true, Phase: phase, Wakes: r.Wakes}}
}

// tracker holds the data that a pod's goroutine shares with others.
type tracker struct {
	lifetime context.Context
	end      context.CancelFunc
	// demand has capacity 1. A token means that keep, or the pod's readiness, waits for it.
	demand chan struct{}
	// findings is [Sleeper.changed].
	findings chan<- struct{}

	mu         sync.Mutex // guards the fields below
	plan       plan
	endSession context.CancelFunc
	// retired is true while the pod has no gate, and needs none.
	retired bool
	report  report
	// reported is closed and replaced when report changes.
	reported chan struct{}
	// users counts the calls of keep whose contexts last, and uses all of them.
	users int
	uses  uint64
}

func newTracker(p plan, lifetime context.Context, end context.CancelFunc, findings chan<- struct{}) *tracker {
	return &tracker{
		lifetime: lifetime, end: end, demand: make(chan struct{}, 1), findings: findings,
		plan: p, endSession: func() {}, reported: make(chan struct{}),
	}
}

// beginSession returns the current setting, and a context that ends when that changes.
func (t *tracker) beginSession() (context.Context, context.CancelFunc, setting) {
	t.mu.Lock()
	defer t.mu.Unlock()
	ctx, cancel := context.WithCancel(t.lifetime)
	t.endSession, t.retired = cancel, false
	return ctx, cancel, t.plan.setting
}

func (t *tracker) setPlan(p plan) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if p.setting != t.plan.setting {
		t.retired = false
		t.endSession()
	}
	if p.unproven {
		syncs.Signal(t.demand)
	}
	t.plan = p
}

func (t *tracker) currentPlan() plan {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.plan
}

// retire records that the pod has no gate, unless the session has ended meanwhile.
func (t *tracker) retire(session context.Context) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.retired = session.Err() == nil
}

func (t *tracker) isRetired() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.retired
}

func (t *tracker) current() report {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.report
}

// update changes the report. change runs with the tracker's lock.
func (t *tracker) update(change func(*report)) {
	t.mu.Lock()
	defer t.mu.Unlock()
	old := t.report
	change(&t.report)
	if t.report == old {
		return
	}

	close(t.reported)
	t.reported = make(chan struct{})
	syncs.Signal(t.findings)
}

// usage returns whether keep holds the pod awake, and how often it has been called.
func (t *tracker) usage() (inUse bool, uses uint64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.users > 0, t.uses
}

// fallAsleep enters the phase Asleep, unless something here needs the pod awake.
func (t *tracker) fallAsleep(since time.Time) (asleep bool) {
	t.update(func(r *report) {
		asleep = t.users == 0 && !t.plan.unproven
		if !asleep {
			return
		}

		select {
		case <-t.demand:
		default:
		}
		if r.Phase != Asleep {
			r.Phase, r.since = Asleep, since
		}
		r.Found, r.keptBy, r.awaits, r.failure = true, "", "", ""
	})
	return asleep
}

// keep implements [Sleeper.Keep].
func (t *tracker) keep(ctx context.Context, phase Phase) error {
	t.mu.Lock()
	t.users++
	t.uses++
	t.mu.Unlock()
	context.AfterFunc(ctx, func() {
		t.mu.Lock()
		defer t.mu.Unlock()
		t.users--
	})

	syncs.Signal(t.demand)
	for {
		t.mu.Lock()
		r, reported := t.report, t.reported
		t.mu.Unlock()
		if r.Phase <= phase {
			return nil
		}
		if r.failure != "" {
			return fmt.Errorf("the pod can't wake: %s", r.failure)
		}

		select {
		case <-reported:
		case <-t.lifetime.Done():
			return nil // the caller will find that the containers are gone
		case <-ctx.Done():
			return fmt.Errorf("wake the pod: %w", context.Cause(ctx))
		}
	}
}
