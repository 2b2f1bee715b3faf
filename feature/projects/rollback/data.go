package rollback

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/deployment"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/engine"
)

// Restore is a change set that returns to a point.
type Restore struct {
	// Edits is the whole change set. Specs holds those of its edits that change a spec or delete an object.
	Edits, Specs []peer.Edit
	// Halted holds the workloads whose pods stop meanwhile, sorted.
	Halted []api.Key
	// Warnings name the programs that may be newer than the data.
	Warnings []string
}

// WithData returns the change set that restores the specs and the data of a point. id must be unique. The change set is a point
// itself, whose snapshots are the data that it sets aside.
func WithData(c *peer.Core, p Point, id string, now time.Time) (Restore, *api.Error) {
	volumes, fault := p.volumes(c)
	if fault != nil {
		return Restore{}, fault
	}
	r, revised, fault := p.specs(c)
	if fault = cmp.Or(fault, reachable(c, r.Halted)); fault != nil {
		return Restore{}, fault
	}
	if silent := c.View().Silent; len(silent) > 0 {
		r.Warnings = append(r.Warnings, silent[0].Machine+" is silent; if it still runs the newer program, that may reach the restored data")
	}

	restore := volume.Restore{ID: id, Workloads: r.Halted}
	for i, v := range volumes {
		aside := volume.Request{Machine: v.Home(), From: host.FromVersion + v.Version()}
		mark := Mark(v.Key, volume.Snapshot{Request: aside, Time: now})
		mark.Fields[volume.FieldRequest], mark.Fields[volume.FieldRestore] = v.Ask(p.Snapshots[i].Request), restore.OfVolume(v)
		r.Edits, restore.Volumes = append(r.Edits, mark), append(restore.Volumes, v.Key)
	}
	r.Edits = append(r.Edits, withHalts(c, r.Specs, revised, restore)...)
	return r, nil
}

// volumes returns the point's volumes. It fails unless all can continue from other data now.
func (p Point) volumes(c *peer.Core) (list []volume.State, fault *api.Error) {
	for _, s := range p.Snapshots {
		o, exists := c.Cluster(nil).Object(s.Volume)
		if !exists || o.Deleted {
			return nil, api.Errorf(api.NotFound, "%s was deleted; nothing was changed. Bring it back first, with `peer rollback %[1]s`", s.Volume)
		}
		v := volume.Of(o)
		if why := Busy(c, v); why != "" {
			return nil, api.Errorf(api.Conflict, "%s can't be restored now, since %s; nothing was changed. See `peer why %[1]s`", v.Key, why)
		}
		list = append(list, v)
	}
	return list, nil
}

// specs returns a restore without its Edits, and the objects that have had other specs since the point. It covers the objects of the
// change set, and all that use the volumes: a database that was upgraded later may not read its older files.
func (p Point) specs(c *peer.Core) (r Restore, revised []api.Key, fault *api.Error) {
	var others []api.Key
	r.Halted = slices.Clone(p.Halts)
	for _, s := range p.Snapshots {
		all, certain := users(c, s.Volume) // a member's word may halt a workload, but not change its spec
		r.Halted, others = append(r.Halted, all...), append(others, certain...)
	}

	for _, key := range c.Keys() {
		edit, found, fault := p.undo(c, key, slices.Contains(others, key))
		if fault != nil {
			return r, nil, fault
		}
		if !found {
			if slices.Contains(others, key) {
				r.Warnings = append(r.Warnings, key.String()+" had no spec at that time, so it restarts with its current one")
			}
			continue
		}
		if volume.Is(key) && edit.Kind == peer.EditDelete {
			r.Warnings = append(r.Warnings, key.String()+" did not exist then, and is kept with its data")
			continue
		}

		if seen, ok := c.See(key); ok && seen.Folded != nil && seen.Folded.Number() != edit.Restores {
			revised = append(revised, key)
		}
		if ChangesSpec(c, edit) {
			r.Warnings = append(r.Warnings, pinImages(c, edit)...)
			r.Specs = append(r.Specs, edit)
		}
		changes := func(path string) bool {
			now, exists := c.Cluster(nil).Object(key)
			return !exists || now.Fields[path] != edit.Fields[path]
		}
		r.Halted = append(r.Halted, Affected(c, key, changes)...)
	}

	slices.SortFunc(r.Halted, api.Key.Compare)
	r.Halted = slices.Compact(r.Halted)
	return r, revised, nil
}

