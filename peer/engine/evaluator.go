package engine

import (
	"slices"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/deployment"
	podkind "starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer/registry"
	"starling.dev/starling/peer/turn"
)

// evaluator computes verdicts, using the replicated state and this machine's local state.
type evaluator struct {
	turn       *turn.Turn
	agenda     *agenda
	catalog    *catalog
	table      *table
	membership *membership
	router     *router
	effects    *effects
	held       *ledger
	entries    *entryCounts

	// spare is the memory for the next evaluation of a child.
	spare lifecycle.Evaluation
	// evaluations counts those of objects that were due, and of their children. childrenRead includes those that needed none.
	evaluations, childrenRead int64

	// health holds the last probe results of this machine, by identity and container.
	health map[string]map[string]Probed
	// advice holds the last advice for each object that this machine has executed, by identity.
	advice map[string]deployment.Advice

	returns returns
}

// concerns reports whether this peer may have something to do for the object: as its executor, on
// its machine, because it made something for it, or because the object's machine is silent, which
// every peer judges for itself. A deleted object concerns every peer until it is gone.
func (e *evaluator) concerns(t *tracked) bool {
	self := e.turn.Self.Name
	machine := t.machine()
	if t.snap().Deleted || machine == self || e.membership.executes(t) || len(t.running) > 0 || e.effects.any(t.snap().ID) {
		return true
	}
	if _, promised := e.held.byID[t.snap().ID]; promised {
		return true
	}
	return t.cached().own || machine != "" && !e.membership.member(machine).Alive
}

// verdictOf returns the object's last verdict, and computes it if necessary.
func (e *evaluator) verdictOf(t *tracked) lifecycle.State {
	if t.verdict == "" && t.life != 0 {
		t.verdict = e.verdictNow(t)
	}
	return t.verdict
}

// verdictNow returns the object's current verdict, even if its evaluation is still due.
func (e *evaluator) verdictNow(t *tracked) lifecycle.State {
	if (t.verdict != "" && !t.marked && !t.deferred) || t.life == 0 {
		return t.verdict
	}
	snap := e.derive(t, &view{e: e})
	return t.kind.Graph.Evaluate(snap, e.table.goal(t), e.env(t, snap)).Verdict
}

// derive adds the fields that the kind computes from other objects, and any doubt about a pod's readiness.
func (e *evaluator) derive(t *tracked, v *view) *lifecycle.Object {
	if t.kind.Derive == nil {
		return t.snap()
	}
	snap := e.withDerived(t.kind, t.snap(), t.kind.Derive(t.snap(), v), v)
	return e.withDoubt(t, snap, v.forQuery)
}

func (e *evaluator) withDerived(kind *registry.Compiled, o *lifecycle.Object, derived api.Fields, v *view) *lifecycle.Object {
	snap := *o
	snap.Derived = derived
	if kind.Table.IsMachine && len(derived.Keys("cluster.routes")) == 0 {
		snap.Results = e.router.withRouteCount(o, v)
	}
	return &snap
}

func (e *evaluator) env(t *tracked, snap *lifecycle.Object) lifecycle.Env {
	env := lifecycle.Env{
		Self: e.turn.Self.Name, Executor: e.membership.executor(t), Machine: t.kind.MachineOf(snap),
		Now: e.turn.Now, Member: e.membership.member,
		Removed: e.membership.removed,
		Running: func(step string) (lifecycle.Running, bool) {
			a, ok := t.running[step]
			if !ok {
				return lifecycle.Running{}, false
			}
			stray := a.undo && (a.stray || a.objectID != snap.ID)
			return lifecycle.Running{Reads: a.reads, Since: a.started, Undo: a.undo, Stray: stray}, true
		},
		Feedback: func(step string) lifecycle.Feedback { return t.feedback[step] },
		Adopt:    func(step string) bool { return e.adopts(t, step) },
		Effects:  func(step string) bool { return e.effects.has(snap.ID, step) },
	}
	env.Has = func(step string) bool {
		_, ran := t.adopted[step]
		return ran && e.effects.has(snap.ID, step)
	}
	env.Entries = func(loop string) lifecycle.Entries { return e.entries.of[ledgerKey{t.ref, loop}] }
	env.Skip = func(step string) bool { return e.skips(t, snap, step) }
	env.Looked = func(step string) time.Time { return t.looked[step] }
	env.Again = func(step string) bool { return t.again[step] }
	env.Child = func(step string) (string, lifecycle.State) { return e.worstChild(t, step) }
	env.MayRetry = func(step string) bool {
		try := t.tries[step]
		return try == nil || (try.woken && !e.turn.Now.Before(try.next)) || (!try.next.IsZero() && !e.turn.Now.Before(try.next.Add(unwoken(t, step))))
	}
	return env
}

// adopts reports whether a step must check what this peer did before its restart. An older copy of
// the disk may lack a reservation, or hold a smaller one from before an edit. Then the step makes
// it again, if there is room. The containers of a parent's pod are also checked after each edit.
func (e *evaluator) adopts(t *tracked, name string) bool {
	if step, ok := t.kind.Graph.Step(name); ok && step.Reserves {
		old, held := e.held.byID[t.snap().ID]
		return t.kind.Reserve != nil && !(held && old.Covers(t.kind.Reserve(t.snap().Fields)))
	}
	if step, _ := t.kind.Graph.Step(name); slices.Contains(step.Outputs, step.Own) && owesOwn(t) {
		return true
	}
	if name == "container" && t.kind.Table.HasContainers && podkind.Unconfirmed(t.snap()) {
		return true
	}
	seen, ok := t.adopted[name]
	return !ok || seen != resultOf(t.snap(), name)
}
