package engine

import (
	"maps"
	"slices"
	"time"

	"starling.dev/starling/crdt"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/peer/replica"
	"starling.dev/starling/peer/turn"
)

// loader makes the engine know the objects of a checkpoint by their notes, until it evaluates them.
type loader struct {
	turn       *turn.Turn
	replica    *replica.Replica
	catalog    *catalog
	table      *table
	router     *router
	propagator *propagator

	// noted holds the notes of the checkpoint until begin.
	noted []noted
	// unseen lists the objects of which only notes are believed, sorted by key. Some of them may have
	// been evaluated since.
	unseen []*tracked
}

// noteOf returns the engine's current facts about an object, without decoding it.
func (e *loader) noteOf(t *tracked) Note {
	_, moved := e.router.moved[t.ref]
	return Note{Life: t.life, Gone: t.gone, Moved: moved || e.indexed(t), Placed: t.placed, Reserved: t.reserved, Parent: t.parent}
}

// indexed reports whether others may look for an object in an index that a note can't restore.
func (e *loader) indexed(t *tracked) bool {
	if t.unique != "" {
		return true
	}
	if t.mayNeed == "" || len(t.needs) > 1 {
		return t.needs != nil
	}
	return e.table.objects[crdt.Ref(volume.Key(t.ref.Namespace, t.mayNeed))] != nil
}

// facts computes the correct note of an object from its folded state.
func (e *loader) facts(t *tracked) Note {
	n := Note{Gone: t.gone}
	o, ok := e.replica.State().Object(t.ref)
	if !ok {
		return n
	}
	n.Life, n.Moved = lifeOf(o), e.router.routed(t) != [4]string{} || e.indexed(t)
	n.Placed, n.Reserved = e.table.placement(t)
	n.Parent = t.snap().Fields.String(FieldParent)
	return n
}

// Notes returns a function that encodes each object's note for a checkpoint.
func (e *Engine) Notes() func(crdt.Ref) string {
	recent := e.replica.Recent()
	return func(ref crdt.Ref) string {
		t := e.table.objects[ref]
		if t == nil {
			return ""
		}
		n := e.loader.noteOf(t)
		n.Recent = recent[ref]
		return n.Encode()
	}
}

// noted is an object from a checkpoint, with its note.
type noted struct {
	ref crdt.Ref
	Note
}

// noteRead decodes an object's note from a checkpoint, and reports whether some of the object's
// results are among the latest.
func (e *loader) noteRead(ref crdt.Ref, text string) (recent bool, err error) {
	n, err := DecodeNote(text)
	e.noted = append(e.noted, noted{ref, n})
	return n.Recent, err
}

// begin learns of all objects at the start, either by evaluating them or by believing the notes of
// the checkpoint. Changed are those that the notes don't cover; resumed is false if no note counts.
func (e *loader) begin(changed map[crdt.Ref]bool, resumed bool) {
	list := e.noted
	if e.noted = nil; !resumed {
		list = nil
	}
	if len(e.table.objects) == 0 {
		e.table.objects = make(map[crdt.Ref]*tracked, len(list)+len(changed))
	}
	for i := range list {
		if n := &list[i]; !e.believable(n) {
			changed[n.ref] = true
		}
	}
	for _, ref := range slices.SortedFunc(maps.Keys(changed), compareRefs) {
		e.propagator.Changed(ref)
	}
	for i := range list {
		if n := &list[i]; !changed[n.ref] {
			e.believe(n)
		}
	}
}

// believable reports whether the start can rely on the note and evaluate the object later.
func (e *loader) believable(n *noted) bool {
	kind, builtIn := e.catalog.builtin[n.ref.Kind]
	return builtIn && kind.Reserve != nil && !n.Moved && n.Life != 0
}

// believe adopts a note. Objects that run here, or nowhere, are evaluated first; all others later.
func (e *loader) believe(n *noted) {
	t := e.table.track(n.ref)
	t.life, t.gone, t.unseen = n.Life, n.Gone, true
	t.placed, t.reserved, t.parent = e.table.names.One(n.Placed), n.Reserved, e.table.names.One(n.Parent)
	e.table.children.add(t.parent, t)
	e.table.placed.add(t.placed, t)
	e.table.usage[t.placed] = e.table.usage[t.placed].Add(n.Reserved)
	if !t.gone && (t.placed == "" || t.placed == e.turn.Self.Name) {
		e.table.mark(n.ref)
		return
	}
	e.unseen = append(e.unseen, t)
}

const (
	// lookedAtOnce is the number of unseen objects that are marked at once when the engine is idle.
	lookedAtOnce = 64
	// lookPause is the pause after that, which leaves time for other work.
	lookPause = time.Millisecond
)

// look marks the next objects that were not evaluated since the start.
func (e *loader) look() {
	for n := 0; n < lookedAtOnce && len(e.unseen) > 0; {
		t := e.unseen[0]
		if e.unseen = e.unseen[1:]; t.unseen && !t.marked {
			e.table.mark(t.ref)
			n++
		}
	}
	if len(e.unseen) == 0 {
		e.unseen = nil
	}
}

// nextLook returns the time of the next look, zero if no object is unseen.
func (e *loader) nextLook() time.Time {
	if len(e.unseen) == 0 {
		return time.Time{}
	}
	return e.turn.Now.Add(lookPause)
}

// seen checks an object's note when the object is first evaluated.
func (e *loader) seen(t *tracked) {
	if !t.unseen {
		return
	}
	t.unseen = false
	e.propagator.indexNeeds(t)
	e.propagator.indexKin(t)
	e.propagator.indexTerms(t)
	e.propagator.indexVacating(t)
	said, is := e.noteOf(t), e.facts(t)
	if !is.Equal(&said) {
		t.warm = nil // makes refresh account for the object again
		e.propagator.Changed(t.ref)
	}
}

// maxNames bounds the number of shared names of machines and parents.
const maxNames = 1 << 16
