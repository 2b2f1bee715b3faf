package engine

import (
	"slices"

	"starling.dev/starling/crdt"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle"
)

// world follows the changes of objects, and marks the objects that they concern for evaluation.
type world struct {
	*table
	// moved holds what routes depend on, for machines and for pods whose address is outside the
	// prefix of their machine. routes is computed from it.
	moved  map[crdt.Ref][4]string
	routes routes
	// reused holds names that had an earlier incarnation, which may have ended.
	reused map[crdt.Ref]bool
}

func newWorld(t *table) *world {
	return &world{table: t, moved: map[crdt.Ref][4]string{}, reused: map[crdt.Ref]bool{}}
}

// Record appends a change to the own log, and handles its effect on the object.
func (e *world) Record(ch crdt.Change) crdt.ID { return e.replica.Write(ch, e.Changed) }

// Changed handles a change of an object's replicated state.
func (e *world) Changed(ref crdt.Ref) {
	t := e.track(ref)
	if t == nil {
		return
	}
	var before *lifecycle.Object // always cached, if the kind is never evicted
	if t.warm != nil {
		before = t.warm.snap
	}
	e.refresh(t)
	e.mark(ref)
	e.wakeTopic(objectTopic(ref))
	if t.kind.Reserve == nil { // otherwise only a changed reservation concerns others
		e.wakeTopic(kindTopic(ref.Kind))
	}
	switch {
	case t.kind.Table.IsMachine:
		e.wakeIndex(e.placed, ref.Name)
		for _, placed := range e.placed.sorted(ref.Name) {
			e.wakeParent(placed) // the state of a pod depends on its machine
		}
	case t.kind.Table.Defines != "" && otherSpec(before, t.snap()):
		e.define(t)
	case before == nil && e.custom[ref.Kind].Table.Custom && !e.Alive(ref.Kind):
		e.stale = true // an object of a deleted Kind: a partition hid it
	}
	if is := e.routed(t); e.moved[ref] != is {
		e.reroute(t, is)
	}
}

// refresh takes a new snapshot of the folded object.
func (e *world) refresh(t *tracked) {
	before, old := t.life, t.warm
	if t.life = 0; e.cache(t) {
		t.life = lifeOf(t.warm.mark)
	}
	if t.life != before {
		if before != 0 {
			e.reused[t.ref] = true
		}
		t.tries, t.queued, t.feedback = nil, nil, nil
	}
	e.feed.changed(t)
	e.lists[t.ref.Kind] = nil
	same := t.life == before && t.life != 0 && !t.unseen && old != nil && lifecycle.SameMap(old.snap.Fields, t.warm.snap.Fields)
	if !same || t.gone || t.warm.machine != t.placed { // otherwise its placement and reservation are unchanged
		e.account(t)
	}
	if same {
		e.wakeParent(t)
	} else {
		e.relate(t)
		e.indexKin(t)
	}
	if !same || !slices.EqualFunc(pod.Mounted(old.snap), pod.Mounted(t.snap()), func(a, b lifecycle.Need) bool { return a.Key == b.Key }) {
		e.indexNeeds(t)
	}
	e.indexUnique(t)
}

// account updates the placement and reservation of an object.
func (e *world) account(t *tracked) {
	machine, now := e.placement(t)
	if machine != t.placed {
		machine = e.names.One(machine)
		e.placed.remove(t.placed, t)
		e.placed.add(machine, t)
		e.lessPlaced(t.placed)
	}
	e.usage[t.placed] = e.usage[t.placed].Sub(t.reserved)
	e.usage[machine] = e.usage[machine].Add(now)
	if machine != t.placed || !now.Equal(t.reserved) {
		e.wakeTopic(kindTopic("Pod"))
	}
	t.placed, t.reserved = machine, now
}

// MemberChanged handles a change of a machine's liveness, as seen from here.
func (e *world) MemberChanged(name string) {
	e.eligible = nil
	e.wakeTopic(e.memberTopic(name))
	e.wakeTopic(kindTopic("members"))
	e.wakeIndex(e.placed, name)
	e.markUnsettled()
	e.mark(e.selfRef())
}

// ClusterChanged handles a change of the members or their names.
func (e *world) ClusterChanged() {
	e.eligible, e.routes = nil, routes{}
	for _, t := range e.objects {
		if t.warm, t.executor = nil, ""; t.unseen { // they may contain old names of machines
			continue
		}
		e.refresh(t)
		e.mark(t.ref)
	}
	e.sortQueue()
}

// markUnsettled marks every object that has not converged or has steps to repeat, since its executor may have
// changed. It skips objects that were left to others, unless this peer executes them now.
func (e *world) markUnsettled() {
	for ref, t := range e.objects {
		if t.life == 0 || t.unseen || !t.left && t.verdict == lifecycle.Converged && !t.kind.Graph.RepeatsOnExecutor() || t.left && !e.executes(t) {
			continue
		}
		e.mark(ref)
	}
	e.sortQueue()
}

// SilenceChanged wakes all objects that a machine blocks, after the voters' majority about it changed.
func (e *world) SilenceChanged(name string) {
	e.wakeTopic(e.memberTopic(name))
	e.wakeTopic(kindTopic("members"))
	e.wakeIndex(e.placed, name)
	e.sortQueue()
}
