package engine

import (
	"slices"
	"strings"
	"time"

	"starling.dev/starling/crdt"
	"starling.dev/starling/kinds/custom"
	podkind "starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer/turn"
)

// reconciler evaluates one object at a time, acts on the outcome, and arranges its next evaluation.
type reconciler struct {
	turn       *turn.Turn
	agenda     *agenda
	catalog    *catalog
	table      *table
	membership *membership
	router     *router
	propagator *propagator
	loader     *loader
	evaluator  *evaluator
	recorder   *recorder
	supervisor *supervisor
	runner     *runner
	effects    *effects

	// eval is the current evaluation. Its memory is reused.
	eval lifecycle.Evaluation
}

// evaluate evaluates one object, and starts, stops or decides the steps that are this peer's task.
func (e *reconciler) evaluate(t *tracked) {
	e.loader.seen(t)
	t.left = false
	e.runner.undoOtherIncarnations(t)
	releaseOtherIncarnations(e.runner, t)
	e.supervisor.reap(t)
	e.supervisor.settleDeclarations(t)
	if t.life == 0 {
		e.agenda.setTopics(t, nil)
		e.agenda.setAsked(t, nil)
		e.forget(t)
		return
	}
	if !e.evaluator.concerns(t) {
		e.leave(t)
		return
	}
	e.supervisor.settleTicket(t)
	if e.runner.keepsPlace(t) {
		return
	}

	v, eval := &view{e: e.evaluator}, &e.eval
	snap := e.evaluator.derive(t, v)
	e.router.follow(t, v)
	t.kind.Graph.Reevaluate(eval, &t.cached().memo, snap, e.table.goal(t), e.evaluator.env(t, snap))
	e.evaluator.evaluations++
	e.evaluator.childrenRead += int64(v.children)
	t.debounce(v.children, e.turn.Now)
	wasVerdict, wasGone := t.verdict, t.gone
	e.evaluator.stays(t, eval)
	e.evaluator.awaitDependants(t, eval, v).note(t)
	t.verdict, t.gone = eval.Verdict, eval.Gone
	e.noteQueued(t)
	if t.gone != wasGone {
		e.setGone(t, t.gone)
	} else if t.verdict != wasVerdict {
		e.agenda.wakeTopic(objectTopic(t.ref)) // objects evaluated earlier in this turn saw the old verdict
	}
	for _, step := range eval.Cancel {
		e.runner.cancel(t, step)
	}
	e.recorder.waits = e.recorder.waits[:0]
	for _, run := range eval.Run {
		e.runner.run(t, snap, e.router.withRoutes(t, run, v), v)
	}
	e.supervisor.writeImplied(t, snap, v)
	e.runner.release(t)
	e.runner.tighten(t)
	e.agenda.setTopics(t, e.topicsOf(t, v))
	e.agenda.setAsked(t, append(v.asked, e.silentHolders(t)...))
	e.agenda.wakes.add(turn.Earliest(eval.Wake, v.wake, e.runner.startReport(t), e.nextTry(t)), t)
}

// topicsOf returns the topics that must wake an object, after its evaluation with a view.
func (e *reconciler) topicsOf(t *tracked, v *view) []string {
	if t.gone && t.kind.Table.HasContainers { // no other object brings a pod back
		return nil
	}
	topics := append(v.topics, e.catalog.objectTopics(podkind.Bound(t.snap().Fields))...)
	return append(topics, e.consults(t)...)
}

// leave drops the local state of an object that other peers work on. Its verdict is computed on
// demand.
func (e *reconciler) leave(t *tracked) {
	e.agenda.setTopics(t, nil)
	e.agenda.setAsked(t, nil)
	t.verdict, t.left, t.deferred = "", true, false
	clear(t.queued)
	if t.gone {
		e.setGone(t, false)
	}
}

