package engine

import (
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer/registry"
)

// indexNeeds updates the index of the objects that need others.
func (e *propagator) indexNeeds(t *tracked) {
	for _, topic := range t.needs {
		e.table.users.remove(topic, t)
		e.agenda.wakeTopic(topic)
	}
	t.needs, t.mayNeed = nil, ""
	if t.life == 0 || t.kind.Needs == nil {
		return
	}

	needs := append(t.kind.Needs(api.Key(t.ref), t.snap().Fields), pod.Mounted(t.snap())...)
	if image, ok := pod.ImageVolume(api.Key(t.ref), t.snap().Fields); ok {
		t.mayNeed = image.Name
		needs = append(needs, lifecycle.Need{Key: image})
	}
	for _, need := range needs {
		topic := usersTopic(need.Key)
		t.needs = append(t.needs, topic)
		e.table.users.add(topic, t)
		e.agenda.wakeTopic(topic)
	}
}

func usersTopic(key api.Key) string { return "users/" + key.String() }

func (v *view) Users(key api.Key) (list []*lifecycle.Object) {
	v.topics = append(v.topics, usersTopic(key))
	for _, t := range v.e.table.users.existing(usersTopic(key)) {
		if o, _ := v.Object(api.Key(t.ref)); !t.gone && !pod.FeignsMount(o, key, v) {
			list = append(list, o)
		}
	}
	return list
}

// Cluster returns a view of the cluster in which some objects are as given. It is valid until the next turn.
func (q Queries) Cluster(together map[api.Key]*lifecycle.Object) lifecycle.Cluster {
	return &planView{view: view{e: q.e.evaluator, forQuery: true}, together: together, edited: editedTerms{}}
}

// declare writes the volumes of a child that its parent does not declare, such as one that an autoscaler added.
func (e *supervisor) declare(parent *tracked, child *lifecycle.Object, loop string) {
	kind := e.catalog.kindNamed(child.Key.Kind)
	if kind.Needs == nil {
		return
	}
	for _, need := range kind.Needs(child.Key, child.Fields) {
		old, exists := e.table.Live(crdt.Ref(need.Key))
		if need.Fields == nil || slices.Contains(parent.needs, usersTopic(need.Key)) || exists && old.Values()[volume.FieldOwner] != need.Fields[volume.FieldOwner] {
			continue
		}
		ch := crdt.Change{Object: crdt.Ref(need.Key), Author: api.ProgramAuthor + loop}
		if exists {
			ch.Incarnation, ch.Parents, ch.Ops = old.ID(), old.Heads(), registry.Ops(api.EditsForApply(old.Values(), need.Fields))
		} else {
			needs := kind.Needs(child.Key, child.Fields)
			need.Fields[volume.FieldRequest] = pod.FirstHome(&view{e: e.evaluator}, child, needs, need, e.turn.Self.Name)
			ch.Ops = append([]crdt.Op{{Kind: crdt.OpCreate}}, registry.Ops(api.Diff(nil, need.Fields))...)
		}
		if len(ch.Ops) > 0 {
			e.propagator.Record(ch)
		}
	}
}

// Builtin returns a built-in kind, or the zero value.
func (e *catalog) Builtin(kind string) registry.Compiled { return e.builtin[kind] }
