package explain

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/kinds"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/lifecycle/finding"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/engine"
	"starling.dev/starling/peer/sources"
)

// This file explains the actions of people: stops, deletions, removals and concurrent edits.

// act is a change by an author, with the way to undo it.
type act struct {
	author string
	at     time.Time
	undo   finding.Remedy
}

// lastAct returns the last effective change of an object that matches.
func lastAct(o *crdt.Object, matches func(crdt.Rev) bool) (act, bool) {
	for _, r := range slices.Backward(o.Revs()) {
		if r.Refused == "" && matches(r) {
			return act{author: r.Author, at: time.UnixMilli(crdt.Millis(r.HLC))}, true
		}
	}
	return act{}, false
}

// authorOf returns who last changed a field at or below a path, or "".
func authorOf(s engine.Seen, path string) string {
	if s.Folded == nil {
		return ""
	}

	last, _ := lastAct(s.Folded, func(r crdt.Rev) bool {
		return slices.ContainsFunc(r.Ops, func(op crdt.Op) bool { return op.Path == path || api.Below(op.Path, path) })
	})
	return last.author
}

// edited implements [lifecycle.Scene.Edited].
func (e *Explainer) edited(key api.Key, paths ...string) (created, changed time.Time) {
	if s, ok := e.See(key); ok && s.Folded != nil && e.revs[key] == nil {
		e.revs[key] = s.Folded.Revs()
	}

	written := map[string]bool{}
	for _, r := range e.revs[key] {
		at := time.UnixMilli(crdt.Millis(r.HLC))
		if created.IsZero() {
			created = at
		}

		for _, op := range r.Ops {
			if r.Refused != "" || !slices.ContainsFunc(paths, func(path string) bool { return op.Path == path || api.Below(op.Path, path) }) {
				continue
			}
			if written[op.Path] {
				changed = at
			}
			written[op.Path] = true
		}
	}
	return created, changed
}

// switchedOff returns the change that has set an object's target to one at which it is down.
func (e *Explainer) switchedOff(s engine.Seen) (act, bool) {
	if s.Folded == nil || !s.Kind.Down(s.Eval.Goal) {
		return act{}, false
	}

	a, ok := lastAct(s.Folded, func(r crdt.Rev) bool {
		return slices.ContainsFunc(r.Ops, func(op crdt.Op) bool { return op.Path == "lifecycle.target" })
	})
	a.undo = finding.Run("If it should work, run %s.", "peer start "+s.Object.Key.String())
	if s.Kind.Table.IsMachine {
		a.undo = finding.Run("If it should take pods, run %s.", "peer machine resume "+s.Object.Key.Name)
	}
	return a, ok
}

// lastDeletion returns the last incarnation of an object and the act that has deleted it, or false.
func lastDeletion(c *peer.Core, key api.Key) (*crdt.Object, act, bool) {
	lives := c.Incarnations(key)
	if len(lives) == 0 || !lives[len(lives)-1].Deleted() {
		return nil, act{}, false
	}

	last := lives[len(lives)-1]
	a, ok := lastAct(last, func(r crdt.Rev) bool { return r.Deletes })
	return last, a, ok
}

// deleted says who deleted an object, or returns false if the log does not know of that.
func (e *Explainer) deleted(key api.Key) (finding.Finding, bool) {
	_, a, ok := lastDeletion(e.core, key)
	if !ok {
		return finding.Finding{}, false
	}

	f := finding.Finding{Object: key, Since: a.at, Sentence: fmt.Sprintf("%s deleted %s %s ago", a.author, key, e.scene.Ago(a.at))}
	if isPerson(a.author) && !e.core.Catalog().Table(key.Kind).Sealed {
		f.Remedy = finding.Run("If that was a mistake, %s brings it back.", "peer rollback "+key.String())
	}
	return f, true
}

