package engine

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/kinds"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer/registry"
	"starling.dev/starling/peer/replica"
	"starling.dev/starling/peer/turn"
)

// Fields that link a child to its parent. The parent's loop writes them once, except for the
// revision.
const (
	FieldParent    = "spec.parent.object"
	parentSlot     = "spec.parent.slot"
	parentRevision = "spec.parent.revision"
)

// supervisor writes the children of objects.
type supervisor struct {
	turn       *turn.Turn
	replica    *replica.Replica
	catalog    *catalog
	table      *table
	membership *membership
	propagator *propagator
	evaluator  *evaluator
	recorder   *recorder
}

// relate updates the index of children, and marks the parent of a changed child for evaluation.
func (e *propagator) relate(t *tracked) {
	parent := ""
	if t.snap() != nil {
		parent = t.snap().Fields.String(FieldParent)
	}
	if parent != t.parent {
		parent = e.table.names.One(parent)
		e.table.children.remove(t.parent, t)
		e.table.children.add(parent, t)
		t.parent = parent
	}
	e.wakeParent(t)
}

func (e *propagator) wakeParent(t *tracked) {
	if t.parent == "" {
		return
	}
	key, err := kinds.Catalog().KeyFromString(t.parent)
	if err != nil {
		return
	}
	if parent := e.table.objects[crdt.Ref(key)]; parent != nil && parent.debounces(e.table.turn.Now) {
		parent.deferred = true
		e.agenda.wakes.add(time.UnixMilli(parent.debounceUntil), parent)
		return
	}
	e.table.mark(crdt.Ref(key))
}

// childrenOf returns the existing children that a loop made for one incarnation, sorted by key.
func (e *table) childrenOf(key api.Key, id, loop string) []*tracked {
	var list []*tracked
	for _, t := range e.children.existing(key.String()) {
		if t.life != 0 && !t.gone && t.snap().Fields.String(registry.FieldParentID) == id && e.madeBy(t) == loop {
			list = append(list, t)
		}
	}
	e.limit = max(e.limit, len(list)*5/4) // each evaluation of the parent reads them all
	return list
}

// madeBy returns the loop that made an object, or the author if a person made it.
func (e *table) madeBy(t *tracked) string {
	if t.life == 0 {
		return ""
	}
	return strings.TrimPrefix(t.cached().creator, api.LoopAuthor)
}

// manage runs a managing step and writes its children. If that changes a child, the step runs again
// in the same turn before its result is written, so that a result always describes a state with
// nothing left to do.
func (e *supervisor) manage(t *tracked, run lifecycle.Run, v *view) {
	if e.settleDoubles(t, run.Step) { // a name may have passed to another child
		e.table.mark(t.ref)
		return
	}

	out, children, err := run.Step.Manage(v, run.Inputs)
	changed := false
	for _, child := range children {
		did, fault := e.writeChild(t, run.Step, child)
		if fault != nil {
			err = fault
			break
		}
		changed = changed || did
	}
	if changed {
		e.table.mark(t.ref)
		return
	}
	if run.Step.Own != "" {
		e.recorder.writeOwn(t, run.Step, out)
	}
	e.recorder.write(t, run.Step, e.recorder.outcome(t, run.Step, run.Reads, out, err))
}

// setChildren brings the children of an acting step to the given list. If a child is invalid, it
// returns an error and writes nothing.
func (e *supervisor) setChildren(t *tracked, step *lifecycle.Step, children []lifecycle.Child) error {
	if e.turn.Trust.Untrusted(e.turn.Self.ID) {
		message := fmt.Sprintf("step %s creates objects, which only a manager can do; give it `where: executor`", step.Name)
		return &lifecycle.Error{Code: api.Unauthorized, Wait: true, Message: message}
	}
	kind := e.catalog.kindNamed(step.Children)
	for i := range children {
		fields, problems := e.catalog.reg.Catalog.Normalize(step.Children, children[i].Fields)
		if len(problems) == 0 {
			problems = kind.Validate(fields)
		}
		if len(problems) > 0 {
			return &lifecycle.Error{Code: api.SpecInvalid, Message: fmt.Sprintf("loop %s asks for child %d, which is not valid: %s", t.kind.Graph.StepOwner(step.Name), children[i].Slot, problems[0])}
		}
		children[i].Fields = fields
	}
	e.settleDoubles(t, step)
	for _, old := range e.table.childrenOf(api.Key(t.ref), t.snap().ID, t.kind.Graph.StepOwner(step.Name)) {
		if !slices.ContainsFunc(children, func(c lifecycle.Child) bool { return c.Key == api.Key(old.ref) }) {
			children = append(children, lifecycle.Child{Key: api.Key(old.ref), Delete: true, Note: "its loop no longer needs it"})
		}
	}
	for _, child := range children {
		if _, err := e.writeChild(t, step, child); err != nil {
			return err
		}
	}
	return nil
}