// setGone records that an object is gone, or that its name has a new incarnation.
func (e *reconciler) setGone(t *tracked, gone bool) {
	t.gone = gone
	e.turn.Out.Looked = true // followers may have seen the old state
	e.agenda.wakeTopic(objectTopic(t.ref))
	if t.kind.Reserve == nil {
		e.agenda.wakeTopic(kindTopic(t.ref.Kind))
	}
	if gone {
		t.adopted, t.looked = nil, nil
	} else {
		for _, topic := range t.needs { // those objects don't follow users that are gone
			e.agenda.wakeTopic(topic)
		}
	}
	e.propagator.wakeParent(t)
	e.propagator.account(t) // an object that is gone reserves nothing
	delete(e.evaluator.health, t.snap().ID)
	delete(e.evaluator.advice, t.snap().ID)
	e.table.lists[t.ref.Kind] = nil
	e.table.feed.changed(t)
	e.propagator.indexTerms(t)
	e.router.reroute(t) // while it was gone, it did not follow its machine
	if _, moved := e.router.moved[t.ref]; moved || t.kind.Table.IsMachine {
		e.table.upToDate = nil
		e.router.routesChanged()
	}
	if _, ok := e.catalog.custom[t.ref.Kind]; ok && !e.table.Alive(t.ref.Kind) {
		e.catalog.stale = true // the kind ends with its last object
		e.table.mark(crdt.Ref(custom.KindObject(t.ref.Kind)))
	}
}

// blockedRetry is the time, beyond the backoff, after which a blocked step is retried although
// nothing that it consults has changed: the world outside may have. A step that only decides would
// decide the same, so decidedRetry only guards against missed changes.
const (
	blockedRetry = 30 * time.Second
	decidedRetry = 10 * time.Minute
)

// unwoken returns the one of the two that applies to a step.
func unwoken(t *tracked, name string) time.Duration {
	if step, ok := t.kind.Graph.Step(name); ok && step.Decide != nil {
		return decidedRetry
	}
	return blockedRetry
}

// noteQueued records since when each step is due.
func (e *reconciler) noteQueued(t *tracked) {
	for _, s := range e.eval.Steps {
		if s.State == lifecycle.StateDone || s.State == lifecycle.StateIdle || s.State == lifecycle.StateSkipped {
			delete(t.queued, s.Step)
		} else if _, ok := t.queued[s.Step]; !ok && !s.Target {
			put(&t.queued, s.Step, e.turn.Now)
		}
	}
}

// consults returns the topics that wake blocked steps, including those that were just blocked.
func (e *reconciler) consults(t *tracked) []string {
	var topics []string
	for _, s := range e.eval.Steps {
		switch s.State {
		case lifecycle.StateBlocked, lifecycle.StateRetrying:
			step, _ := t.kind.Graph.Step(s.Step)
			topics = append(topics, e.consultsOf(t, &step)...)
		case lifecycle.StateWaiting, lifecycle.StateUndoing:
			if name, ok := strings.CutPrefix(s.For, machinePrefix); ok {
				topics = append(topics, e.agenda.memberTopic(name))
			}
		}
	}
	for _, step := range e.recorder.waits {
		topics = append(topics, e.consultsOf(t, step)...)
	}
	return topics
}

func (e *reconciler) consultsOf(t *tracked, step *lifecycle.Step) (topics []string) {
	for _, what := range step.Consults {
		if what == podkind.ConsultsObjects {
			topics = append(topics, e.catalog.objectTopics(podkind.Required(t.snap().Fields))...)
		} else {
			topics = append(topics, kindTopic(what))
		}
	}
	return topics
}

// machinePrefix begins the key of a machine that a step waits for.
const machinePrefix = "machine/"

// silentHolders returns the silent machines that block the object. Only the voters can decide to
// skip them.
func (e *reconciler) silentHolders(t *tracked) []string {
	var names []string
	for _, s := range e.eval.Steps {
		name, ok := strings.CutPrefix(s.For, machinePrefix)
		if ok && s.State == lifecycle.StateWaiting && s.Message != "" && !e.membership.member(name).Alive {
			names = append(names, name)
		}
	}
	return slices.Compact(names)
}

// nextTry returns when a blocked step is retried.
func (e *reconciler) nextTry(t *tracked) time.Time {
	var next time.Time
	for _, s := range e.eval.Steps {
		try := t.tries[s.Step]
		if s.State == lifecycle.StateWaiting && try != nil && try.woken && try.next.After(e.turn.Now) {
			next = turn.Earliest(next, try.next) // a step that keeps an object up counts as waiting; see [lifecycle.Step.Stays]
		}
		if s.State != lifecycle.StateBlocked || s.Result.Phase != lifecycle.PhaseFailed || try == nil || s.Machine != e.turn.Self.Name {
			continue
		}
		if try.woken {
			next = turn.Earliest(next, try.next)
		} else {
			next = turn.Earliest(next, try.next.Add(unwoken(t, s.Step)))
		}
	}
	return next
}
