package engine

import (
	"slices"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/kinds"
	podkind "starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer/registry"
)

// The machine of a pod delays its stop until the pods before it have ended; see docs/adr/0420.

const (
	// stopSlack is the time that a pod gets for its stop, beyond its graces.
	stopSlack = 10 * time.Second
	// moveSlack replaces it in a drain, in which a pod may wait two minutes for its turn.
	moveSlack = 3 * time.Minute
	// causeDelay is how much later than a loop's decision this machine may learn of the edit that caused it. They are in the logs
	// of different machines.
	causeDelay = time.Second
)

// The keys of tracked.queued for the end of a [stopWait].
const (
	orderDeadline = containerStep + "/order"
	causeDeadline = containerStep + "/cause"
)

// stopWait is the wait of a stop. The zero value is none.
type stopWait struct {
	// awaited is the first pod that has to end. It is nil while the stop waits to learn of its operation.
	awaited *lifecycle.Object
	// until may have passed.
	until time.Time
}

func (w stopWait) key() string {
	if w.awaited == nil {
		return causeDeadline
	}
	return orderDeadline
}

// note keeps the end of the wait. It could not be computed again, since the awaited pods become fewer.
func (w stopWait) note(t *tracked) {
	delete(t.queued, orderDeadline)
	delete(t.queued, causeDeadline)
	if !w.until.IsZero() {
		put(&t.queued, w.key(), w.until)
	}
}

// operation is the reason for which pods stop together. The zero value is none.
type operation struct {
	// down means that their workloads are stopped or deleted.
	down bool
	// drained is otherwise the machine that they leave.
	drained string
}

func (op operation) slack() time.Duration {
	if op.down {
		return stopSlack
	}
	return moveSlack
}

// stops finds the pods that a stop waits for. It is valid until the state changes.
type stops struct {
	e      *evaluator
	orders map[orderKey]stopOrder
}

// orderKey identifies the pods that have the same order.
type orderKey struct {
	operation
	owner, host string
}

// awaitDependants removes the undoing of a pod from its evaluation while its stop waits, and names the awaited pod instead.
func (e *evaluator) awaitDependants(t *tracked, eval *lifecycle.Evaluation, v *view) stopWait {
	s := stops{e: e}
	w := s.wait(t)
	if !e.turn.Now.Before(w.until) {
		return w
	}

	eval.Run = slices.DeleteFunc(eval.Run, func(r lifecycle.Run) bool { return r.Undo && !r.Stray })
	v.WakeAt(w.until)
	s.follow(t, v)
	if w.awaited == nil {
		return w
	}

	s.follow(e.table.objects[crdt.Ref(w.awaited.Key)], v)
	for i := range eval.Steps {
		if step := &eval.Steps[i]; step.Step == containerStep && eval.Verdict == lifecycle.Progressing {
			step.State, step.Machine = lifecycle.StateUndoing, machineWithContainers(t.snap())
			step.For, step.Until, step.Message = w.awaited.Key.String(), w.until, ""
		}
	}
	return w
}

// StopWaits returns a function that reports whether a ready pod is due to stop, but waits for other pods. It must stay in its services
// meanwhile. The function is valid during one query.
func StopWaits(q Queries) func(api.Key) bool {
	s := stops{e: q.e.evaluator}
	return func(key api.Key) bool {
		t := q.e.table.objects[crdt.Ref(key)]
		if t == nil || t.life == 0 || !wasReadyOn(t.snap(), machineWithContainers(t.snap())) {
			return false
		}

		if op := s.operationOf(t); op.down && !t.kind.Down(q.e.table.goal(t)) { // its parent has yet to delete it
			return s.first(t, op) != nil
		}
		return q.e.turn.Now.Before(s.wait(t).until)
	}
}

