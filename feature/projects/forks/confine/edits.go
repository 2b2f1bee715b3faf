package confine

import (
	"maps"
	"slices"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/job"
	"starling.dev/starling/kinds/namespace"
	"starling.dev/starling/kinds/project/fork"
	"starling.dev/starling/kinds/selector"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/engine"
	"starling.dev/starling/peer/sources"
)

// Result is a change set that may be written.
type Result struct {
	Edits []peer.Edit
	// Exempt lists the Namespaces that go with the last objects of their forks. Their edits take no right.
	Exempt []api.Key
	// Extension holds the edits that give the forks their new end, once the change set is written.
	Extension []peer.Edit
	// Notes name the changes, for people.
	Notes []string
}

// Applies reports whether [Edits] has anything to do.
func Applies(c *peer.Core, edits []peer.Edit) bool {
	return slices.ContainsFunc(edits, func(e peer.Edit) bool {
		return len(marksOf(e.Key, e.Fields)) > 0 || fork.Is(c.Cluster(nil), namespace.Of(e.Key)) || checkNotGone(c, e) != nil
	})
}

// Edits confines the edits that are for forks, and removes the marks of forks from the others.
func Edits(c *peer.Core, edits []peer.Edit) (r Result, fault *api.Error) {
	cluster := c.Cluster(nil)
	if !Applies(c, edits) {
		return Result{Edits: edits}, nil
	}
	if fault := checkAlone(cluster, edits); fault != nil {
		return r, fault
	}

	forks := map[string]*Fork{}
	for _, e := range edits {
		name := namespace.Of(e.Key)
		settings, inFork := fork.Of(cluster, name)
		if inFork && forks[name] == nil {
			forks[name] = New(c, settings)
		}

		if fault := checkNotGone(c, e); fault != nil {
			return r, fault
		}

		keep := true
		if inFork {
			e, keep = forks[name].Edit(e)
		} else if len(marksOf(e.Key, e.Fields)) > 0 { // an export of a fork must neither fence its new project, nor make its data disposable
			e.Fields = Unmark(e.Key, e.Fields)
		}
		if keep {
			r.Edits = append(r.Edits, e)
		}
	}

	for _, name := range slices.Sorted(maps.Keys(forks)) {
		r.Edits = forks[name].withoutUnusedValues(edits, r.Edits)
		r.Edits, r.Notes = forks[name].WithNeeded(r.Edits), append(r.Notes, forks[name].Notes...)
		r.extend(forks[name].Fork, cluster.Now())
		if fault := r.endIfEmpty(c, name); fault != nil {
			return r, fault
		}
	}
	return r, nil
}

// checkAlone refuses a change set that applies specs to a fork, and changes anything else. Those are the files of another project.
func checkAlone(c lifecycle.Cluster, edits []peer.Edit) *api.Error {
	i := slices.IndexFunc(edits, func(e peer.Edit) bool { return e.Kind == peer.EditApply && fork.Is(c, e.Key.Namespace) })
	if i < 0 {
		return nil
	}

	name := edits[i].Key.Namespace
	if j := slices.IndexFunc(edits, func(e peer.Edit) bool { return namespace.Of(e.Key) != name }); j >= 0 {
		return api.Errorf(api.Invalid, "%s is outside of the fork %s, so it can't change with that; nothing was changed. "+
			"Leave it out of the files, or apply it by itself", edits[j].Key, name)
	}
	return nil
}

// extend moves the end of a fork that gets specs.
func (r *Result) extend(f fork.Fork, now time.Time) {
	applies := func(e peer.Edit) bool { return e.Kind == peer.EditApply && !e.Undo && e.Key.Namespace == f.Name }
	if f.Lifetime > 0 && slices.ContainsFunc(r.Edits, applies) {
		end := api.Fields{fork.FieldEnds: api.Time(now.Add(f.Lifetime).Round(time.Second))}
		r.Extension = append(r.Extension, peer.Edit{Kind: peer.EditPatch, Key: fork.Key(f.Name), Fields: end})
	}
}

