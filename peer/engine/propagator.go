package engine

import (
	"maps"
	"slices"

	"starling.dev/starling/crdt"
	"starling.dev/starling/kinds/custom"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer/replica"
)

// propagator follows the changes of objects: it updates the indexes, and marks the objects that a change concerns.
type propagator struct {
	replica    *replica.Replica
	agenda     *agenda
	catalog    *catalog
	table      *table
	membership *membership
	router     *router
	zones      *zoneFeed
}

// Record appends a change to the own log, and handles its effect on the object.
func (e *propagator) Record(ch crdt.Change) crdt.ID { return e.replica.Write(ch, e.Changed) }

// Changed handles a change of an object's replicated state.
func (e *propagator) Changed(ref crdt.Ref) {
	t := e.table.track(ref)
	if t == nil {
		return
	}
	var before *lifecycle.Object // always cached, if the kind is never evicted
	if t.warm != nil {
		before = t.warm.snap
	}
	e.refresh(t)
	e.table.mark(ref)
	e.agenda.wakeTopic(objectTopic(ref))
	if t.kind.Reserve == nil { // otherwise only a changed reservation concerns others
		e.agenda.wakeTopic(kindTopic(ref.Kind))
	}
	switch {
	case t.kind.Table.IsMachine:
		if specOrInventoryChanged(before, t.snap()) {
			e.zones.current, e.table.upToDate = false, nil
		}
		e.agenda.wakeIndex(e.table.placed, ref.Name)
		for _, placed := range e.table.placed.sorted(ref.Name) {
			e.wakeParent(placed) // the state of a pod depends on its machine
		}
	case t.kind.Table.Defines != "" && otherSpec(before, t.snap()):
		e.define(t)
	case before == nil && e.catalog.custom[ref.Kind].Table.Custom && !e.table.Alive(ref.Kind):
		e.catalog.stale = true                              // an object of a deleted Kind: a partition hid it
		e.table.mark(crdt.Ref(custom.KindObject(ref.Kind))) // which is no longer gone
	}
	e.router.reroute(t)
}

// specOrInventoryChanged reports whether the spec or the inventory of a machine has changed.
func specOrInventoryChanged(before, now *lifecycle.Object) bool {
	return now == nil || otherSpec(before, now) || !maps.Equal(before.Results[inventoryStep].Outputs, now.Results[inventoryStep].Outputs)
}

// refresh takes a new snapshot of the folded object.
func (e *propagator) refresh(t *tracked) {
	before, old := t.life, t.warm
	if t.life = 0; e.table.cache(t) {
		t.life = lifeOf(t.warm.mark)
	}
	if t.life != before {
		if before != 0 {
			t.reused = true
		}
		t.tries, t.queued, t.feedback, t.othersReleased = nil, nil, nil, false
		delete(t.adopted, containerStep) // the exits of a pod without the name went unnoticed
	}
	e.table.feed.changed(t)
	e.table.lists[t.ref.Kind] = nil
	same := t.life == before && t.life != 0 && !t.unseen && old != nil && lifecycle.SameMap(old.snap.Fields, t.warm.snap.Fields)
	if !same || t.gone || t.warm.machine != t.placed { // otherwise its placement and reservation are unchanged
		e.account(t)
	}
	if same {
		e.wakeParent(t)
	} else {
		e.relate(t)
	}
	if !same || old.snap.Deleted != t.warm.snap.Deleted {
		e.indexKin(t)
	}
	if !same || !slices.EqualFunc(pod.Mounted(old.snap), pod.Mounted(t.snap()), func(a, b lifecycle.Need) bool { return a.Key == b.Key }) {
		e.indexNeeds(t)
	}
	e.indexTerms(t)
	e.indexUnique(t)
	e.indexVacating(t)
}

// account updates the placement and reservation of an object.
func (e *propagator) account(t *tracked) {
	machine, now := e.table.placement(t)
	if machine != t.placed {
		machine = e.table.names.One(machine)
		e.table.placed.remove(t.placed, t)
		e.table.placed.add(machine, t)
		e.lessPlaced(t.placed)
	}
	e.table.usage[t.placed] = e.table.usage[t.placed].Sub(t.reserved)
	e.table.usage[machine] = e.table.usage[machine].Add(now)
	if machine != t.placed || !now.Equal(t.reserved) {
		e.agenda.wakeTopic(kindTopic("Pod"))
	}
	t.placed, t.reserved = machine, now
}

// MemberChanged handles a change of a machine's liveness, as seen from here.
func (e *propagator) MemberChanged(name string) {
	e.membership.eligible = nil
	e.agenda.wakeTopic(e.agenda.memberTopic(name))
	e.agenda.wakeTopic(kindTopic("members"))
	e.agenda.wakeIndex(e.table.placed, name)
	e.markUnsettled()
	e.table.mark(e.membership.selfRef())
}

// ClusterChanged handles a change of the members or their names.
func (e *propagator) ClusterChanged() {
	e.membership.eligible, e.router.routes = nil, routes{}
	e.zones.current, e.table.upToDate = false, nil
	joined, onlyJoins := e.membership.takeJoins()
	for _, t := range e.table.objects {
		if onlyJoins && t.left && !joined[t.placed] && !joined[t.ref.Name] {
			continue // it stays with others, and names no newcomer
		}
		if t.warm, t.executor = nil, ""; t.unseen { // they may contain old names of machines
			continue
		}
		e.refresh(t)
		e.router.reroute(t)
		e.table.mark(t.ref)
	}
	e.agenda.sortQueue()
}

// markUnsettled marks every object that has not converged or has steps to repeat, since its executor may have
// changed. It skips objects that were left to others, unless this peer executes them now.
func (e *propagator) markUnsettled() {
	for ref, t := range e.table.objects {
		if t.life == 0 || t.unseen {
			continue
		}
		atRest := !t.left && t.verdict == lifecycle.Converged && !t.kind.Graph.RepeatsOnExecutor()
		if atRest || (t.left && !e.membership.executes(t)) {
			continue
		}
		e.table.mark(ref)
	}
	e.agenda.sortQueue()
}

// SilenceChanged wakes all objects that a machine blocks, after the voters' majority about it changed.
func (e *propagator) SilenceChanged(name string) {
	e.agenda.wakeTopic(e.agenda.memberTopic(name))
	e.agenda.wakeTopic(kindTopic("members"))
	e.agenda.wakeIndex(e.table.placed, name)
	e.agenda.sortQueue()
}