// outlastsDependants reports whether an object has a ready pod that a drain stops only after other pods. The additional pods that
// stand in for those must be able to start meanwhile.
func (e *evaluator) outlastsDependants(t *tracked) bool {
	s := stops{e: e}
	return slices.ContainsFunc(append(e.table.children.existing(api.Key(t.ref).String()), t), func(p *tracked) bool {
		op := s.operationOf(p)
		return op.drained != "" && wasReadyOn(p.snap(), op.drained) && s.first(p, op) != nil
	})
}

// wait returns the wait of a pod whose stop is due.
func (s *stops) wait(t *tracked) (w stopWait) {
	if !s.isDue(t) {
		return w
	}

	op := s.operationOf(t)
	w.awaited = s.first(t, op)
	var patience time.Duration
	switch {
	case w.awaited != nil:
		patience = min(s.order(t, op).Patience(t.snap(), op.slack()), podkind.LongestStopWait)
	case op == (operation{}) && s.mayHaveToWait(t):
		patience = causeDelay
	default:
		return w
	}

	now := s.e.turn.Now
	kept, ok := t.queued[w.key()]
	if !ok || kept.Sub(now) > podkind.LongestStopWait { // a clock may be set back
		kept = now.Add(patience)
	}
	w.until = kept
	return w
}

// mayHaveToWait reports whether some operation could stop other pods before a pod.
func (s *stops) mayHaveToWait(t *tracked) bool {
	o := t.snap()
	index := s.e.table.indexOf(byRequirement, t.ref.Kind)
	isRequired := slices.ContainsFunc(termsOf(o), func(term string) bool { return len(index.objects[term]) > 0 })
	return (isRequired || isAgent(o)) && s.e.membership.member(machineWithContainers(o)).Alive
}

// isDue reports whether the containers of a pod have to end, and their machine has not begun with that.
func (s *stops) isDue(t *tracked) bool {
	if !t.kind.Table.HasContainers {
		return false
	}

	o := t.snap()
	host, action := machineWithContainers(o), t.running[containerStep]
	hasBegun := (action != nil && action.undo) || o.Results[containerStep].Code == api.UndoFailed
	if host == "" || hasBegun || s.e.skips(t, o, containerStep) {
		return false
	}
	return host != t.machine() || t.kind.Down(s.e.table.goal(t))
}

// operationOf returns the operation that stops a pod, now or in its turn. It is none for a pod that has ended, or whose machine
// is silent.
func (s *stops) operationOf(t *tracked) operation {
	if !t.kind.Table.HasContainers || t.life == 0 || t.gone {
		return operation{}
	}

	o := t.snap()
	host := machineWithContainers(o)
	if host == "" || !s.e.membership.member(host).Alive || s.e.skips(t, o, containerStep) {
		return operation{}
	}
	if s.isDown(t) {
		return operation{down: true}
	}

	m := s.e.table.objects[crdt.Ref{Kind: "Machine", Name: host}]
	if m == nil || m.life == 0 || s.e.table.goal(m) != api.TargetDrained {
		return operation{}
	}
	if !o.Deleted && (podkind.StartedOnce(o) || podkind.Finished(o, &view{e: s.e, forQuery: true})) { // a drain leaves these alone
		return operation{}
	}
	return operation{drained: host}
}

// isDown reports whether the workload of a pod is stopped or deleted. A pod that its parent replaces is not down.
func (s *stops) isDown(t *tracked) bool {
	if t.parent == "" {
		return t.snap().Deleted || t.kind.Down(s.e.table.GoalOf(t.kind, t.snap().Fields))
	}

	ref, _ := s.e.catalog.refOf(t.parent)
	parent := s.e.table.objects[ref]
	if parent == nil || parent.life == 0 || parent.snap().ID != t.snap().Fields.String(registry.FieldParentID) {
		return t.snap().Deleted
	}
	return parent.kind.Down(s.e.table.goal(parent))
}

