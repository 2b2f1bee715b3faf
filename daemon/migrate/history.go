package migrate

import (
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/daemon/migrate/legacy"
	"starling.dev/starling/peer/registry"
)

const fieldParentID = registry.FieldParentID

// translate returns the key and the fields of a stored object in today's form.
func translate(ref crdt.Ref, old api.Fields) (api.Key, api.Fields) {
	t := legacy.TranslateStored(ref.Kind, ref.Name, old)
	return api.Key{Kind: t.Kind, Namespace: ref.Namespace, Name: ref.Name}, t.Fields
}

// translate is like the function, and gives a child the new ID of its parent.
func (c *converter) translate(ref crdt.Ref, old api.Fields) (api.Key, api.Fields) {
	key, fields := translate(ref, old)
	if id, ok := c.ids[fields.String(fieldParentID)]; ok {
		fields[fieldParentID] = api.Str(id)
	}
	return key, fields
}

// object is an incarnation in the new log.
type object struct {
	log *signedLog
	ref crdt.Ref
	id  crdt.ID // zero until it is created
}

// now returns the object with all changes so far.
func (o *object) now() *crdt.Object {
	current, _ := o.log.state.Incarnation(o.ref, o.id) // its creation took effect
	return current
}

// write appends a change that has its parents, its author and its operations.
func (o *object) write(c crdt.Change) (crdt.ID, error) {
	c.Object, c.Incarnation = o.ref, o.id
	if o.id.IsZero() {
		c.Ops = append([]crdt.Op{{Kind: crdt.OpCreate}}, c.Ops...)
	}
	id, err := o.log.write(c)
	if o.id.IsZero() {
		o.id = id
	}
	return id, err
}

// writeHistory writes the revisions of an old incarnation again, with the same parents, numbers, authors, notes and times.
func (c *converter) writeHistory(old *crdt.Object) (*object, error) {
	key, _ := translate(old.Ref(), nil)
	o := &object{log: c.log, ref: crdt.Ref(key)}

	// successors maps each old change to the new changes that stand for it: its copy, or those of its parents.
	successors := map[crdt.ID][]crdt.ID{}
	for _, rev := range effective(old) {
		change := crdt.Change{Author: rev.Author, HLC: rev.HLC, Set: rev.Set, Message: rev.Message}
		for _, parent := range rev.Parents {
			change.Parents = append(change.Parents, successors[parent]...)
		}
		slices.SortFunc(change.Parents, crdt.ID.Compare)
		change.Parents = slices.Compact(change.Parents)
		successors[rev.Change] = change.Parents

		var err error
		if change.Ops, err = c.opsOf(old, rev); err != nil {
			return nil, err
		}
		if len(change.Ops) == 0 && !o.id.IsZero() {
			continue
		}
		id, err := o.write(change)
		if err != nil {
			return nil, err
		}
		successors[rev.Change] = []crdt.ID{id}
	}
	return o, nil
}

// effective returns the history of an incarnation. Edits that its deletion did not know are left out, since they are
// also in the history of the incarnation that they revived.
func effective(o *crdt.Object) []crdt.Rev {
	revs := o.Revs()
	deletes := func(rev crdt.Rev) bool { return rev.Deletes && rev.Refused == "" }
	end := slices.IndexFunc(revs, deletes)
	if end < 0 {
		return revs
	}

	known := map[crdt.ID]bool{revs[end].Change: true}
	for _, rev := range slices.Backward(revs) {
		for _, parent := range rev.Parents {
			known[parent] = known[parent] || known[rev.Change]
		}
	}
	return slices.DeleteFunc(revs, func(rev crdt.Rev) bool { return !known[rev.Change] })
}

// opsOf returns the operations that have the effect of an old change.
func (c *converter) opsOf(old *crdt.Object, rev crdt.Rev) ([]crdt.Op, error) {
	if rev.Refused != "" {
		return nil, nil
	}
	if rev.Deletes {
		return []crdt.Op{{Kind: crdt.OpDelete}}, nil
	}

	fields, err := old.SpecAt(rev.Parents...)
	if err != nil {
		return nil, err
	}
	var before api.Fields
	if len(rev.Parents) > 0 {
		_, before = c.translate(old.Ref(), fields)
	}
	registry.Apply(fields, rev.Ops)
	key, after := c.translate(old.Ref(), fields)
	edits := api.Diff(before, after)

	// A write of an unchanged value may settle a conflict, so it stays.
	for _, op := range rev.Ops {
		if op.Kind == crdt.OpSet && before[op.Path] == op.Value && after[op.Path] == op.Value {
			edits = append(edits, api.FieldDiff{Path: op.Path, New: op.Value})
		}
	}

	// Only a write to the spec gets a number. A roll used to be one, and later revisions must keep their numbers.
	writesSpec := slices.ContainsFunc(edits, func(e api.FieldDiff) bool { return api.Below(e.Path, "spec") })
	if rev.IsRev && !writesSpec && len(rev.Parents) > 0 {
		path := legacy.IdleField(key.Kind)
		edits = append(edits, api.FieldDiff{Path: path, New: after[path]})
	}
	return registry.Ops(edits), nil
}
