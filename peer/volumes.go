package peer

import (
	"maps"
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	podkind "starling.dev/starling/kinds/pod"
	"starling.dev/starling/kinds/selector"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer/engine"
	"starling.dev/starling/peer/registry"
)

// declaration is a volume that an edited object needs.
type declaration struct {
	lifecycle.Need
	user  *lifecycle.Object
	needs []lifecycle.Need // all of the user
	undo  bool
}

// withVolumes adds the edits of the volumes that the edited objects declare, and gives each new volume its first
// home. So that is chosen once, and without a quorum.
func (w *writes) withVolumes(edits []Edit) ([]Edit, *api.Error) {
	marks, edits := cutMarks(edits)
	edits, fault := withDeclared(w, edits)
	return withMarks(marks, edits), fault
}

// withDeclared is withVolumes for edits without marks.
func withDeclared(w *writes, edits []Edit) ([]Edit, *api.Error) {
	list := w.declarations(edits)
	if len(list) == 0 && !slices.ContainsFunc(edits, func(e Edit) bool { return volume.Is(e.Key) }) {
		return edits, nil
	}
	edits, fault := w.declare(slices.Clone(edits), list)
	created := map[api.Key]*lifecycle.Object{} // the new volumes, and the users, so that those of one kin get different homes
	for _, e := range edits {
		if selector.Is(e.Key) {
			created[e.Key] = &lifecycle.Object{Key: e.Key, Fields: fieldsAfter(w, e)}
		}
		if volume.Is(e.Key) && newlySets(w, e, "spec.sync", "true") { // it restricts the homes of the volumes before it, too
			created[e.Key] = objectAfter(w, e)
			delete(created[e.Key].Fields, volume.FieldRequest)
		}
	}
	for _, d := range list {
		if _, exists := w.c.engine.Live(crdt.Ref(d.user.Key)); !exists {
			created[d.user.Key] = d.user
		}
	}
	for i, e := range edits {
		if !volume.Is(e.Key) || e.Kind != EditApply {
			continue
		}
		f := e.Fields.Clone()
		delete(f, volume.FieldRequest)
		delete(f, volume.FieldBackup)
		delete(f, volume.FieldRevoked)
		delete(f, volume.FieldAccepted)
		delete(f, volume.FieldSnapshot)
		delete(f, volume.FieldRestore)
		if _, exists := w.c.engine.Live(crdt.Ref(e.Key)); !exists {
			f[volume.FieldRequest] = w.firstHome(e, list, created)
			if old := w.revived(e); old != nil && old.Fields.Has(volume.FieldAccepted) { // its data brings its losses back
				f[volume.FieldAccepted] = old.Fields[volume.FieldAccepted]
			}
			created[e.Key] = &lifecycle.Object{Key: e.Key, Fields: f}
		}
		edits[i].Fields = f
	}
	return edits, fault
}

// after returns the fields that an object has now, and those that an apply or a patch gives it.
func (w *writes) after(e Edit) (now, then api.Fields) {
	if o, ok := w.c.engine.Live(crdt.Ref(e.Key)); ok {
		now = o.Values()
	}
	then = now.Clone()
	registry.Apply(then, registry.Ops(editsOf(e, now)))
	return now, then
}

func (w *writes) declarations(edits []Edit) (list []declaration) {
	for _, e := range edits {
		needs := w.c.engine.Builtin(e.Key.Kind).Needs
		if needs == nil || e.Kind != EditPatch && (e.Kind != EditApply || !podkind.HasVolumes(e.Fields)) {
			continue
		}
		if _, f := w.after(e); !f.Has(engine.FieldParent) {
			all := needs(e.Key, f)
			for _, need := range all {
				list = append(list, declaration{need, &lifecycle.Object{Key: e.Key, Fields: f}, all, e.Undo})
			}
		}
	}
	return list
}