// stoppedOrDeleted says who has deleted or stopped the object that a spec names, or returns false.
func stoppedOrDeleted(e *Explainer, name string) (finding.Finding, bool) {
	key, err := e.scene.Parse(name)
	if err != nil || e.hidden(key) {
		return finding.Finding{}, false
	}

	s, exists := e.See(key)
	if !exists || s.Object.Deleted {
		return e.deleted(key)
	}
	a, stopped := e.switchedOff(s)
	sentence := fmt.Sprintf("%s set that target %s ago", a.author, e.scene.Ago(a.at))
	return finding.Finding{Sentence: sentence, Since: a.at, Remedy: a.undo}, stopped && s.Kind.Down(s.Kind.Goal(s.Object.Fields))
}

// Missing explains the end of an object that no longer exists. It returns false if the log has no trace of it.
func (e *Explainer) Missing(key api.Key) (finding.Finding, bool) {
	if _, was := e.core.Trust().Former(key.Name); was && Expelled(e.core, key) {
		f := e.removed(key)
		f.Remedy = finding.Remedy{}
		return f, true
	}

	f, known := e.deleted(key)
	if gone, was := sources.GoneFork(e.core.Incarnations, key); known && was {
		f.Sentence += fmt.Sprintf("; %s was a fork of %s, and is gone", gone.Name, gone.Source)
		f.Remedy = finding.Run("%s makes a new one.", "peer fork "+gone.Source+" "+gone.Name)
		return f, true
	}
	if remains := explainerOf(key.Kind).Remains; known && remains != "" {
		f.Sentence += "; " + remains
	}
	return f, known
}

// Expelled reports whether the object describes a machine that is no longer a member.
func Expelled(c *peer.Core, key api.Key) bool {
	_, member := c.IDOf(key.Name)
	return kinds.Catalog().Table(key.Kind).IsMachine && !member
}

// removed describes the object of a machine that is no longer a member.
func (e *Explainer) removed(key api.Key) finding.Finding {
	m, was := e.core.Trust().Former(key.Name)
	if !was {
		return finding.Finding{
			Object: key, Code: api.MachineRemoved, Machine: key.Name,
			Sentence: fmt.Sprintf("%s has an object, but is not a member of the cluster", key),
			Remedy: finding.Run("If it has yet to join, as after a migration, run %s. Otherwise delete it with `peer delete "+key.String()+"`.",
				"peer invite"),
		}
	}

	f := finding.Finding{
		Object: key, Code: api.MachineRemoved, Machine: key.Name,
		Sentence: fmt.Sprintf("%s was removed from the cluster (%s)", key, cmp.Or(m.Reason, "no reason given")),
	}
	if _, left := e.See(key); left {
		f.Sentence += ", and only its object is left"
		f.Remedy = finding.Run("Delete it with %s.", "peer delete "+key.String())
	}
	return f
}

// Conflict is a field that people have edited concurrently, with the competing values.
type Conflict struct {
	Path  string
	Sides []string
}

// Conflicts returns the conflicts of an object. The path is "spec" for an invalid merge, and "name" for a second creation.
func Conflicts(s engine.Seen) (list []Conflict) {
	if s.Folded == nil {
		return nil
	}

	for _, c := range s.Folded.Conflicts() {
		out := Conflict{Path: c.Path}
		for _, side := range c.Sides {
			value := cmp.Or(side.Value, "(removed)")
			out.Sides = append(out.Sides, fmt.Sprintf("%s by %s (revision %s)", value, side.Author, s.Folded.RevName(side.Change)))
		}
		list = append(list, out)
	}

	if len(s.Invalid) > 0 {
		c := Conflict{Path: "spec"}
		for _, p := range s.Invalid {
			c.Sides = append(c.Sides, "the merged spec is invalid and is not used: "+p.String())
		}
		list = append(list, c)
	}

	for _, l := range s.Folded.Losers() {
		list = append(list, Conflict{Path: "name", Sides: []string{fmt.Sprintf("%s also created this object, as %s, which is ignored. "+
			"The next apply, edit or rollback confirms the current one; a deletion deletes both", l.Creator, l.ID)}})
	}
	return list
}

// explainerOf returns the explainer of a built-in kind, or else an empty one.
func explainerOf(kind string) lifecycle.Explainer {
	for _, k := range kinds.All() {
		if k.Table.Name == kind {
			return k.Explainer
		}
	}
	return lifecycle.Explainer{}
}