// writeChild creates, changes or deletes one child, and reports whether that took a change.
func (e *supervisor) writeChild(t *tracked, step *lifecycle.Step, child lifecycle.Child) (bool, error) {
	ref := crdt.Ref(child.Key)
	old, exists := e.table.Live(ref)
	ch := crdt.Change{Object: ref, Author: e.loopAuthor(t, step), Message: child.Note}
	current := api.Fields{}
	if exists {
		current = api.Fields(old.Values())
		ch.Incarnation, ch.Parents = old.ID(), old.Heads()
	}
	mine := current.String(FieldParent) == api.Key(t.ref).String() && current.String(registry.FieldParentID) == t.snap().ID
	switch {
	case exists && !mine:
		return false, &lifecycle.Error{Code: api.AlreadyExists, Wait: true, Message: fmt.Sprintf(
			"%s was created by %s and has the name of the pod in slot %d; delete it, or rename %s", child.Key, old.Creator(), child.Slot, api.Key(t.ref))}
	case child.Delete && !exists, !child.Delete && child.Fields == nil:
		return false, nil
	case child.Delete:
		ch.Ops = []crdt.Op{{Kind: crdt.OpDelete}}
	default:
		ch.Ops = e.childOps(t, child, current, exists)
	}
	if len(ch.Ops) == 0 {
		return false, nil
	}
	if fault := replica.Legible(&ch); fault != nil {
		return false, &lifecycle.Error{Code: fault.Code, Message: fmt.Sprintf("loop %s asks for child %d, which is too large: %s", t.kind.Graph.StepOwner(step.Name), child.Slot, fault.Message)}
	}
	e.propagator.Record(ch)
	if o := e.table.objects[ref].snap(); o != nil && !child.Delete {
		e.declare(t, o, t.kind.Graph.StepOwner(step.Name))
	}
	return true, nil
}

func (e *supervisor) loopAuthor(t *tracked, step *lifecycle.Step) string {
	return api.LoopAuthor + t.kind.Graph.StepOwner(step.Name)
}

// childOps returns the operations that lead to the child's desired spec. They name the parent's
// revision, which is no reason to write a child that stays the same.
func (e *supervisor) childOps(t *tracked, child lifecycle.Child, current api.Fields, exists bool) []crdt.Op {
	wanted := child.Fields.Clone()
	wanted[FieldParent] = api.Str(api.Key(t.ref).String())
	wanted[registry.FieldParentID] = api.Str(t.snap().ID)
	wanted[parentSlot] = api.Int(child.Slot)
	delete(current, parentRevision)
	ops := registry.Ops(api.EditsForApply(current, wanted))
	if len(ops) > 0 {
		ops = append(ops, crdt.Op{Kind: crdt.OpSet, Path: parentRevision, Value: api.Int(int64(cmp.Or(child.Revision, t.snap().Rev)))})
	}
	if !exists {
		ops = append([]crdt.Op{{Kind: crdt.OpCreate}}, ops...)
	}
	return ops
}

// deleteLife deletes one incarnation of a name. It returns false if that does not exist or is already deleted.
func (e *supervisor) deleteLife(ref crdt.Ref, id crdt.ID, author, note string) bool {
	for _, o := range e.replica.State().Incarnations(ref) {
		if o.ID() == id && !o.Deleted() {
			e.propagator.Record(crdt.Change{
				Object: ref, Incarnation: id, Parents: o.Heads(), Author: author, Message: note, Ops: []crdt.Op{{Kind: crdt.OpDelete}},
			})
			return true
		}
	}
	return false
}

// disowns reports whether undoing a step begins with its children.
func (e *supervisor) disowns(t *tracked, step *lifecycle.Step) bool {
	if step.Manage != nil || step.Children == "" {
		return step.Manage != nil
	}
	return len(e.table.childrenOf(api.Key(t.ref), t.snap().ID, t.kind.Graph.StepOwner(step.Name))) > 0
}

// disown undoes a managing step: it deletes the children, and marks the step undone once none is left.
func (e *supervisor) disown(t *tracked, run lifecycle.Run) {
	left := e.table.childrenOf(api.Key(t.ref), t.snap().ID, t.kind.Graph.StepOwner(run.Step.Name))
	for _, child := range left {
		e.deleteChild(child, e.loopAuthor(t, run.Step), api.Key(t.ref).String()+" deletes its children")
	}
	if len(left) > 0 {
		return
	}

	undone := crdt.Register{Phase: crdt.PhaseUndone, Reads: run.Reads}
	for path, value := range run.Step.Remaining(t.snap().Results[run.Step.Name].Outputs) { // the order has no effect
		put(&undone.Outputs, path, value)
	}
	e.recorder.write(t, run.Step, undone)
}

func (e *supervisor) deleteChild(child *tracked, author, note string) {
	if o, ok := e.table.Live(child.ref); ok {
		e.deleteLife(child.ref, o.ID(), author, note)
	}
}

// reap deletes the children of a parent's incarnation that is over. Such children appear when a partition
// hides the deletion of the parent. Children of an unknown parent stay, since the parent may still arrive.
func (e *supervisor) reap(t *tracked) {
	if len(e.table.children) == 0 || len(e.table.children[api.Key(t.ref).String()]) == 0 || !e.membership.executes(t) {
		return
	}
	current := ""
	if t.life != 0 && !t.snap().Deleted {
		current = t.snap().ID
	}
	for _, child := range e.table.children.existing(api.Key(t.ref).String()) {
		if child.snap() == nil || child.snap().Deleted || child.snap().Fields.String(registry.FieldParentID) == current {
			continue
		}
		if o, ok := e.replica.State().Object(child.ref); ok && e.table.over(t.ref, child.snap().Fields.String(registry.FieldParentID)) {
			e.deleteChild(child, o.Creator(), api.Key(t.ref).String()+" is gone")
		}
	}
}

// over reports whether an incarnation is known, and was deleted or lost its name.
func (e *table) over(ref crdt.Ref, id string) bool {
	o := e.life(ref, id)
	return o != nil && (o.Deleted() || !o.HoldsName())
}