// undo returns the edit that gives an object its spec of the point. Unless it uses a volume, the point or a retry must have changed it.
func (p Point) undo(c *peer.Core, key api.Key, usesVolume bool) (edit peer.Edit, found bool, fault *api.Error) {
	incarnations := c.Incarnations(key)
	of := func(i int, edit peer.Edit) peer.Edit {
		if i < len(incarnations)-1 {
			edit.Restores = 0 // the numbers are those of another object
		}
		return edit
	}

	for i, o := range slices.Backward(incarnations) {
		rev, changed := p.changeOf(o)
		if changed && !(volume.Is(key) && IsMark(rev)) {
			edit, fault = Undo(key, o, rev)
			return of(i, edit), true, fault
		}
	}
	if slices.ContainsFunc(incarnations, p.retriesChange) {
		edit, fault = At(c, key, p.stamp)
		return edit, true, fault
	}
	if !usesVolume {
		return peer.Edit{}, false, nil
	}

	for i, o := range slices.Backward(incarnations) {
		if heads := o.HeadsAt(p.stamp); len(heads) > 0 && o.Values()[engine.FieldParent] == "" {
			edit, fault = To(key, o, heads)
			return of(i, edit), true, fault
		}
	}
	return peer.Edit{}, false, nil
}

// ChangesSpec reports whether an edit of [Undo] has an effect.
func ChangesSpec(c *peer.Core, e peer.Edit) bool {
	seen, ok := c.See(e.Key)
	exists := ok && seen.Object != nil && !seen.Object.Deleted
	if e.Kind == peer.EditDelete || !exists {
		return exists == (e.Kind == peer.EditDelete)
	}
	return len(api.EditsForApply(seen.Folded.Values(), e.Fields)) > 0
}

// withHalts returns the edits of the specs, with the restore in those of the workloads, and patches for its other workloads.
func withHalts(c *peer.Core, specs []peer.Edit, revised []api.Key, r volume.Restore) []peer.Edit {
	edits := slices.Clone(specs)
	for _, key := range r.Workloads {
		i := slices.IndexFunc(edits, func(e peer.Edit) bool { return e.Key == key })
		fields := api.Fields{volume.FieldRestore: r.OfWorkload(revisionAfter(c, key, i >= 0))}
		o, exists := c.Cluster(nil).Object(key)
		if exists = exists && !o.Deleted; exists && slices.Contains(revised, key) {
			CompleteRollout(o, fields)
		}

		switch {
		case i < 0 && exists:
			edits = append(edits, peer.Edit{Kind: peer.EditPatch, Key: key, Fields: fields})
		case i >= 0 && edits[i].Kind == peer.EditApply:
			maps.Copy(fields, edits[i].Fields)
			edits[i].Fields = fields
		}
	}
	return edits
}

// revisionAfter returns the revision that a workload has after the restore, or 0 if that creates it.
func revisionAfter(c *peer.Core, key api.Key, changed bool) uint64 {
	seen, ok := c.See(key)
	switch {
	case !ok || seen.Folded == nil || seen.Folded.Deleted():
		return 0
	case changed:
		return seen.Folded.Number() + 1
	}
	return seen.Folded.Number()
}

// CompleteRollout gives all pods of a deployment its restored spec. Otherwise some would get the revision before that.
func CompleteRollout(o *lifecycle.Object, fields api.Fields) {
	if o.Fields.Has(deployment.FieldPercent) && o.Fields.Int(deployment.FieldPercent) < 100 {
		fields[deployment.FieldPercent] = api.Int(100)
	}
	if o.Fields.Bool(deployment.FieldPaused) {
		fields[deployment.FieldPaused] = api.Bool(false)
	}
}

// reachable fails if a pod of the workloads is on a silent machine. The restore would stop all others, and then wait for that one.
func reachable(c *peer.Core, workloads []api.Key) *api.Error {
	cluster := c.Cluster(nil)
	for _, o := range c.Objects(podKind) {
		machine := o.Status().String("status.machine")
		if machine == "" || !cluster.Belongs(machine) || cluster.Member(machine).Alive || pod.Finished(o, cluster) {
			continue
		}
		if slices.Contains(workloads, workloadOf(c, o)) {
			return api.Errorf(api.MachineUnreachable, "%s has to stop first, and its machine %s is silent; nothing was changed. "+
				"Bring the machine back, or remove it", o.Key, machine)
		}
	}
	return nil
}
