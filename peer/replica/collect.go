package replica

import (
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/peer/wire"
)

// This file collects incarnations that loops made, once they are deleted, undone, and past a
// hold. Only stubs stay in the log. First the machine that wrote the creation covers it, which ends
// the incarnation for all peers (crdt.State.Collect). Then every machine covers its other entries
// about it, and states which creations that presumes.

// Lifecycles tells the compaction which objects have come to their end. The engine implements it.
type Lifecycles interface {
	// Finished reports whether a deleted incarnation needs no more work here.
	Finished(o *crdt.Object) bool
	// Collectable reports whether, in addition, nothing made for the incarnation is left here, and no
	// child may still have to find out that its parent was deleted.
	Collectable(o *crdt.Object) bool
	// Ended calls visit with each name that may have a collectable incarnation.
	Ended(visit func(crdt.Ref))
	// Collected is called after an incarnation was dropped from the state.
	Collected(o *crdt.Object)
}

// collectedPrefix begins the keys of collected incarnations. A key is deleted once this machine has
// covered its own entries about the incarnation.
const collectedPrefix = "collected/"

func isLoop(author string) bool { return strings.HasPrefix(author, api.LoopAuthor) }

// settles reports whether a covered entry that was folded earlier can be ignored now. If the entry
// created an incarnation, settles collects that.
func (k *compaction) settles(ch wire.Change) bool {
	ch.At.Machine = k.c.journal.machine(ch.At.Actor)
	switch {
	case !ch.Readable || k.c.journal.state.Void(ch.Change, ch.ID):
		return true
	case ch.Incarnation.IsZero():
		return k.collect(ch)
	}
	return k.superseded(ch)
}

// collect drops an incarnation whose creation is covered. It waits while the incarnation is being
// undone here. It also drops a live one: either its deletion was covered before it arrived, or
// its machine withdrew it.
func (k *compaction) collect(ch wire.Change) bool {
	o, ok := k.c.journal.state.Incarnation(ch.Object, ch.ID)
	if !ok {
		return false
	}
	remember := func() { k.remember(ch.ID, crdt.SegmentOf(ch.At.Actor, ch.At.Seq)) }
	if o.Deleted() && !k.lifecycles.Finished(o) {
		remember() // the next start folds the log without it
		return false
	}
	if !k.c.journal.state.Collect(ch.Object, ch.ID) {
		return false
	}
	remember()
	k.collected[ch.ID] = crdt.SegmentOf(ch.At.Actor, ch.At.Seq)
	k.lifecycles.Collected(o)
	return true
}

// passed drops the changes that wait for a covered entry, since it is never folded.
func (k *compaction) passed(s crdt.Segment, id crdt.ID) {
	if !id.IsZero() && k.c.journal.state.Abandon(id) { // changes that lack no other change wait for the zero ID
		k.collected[id] = s
		k.remember(id, s)
	}
}

// remember saves a collected incarnation and the segment of its creation.
func (k *compaction) remember(id crdt.ID, s crdt.Segment) {
	k.c.turn.Save(collectedPrefix+hex.EncodeToString(id[:]), binary.BigEndian.AppendUint64(slices.Clone(s.Actor[:]), s.N))
}

// loadCollected reads an incarnation that was collected before the restart.
func (k *compaction) loadCollected(key string, value []byte) error {
	name, ok := strings.CutPrefix(key, collectedPrefix)
	if !ok {
		return nil
	}
	raw, err := hex.DecodeString(name)
	var id crdt.ID
	var s crdt.Segment
	if err != nil || copy(id[:], raw) != len(id) || len(value) != len(s.Actor)+8 {
		return fmt.Errorf("key %q is damaged", key)
	}
	copy(s.Actor[:], value)
	s.N = binary.BigEndian.Uint64(value[len(s.Actor):])
	k.collected[id] = s
	return nil
}

// endPass forgets the incarnations for which a pass has found all entries.
func (k *compaction) endPass(p *pass) {
	for id := range p.of { // the order has no effect
		delete(k.collected, id)
	}
	for _, id := range slices.SortedFunc(maps.Keys(p.of), crdt.ID.Compare) {
		k.c.turn.Save(collectedPrefix+hex.EncodeToString(id[:]), nil)
	}
}

// presumes returns the covered creations on which a statement about a segment depends.
func (k *compaction) presumes(p *pass, s crdt.Segment) (all []crdt.Presumed) {
	counts := map[crdt.Segment]uint64{}
	if l := k.segments[s]; l != nil {
		for _, st := range l.said {
			for _, old := range st.Presumes {
				counts[old.Segment] = max(counts[old.Segment], old.Count)
			}
		}
	}
	for creation := range p.founded[s] {
		if l := k.segments[creation]; l != nil {
			counts[creation] = l.covered.Len()
		}
	}
	for _, other := range sortedSegments(counts) {
		all = append(all, crdt.Presumed{Segment: other, Count: counts[other]})
	}
	return all
}

// due reports whether there is anything new to collect.
func (k *compaction) due(hold time.Duration) (due bool) {
	o := &k.own
	due = len(k.collected) > 0
	considered := map[crdt.ID]bool{}
	k.lifecycles.Ended(func(ref crdt.Ref) {
		for _, life := range k.c.journal.state.Incarnations(ref) {
			if id := life.ID(); o.considered[id] || k.over(ref, id, hold) {
				due = due || !o.considered[id]
				considered[id] = true
			}
		}
	})
	o.considered = considered
	return due
}

// ends reports whether a change created an incarnation that may be collected.
func (k *compaction) ends(ch wire.Change, hold time.Duration) bool {
	return ch.Incarnation.IsZero() && isLoop(ch.Author) && k.over(ch.Object, ch.ID, hold)
}

// over reports whether an incarnation ended at least hold ago and can be collected.
func (k *compaction) over(ref crdt.Ref, created crdt.ID, hold time.Duration) bool {
	latest, ended := k.c.journal.state.Ended(ref, created, k.written)
	if !ended || crdt.Millis(latest) > k.c.turn.Now.Add(-hold).UnixMilli() {
		return false
	}
	o, ok := k.c.journal.state.Incarnation(ref, created)
	return ok && k.lifecycles.Collectable(o)
}
