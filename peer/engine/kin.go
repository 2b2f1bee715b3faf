package engine

import (
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/lifecycle"
)

// maxKin bounds the objects that one placement looks at.
const maxKin = 128

func kinTopic(namespace, kin string) string {
	if kin == "" {
		return ""
	}
	return namespace + "/" + kin
}

// indexKin updates the index of kin.
func (e *propagator) indexKin(t *tracked) {
	topic := ""
	if t.life != 0 && t.kind.Kin != nil && !t.snap().Deleted {
		topic = kinTopic(t.ref.Namespace, t.kind.Kin(t.snap().Fields))
	}
	if topic != t.kin {
		e.table.kin.remove(t.kin, t)
		t.kin = e.table.names.One(topic)
		e.table.kin.add(t.kin, t)
	}
}

// Kin implements [lifecycle.Cluster].
func (v *view) Kin(namespace, kin string) (list []*lifecycle.Object) {
	topic := kinTopic(namespace, kin)
	if len(v.e.table.kin[topic]) > maxKin {
		return nil
	}
	for _, t := range v.e.table.kin.sorted(topic) {
		list = append(list, t.snap())
	}
	return list
}

// Kin implements [lifecycle.Cluster], with the objects as they will be.
func (v *planView) Kin(namespace, kin string) []*lifecycle.Object {
	if len(v.e.table.kin[kinTopic(namespace, kin)]) > maxKin || len(v.together) > maxKin {
		return nil
	}
	list := slices.DeleteFunc(v.view.Kin(namespace, kin), func(o *lifecycle.Object) bool { return v.together[o.Key] != nil })
	for key, o := range v.together {
		kinOf := v.e.catalog.builtin[key.Kind].Kin
		if kinOf != nil && o != nil && !o.Deleted && key.Namespace == namespace && kinOf(o.Fields) == kin {
			list = append(list, o)
		}
	}
	slices.SortFunc(list, func(a, b *lifecycle.Object) int { return a.Key.Compare(b.Key) })
	return list
}

// Peek implements [lifecycle.Cluster].
func (v *view) Peek(key api.Key) (*lifecycle.Object, bool) { return (&view{e: v.e}).Object(key) }

// Peek implements [lifecycle.Cluster]. A plan records no reads anyway.
func (v *planView) Peek(key api.Key) (*lifecycle.Object, bool) { return v.Object(key) }
