package engine

import (
	"maps"
	"slices"
	"strings"
	"time"

	"starling.dev/starling/api"
	podkind "starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer/registry"
)

// Children returns the states of the children that a loop made for an object. All peers with the
// same replicated state return the same.
func (v *view) Children(parent *lifecycle.Object, loop string) []lifecycle.ChildState {
	var list []lifecycle.ChildState
	for _, t := range v.e.table.childrenOf(parent.Key, parent.ID, loop) {
		list = append(list, v.e.childState(t, v))
	}
	v.children += len(list)
	return list
}

// childMemo is the state of a child's snapshot, with all else that it depends on. A parent reads all its children whenever one
// changes, and evaluates only those again whose memo is outdated.
type childMemo struct {
	state lifecycle.ChildState

	setting childSetting
	members map[string]lifecycle.Member
	// The state holds between these dates. The zero until means no end.
	from, until time.Time
}

// childSetting is the comparable part of the inputs of a child's evaluation.
type childSetting struct {
	kinds          *registry.Registration
	goal, executor string
	ready          lifecycle.Phase // which a doubt changes
}

// holds reports whether another evaluation would give the same state.
func (m *childMemo) holds(snap *lifecycle.Object, setting childSetting, v *view) bool {
	now := v.Now().Round(0) // steps compare dates
	if m.setting != setting || now.Before(m.from) || (!m.until.IsZero() && !now.Before(m.until)) {
		return false
	}
	same := maps.Equal(m.state.Object.Derived, snap.Derived)
	for name, was := range m.members { // the order has no effect
		same = v.Member(name) == was && same
	}
	return same
}

// childState returns the state of a child.
func (e *evaluator) childState(t *tracked, v *view) lifecycle.ChildState {
	snap := e.derive(t, v)
	setting := childSetting{e.catalog.reg, e.table.goal(t), e.membership.executor(t), snap.Results[readyStep].Phase}
	m := t.cached().asChild
	if m == nil || !m.holds(snap, setting, v) {
		m = &childMemo{setting: setting, from: e.turn.Now}
		m.state = e.evaluateChild(t, snap, m, v)
		t.cached().asChild = m
	}
	return m.state
}

// unchangedUntil returns when time alone may change an evaluation. Not every such change of a failed step needs a wake-up.
func unchangedUntil(eval *lifecycle.Evaluation, now time.Time) time.Time {
	for i := range eval.Steps {
		if s := &eval.Steps[i]; s.Code == api.TimedOut || (s.Result.Phase == lifecycle.PhaseFailed && !s.Result.RetryAt.IsZero()) {
			return now
		}
	}
	return eval.Wake
}

// evaluateChild evaluates a child from replicated state alone: a parent's result must not become stale
// by anything that only this peer knows. It records its further inputs in the memo.
func (e *evaluator) evaluateChild(t *tracked, snap *lifecycle.Object, m *childMemo, v *view) lifecycle.ChildState {
	e.evaluations++
	member := func(name string) lifecycle.Member {
		put(&m.members, name, v.Member(name))
		return m.members[name]
	}
	never := func(string) bool { return false }
	eval := e.spare // taken, in case this call leads to another one
	e.spare = lifecycle.Evaluation{}
	defer func() { e.spare = eval }()
	t.kind.Graph.Reevaluate(&eval, &t.cached().memo, snap, m.setting.goal, lifecycle.Env{
		Executor: m.setting.executor, Machine: t.kind.MachineOf(snap), Member: member, Removed: e.membership.removed, Now: e.turn.Now,
		Running: func(string) (lifecycle.Running, bool) { return lifecycle.Running{}, false },
		Adopt:   never, Effects: never, MayRetry: never,
		Skip: func(step string) bool { return e.skips(t, snap, step) },
	})
	m.until = unchangedUntil(&eval, e.turn.Now)
	if !t.kind.Table.HasContainers {
		converged := eval.Verdict == lifecycle.Converged && !snap.Deleted
		return lifecycle.ChildState{Object: snap, Settled: converged, Ready: converged}
	}
	running, _ := eval.Step(api.TargetRunning)
	ready, _ := eval.Step(readyStep)
	awaitsRoom := func(s lifecycle.StepState) bool { return podkind.AwaitsRoom(snap, s) } // its machine applies no edit meanwhile
	known := eval.Silent == "" && (!podkind.Unconfirmed(snap) || slices.ContainsFunc(eval.Steps, awaitsRoom))
	s := lifecycle.ChildState{Object: snap, Trouble: eval.Trouble(), Settled: running.State == lifecycle.StateDone && known}
	s.Ready = s.Settled && ready.State == lifecycle.StateDone && snap.Results[readyStep].Outputs.Bool("status.ready")
	s.Progressing = eval.Verdict == lifecycle.Progressing || (eval.Verdict == lifecycle.Converged && !known)
	s.Available = known && !e.changing(t, snap, &eval) && podkind.Serving(snap, t.kind.Graph)
	return s
}

// changing reports whether a step is due or unfinished, however long it has run or failed. Its success may restart the
// containers. It ignores custom steps: a new Step makes them due for all objects at once.
func (e *evaluator) changing(t *tracked, snap *lifecycle.Object, eval *lifecycle.Evaluation) bool {
	hooks := e.catalog.reg.Kinds[t.ref.Kind].Hooks
	return slices.ContainsFunc(eval.Steps, func(s lifecycle.StepState) bool {
		_, custom := hooks[s.Step]
		due := strings.HasPrefix(s.For, machinePrefix)
		needed := !s.Target && s.State != lifecycle.StateIdle && s.State != lifecycle.StateSkipped
		unfinished := needed && s.Result.Phase != lifecycle.PhaseDone && !podkind.AwaitsRoom(snap, s)
		return !custom && (s.Dirty || due || unfinished)
	})
}

// worstChild returns the child that delays its parent most.
func (e *evaluator) worstChild(t *tracked, step string) (key string, verdict lifecycle.State) {
	order := map[lifecycle.State]int{lifecycle.Converged: 1, lifecycle.Progressing: 2, lifecycle.Failed: 3, lifecycle.Blocked: 4}
	for _, child := range e.table.childrenOf(api.Key(t.ref), t.snap().ID, t.kind.Graph.StepOwner(step)) {
		if v := e.verdictOf(child); order[v] > order[verdict] {
			key, verdict = api.Key(child.ref).String(), v
		}
	}
	return key, verdict
}