// follow repeats an evaluation when the operation of a pod may change.
func (s *stops) follow(t *tracked, v *view) {
	host := machineWithContainers(t.snap())
	v.Member(host)
	v.Follow(api.Key{Kind: "Machine", Name: host})
	v.Follow(api.Key(t.ref))
	if parent, ok := s.e.catalog.refOf(t.parent); ok {
		v.Follow(api.Key(parent))
	}
}

// first returns the first pod that an operation stops before a pod, or nil.
func (s *stops) first(t *tracked, op operation) *lifecycle.Object {
	if op == (operation{}) {
		return nil
	}
	for other := range s.order(t, op).Before(t.snap()) {
		return other
	}
	return nil
}

// order returns the order of a pod, and of those pods of its operation that it may have to wait for.
func (s *stops) order(t *tracked, op operation) stopOrder {
	key := orderKey{op, podkind.Owner(t.snap()), machineWithContainers(t.snap())}
	if known, ok := s.orders[key]; ok {
		return known
	}

	candidates := []*tracked{t}
	if isAgent(t.snap()) {
		candidates = append(candidates, slices.DeleteFunc(s.e.table.hosted(key.host), func(other *tracked) bool {
			return op.down && other.ref.Namespace != t.ref.Namespace
		})...)
	}

	var pods []*lifecycle.Object
	seen, asked := map[*tracked]bool{}, map[string]bool{}
	index := s.e.table.indexOf(byRequirement, t.ref.Kind)
	for i := 0; i < len(candidates); i++ {
		p := candidates[i]
		if seen[p] || s.operationOf(p) != op {
			continue
		}
		seen[p] = true
		pods = append(pods, p.snap())

		for _, term := range termsOf(p.snap()) {
			if !asked[term] {
				asked[term] = true
				candidates = append(candidates, index.objects.sorted(term)...)
			}
		}
	}

	order := stopOrderAmong(pods, s.e.findRequired)
	put(&s.orders, key, order)
	return order
}

// ShutdownOrder returns, by identity, the pods of this machine that end before a pod when it shuts down.
func ShutdownOrder(q Queries) map[string][]string {
	var pods []*lifecycle.Object
	for _, t := range q.e.table.hosted(q.e.turn.Self.Name) {
		if o := t.shown(); o != nil && t.kind.Table.HasContainers {
			pods = append(pods, o)
		}
	}

	order := stopOrderAmong(pods, q.e.evaluator.findRequired)
	after := map[string][]string{}
	for _, p := range pods {
		for other := range order.Before(p) {
			after[p.ID] = append(after[p.ID], other.ID)
		}
	}
	return after
}

// findRequired returns the object that a requirement names, even if it is deleted.
func (e *evaluator) findRequired(name string) (*lifecycle.Object, bool) {
	ref, _ := e.catalog.refOf(name)
	return (&view{e: e, forQuery: true}).Object(api.Key(ref))
}

// byRequirement lists pods under the keys of the objects that they require. An object that neither is a pod nor owns any,
// such as a service, may stand for any pod of its namespace.
var byRequirement = lifecycle.Index{Name: "requirements", Terms: func(o *lifecycle.Object) (terms []string) {
	for _, name := range podkind.Required(o.Fields) {
		key, err := kinds.Catalog().ParseKey(name)
		switch {
		case err != nil: // of a custom kind
			terms = append(terms, name)
		case kinds.Catalog().Table(key.Kind).HasContainers, kinds.Catalog().Table(key.Kind).Children != "":
			terms = append(terms, key.String())
		default:
			terms = append(terms, anyPodIn(key.Namespace))
		}
	}
	slices.Sort(terms)
	return slices.Compact(terms)
}}

// termsOf returns the terms of [byRequirement] that may mean a pod.
func termsOf(p *lifecycle.Object) []string {
	return []string{p.Key.String(), podkind.Owner(p), anyPodIn(p.Key.Namespace)}
}

func anyPodIn(namespace string) string { return namespace + "/*" }