// declare makes the edits of declared volumes agree with their owners.
func (w *writes) declare(edits []Edit, list []declaration) ([]Edit, *api.Error) {
	if len(edits) > 1 { // undoing a change of the owner deletes no data
		edits = slices.DeleteFunc(edits, func(e Edit) bool { return e.Undo && e.Kind == EditDelete && w.ownerOf(e.Key) != "" })
	}
	for _, e := range edits {
		owner := w.ownerOf(e.Key)
		if owner == "" || e.Kind == EditDelete || slices.ContainsFunc(edits, func(o Edit) bool { return o.Key.String() == owner }) {
			continue
		}
		declares := slices.ContainsFunc(w.c.Cluster(nil).Users(e.Key), func(o *lifecycle.Object) bool { return !o.Deleted && o.Key.String() == owner })
		if now, then := w.after(e); declares && !now.Bool(volume.FieldImplicit) && !maps.Equal(now.Sub("spec"), then.Sub("spec")) {
			return nil, api.Errorf(api.WrongOwner, "%s belongs to %s, which owns its spec; edit that object instead, with `peer edit %[2]s`", e.Key, owner)
		}
	}
	for _, d := range list {
		if d.Fields == nil {
			continue
		}
		e := Edit{Kind: EditApply, Key: d.Key, Fields: d.Fields, Undo: d.undo}
		now, then := w.after(e)
		i := slices.IndexFunc(edits, func(o Edit) bool { return o.Key == d.Key })
		if i >= 0 {
			_, now = w.after(edits[i])
		}
		switch {
		case now != nil && now[volume.FieldOwner] != d.Fields[volume.FieldOwner]:
			return nil, api.Errorf(api.AlreadyExists, "%s declares %s, which exists and is not its own; rename it in spec.volumes, or mount it with volume: %s", d.user.Key, d.Key, d.Key.Name)
		case i >= 0:
			e.FirstData = edits[i].FirstData
			edits[i] = e
		case !maps.Equal(now, then):
			edits = append(edits, e)
		}
	}
	return edits, nil
}

// ownerOf returns the owner of a volume, or "".
func (w *writes) ownerOf(key api.Key) string {
	if o := w.c.engine.Known(crdt.Ref(key)); volume.Is(key) && o != nil && !o.Deleted {
		return o.Fields.String(volume.FieldOwner)
	}
	return ""
}

// revived returns the deleted volume that the edit of a new one brings back, or nil.
func (w *writes) revived(e Edit) *lifecycle.Object {
	if !e.Undo {
		return nil
	}
	return w.c.engine.Known(crdt.Ref(e.Key))
}

// firstHome returns the request that gives a new volume its data.
func (w *writes) firstHome(e Edit, list []declaration, created map[api.Key]*lifecycle.Object) string {
	if e.FirstData.From != "" {
		return volume.State{}.Ask(e.FirstData)
	}
	if old := w.revived(e); old != nil {
		return volume.State{}.Ask(volume.Of(old).Revive())
	}
	d := declaration{Need: lifecycle.Need{Key: e.Key}, user: &lifecycle.Object{Key: e.Key}}
	if i := slices.IndexFunc(list, func(d declaration) bool { return d.Key == e.Key }); i >= 0 {
		d = list[i]
	}
	return podkind.FirstHome(w.c.Cluster(created), d.user, d.needs, d.Need, w.c.turn.Self.Name)
}

// Move is a move of a volume that an edit would cause.
type Move struct {
	Volume   api.Key
	From, To string
	// Blocked is the reason why it can't move, or empty.
	Blocked string
}

// moves returns the moves that the edit of an object would cause.
func (c *Core) moves(edited api.Key, together map[api.Key]*lifecycle.Object) (list []Move) {
	if !volume.Is(edited) && !affectsPlacement(edited) && !podkind.HasVolumes(together[edited].Fields) {
		return nil
	}
	changed := map[api.Key]*lifecycle.Object{edited: together[edited]}
	if selector.Is(edited) { // the change set may also label its machines
		maps.Copy(changed, together)
	}
	now, then := c.Cluster(nil), c.Cluster(changed)
	for _, o := range c.Objects(volume.Key("", "").Kind) {
		if edited.Namespace != "" && edited.Namespace != o.Key.Namespace { // a volume follows only the objects of its own
			continue
		}
		next, _ := then.Object(o.Key)
		before, blocked := volume.Target(now, podkind.Pods{}, o)
		m := Move{Volume: o.Key, From: volume.Of(o).Home()}
		if m.To, m.Blocked = volume.Target(then, podkind.Pods{}, next); !next.Deleted && (m.To != before && m.To != m.From || blocked == "" && m.Blocked != "") {
			list = append(list, m)
		}
	}
	return list
}

// changesSync reports whether a step of a pod would run again because sync is turned on or off for one of the edited volumes.
func changesSync(s lifecycle.PlanStep, namespace string, together map[api.Key]*lifecycle.Object) bool {
	return slices.ContainsFunc(s.Because, func(path string) bool {
		name, isVolume := strings.CutPrefix(path, "status.volumes.")
		o := together[volume.Key(namespace, name)]
		if !isVolume || o == nil {
			return false
		}
		v := volume.Of(o)
		return v.Held() && v.Sync != v.Claim.Sync
	})
}