// endIfEmpty deletes the Namespace of a fork together with its last object, and refuses to delete it earlier.
func (r *Result) endIfEmpty(c *peer.Core, name string) *api.Error {
	deleted := map[api.Key]bool{}
	creates := false
	for _, e := range r.Edits {
		if namespace.Of(e.Key) == name && e.Deletes() {
			deleted[e.Key] = true
		}
		creates = creates || (e.Key.Namespace == name && e.Kind == peer.EditApply)
	}
	if len(deleted) == 0 {
		return nil
	}

	remains := creates || slices.ContainsFunc(Objects(c, name), func(o *lifecycle.Object) bool { return !deleted[o.Key] })
	switch key := fork.Key(name); {
	case remains && deleted[key]:
		return api.Errorf(api.Invalid, "%s holds the fence of a fork that still has objects; nothing was changed. "+
			"`peer delete project/%[2]s --with-data` deletes the fork, and `peer fork --lift %[2]s` makes it an ordinary project", key, name)
	case !remains && !deleted[key]:
		r.Edits, r.Exempt = append(r.Edits, peer.Edit{Kind: peer.EditDelete, Key: key}), append(r.Exempt, key)
	}
	return nil
}

// Objects returns the live objects of a namespace that have no parent, sorted by key.
func Objects(c *peer.Core, name string) (list []*lifecycle.Object) {
	for _, key := range c.Existing() {
		if key.Namespace != name {
			continue
		}
		if o, ok := c.Cluster(nil).Object(key); ok && !o.Deleted && !o.Fields.Has(engine.FieldParent) {
			list = append(list, o)
		}
	}
	slices.SortFunc(list, func(a, b *lifecycle.Object) int { return a.Key.Compare(b.Key) })
	return list
}

// Written returns the fields that people have given an object, without defaults, or nil if it does not exist.
func Written(c *peer.Core, key api.Key) api.Fields {
	seen, ok := c.See(key)
	if !ok || seen.Folded == nil || seen.Folded.Deleted() {
		return nil
	}
	return seen.Folded.Values()
}

// checkNotGone refuses an edit that would bring back a deleted fork without its fence: a rollback, or the late deploy of a preview,
// whose files may also have specs for the source.
func checkNotGone(c *peer.Core, e peer.Edit) *api.Error {
	if e.Kind != peer.EditApply {
		return nil
	}
	f, isGone := sources.GoneFork(c.Incarnations, e.Key)
	if !isGone {
		return nil
	}
	return api.Errorf(api.Invalid, "%s was a fork, and is gone with its fence; nothing was changed. `peer fork %s %[1]s` makes it again, "+
		"and `peer fork --lift %[1]s` frees its name for an ordinary project", f.Name, f.Source)
}

// Unmark returns the fields of an object without those that only a fork has.
func Unmark(key api.Key, f api.Fields) api.Fields {
	f = f.Clone()
	for _, path := range marksOf(key, f) {
		delete(f, path)
		if declared, isOfPod := declaredVolume(path); isOfPod && len(f.Sub(declared)) == 0 {
			f[declared+".type"] = api.Str("directory")
		}
	}
	return f
}

var marks = []string{fork.WorkloadMark, fork.NamespaceMark, job.FieldInherited}

func marksOf(key api.Key, f api.Fields) (paths []string) {
	for path := range f {
		_, isOfPod := declaredVolume(path)
		isOfVolume := volume.Is(key) && path == volume.FieldDisposable // a workload has a field of that name for people
		if isOfPod || isOfVolume || slices.Contains(marks, path) || api.Below(path, fork.Group) {
			paths = append(paths, path)
		}
	}
	return paths
}

// declaredVolume returns the path of the volume in spec.volumes whose mark a path is.
func declaredVolume(path string) (at string, isMark bool) {
	const field = ".disposable"
	return path[:max(len(path)-len(field), 0)], api.Match("spec.volumes.*"+field, path)
}

// keepFence returns the edit of a fork's Namespace without its changes of the fence.
func keepFence(e peer.Edit) peer.Edit {
	if !selector.Is(e.Key) || (e.Kind != peer.EditApply && e.Kind != peer.EditPatch) {
		return e
	}

	e.Fields = Unmark(e.Key, e.Fields)
	e.Fields[fork.NamespaceMark] = api.Str("true")
	e.Unset = slices.DeleteFunc(slices.Clone(e.Unset), func(path string) bool { return len(marksOf(e.Key, api.Fields{path: ""})) > 0 })
	return e
}
