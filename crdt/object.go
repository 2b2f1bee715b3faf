package crdt

import (
	"cmp"
	"slices"
)

// Object is one incarnation of an object. It is an immutable snapshot that readers may keep while
// the state changes.
type Object struct {
	ref     Ref
	id      ID
	creator string
	since   *node // the change that began it; decides which incarnation gets the name
	nodes   []*node
	cells   []cell
	results []stepResult
	heads   []*node // sorted by ID
	deleted bool
	empty   bool // no edit survived the deletion that this generation would outlive
	holds   bool
	losers  []Loser
	past    extent // of a mark, which has no nodes
	// The fields below are not part of the object. version is another pointer for each change of cells or
	// heads. The others are the state's cached hashes, of this object or of an earlier version of it.
	version  *byte
	specHash *ID // of nodes, cells and heads; nil if unknown
	hashed   *hashedResults
}

// Cell is a field's value and its last write.
type Cell struct {
	Value  string // canonical JSON
	Stamp  uint64
	Change ID
	Author string
}

// Loser is a live incarnation whose name another one holds. A person resolves this conflict by
// stating the intended spec, or by deleting both.
type Loser struct {
	ID      ID
	Creator string
}

// Ref returns the object's name.
func (o *Object) Ref() Ref { return o.ref }

// ID returns the object's identity: the ID of its creating change. If an edit that a deletion did
// not know revived the object, it is a hash of the deleted identity.
func (o *Object) ID() ID { return o.id }

// Creator returns the author of the creating change.
func (o *Object) Creator() string { return o.creator }

// Deleted reports whether the object was deleted, so that its steps must be undone.
func (o *Object) Deleted() bool { return o.deleted || o.empty }

// HoldsName reports whether this incarnation holds the name. An incarnation that lost the name, or
// whose creation was refused, must not run.
func (o *Object) HoldsName() bool { return o.holds }

// Losers returns the live incarnations that lost the name to this one.
func (o *Object) Losers() []Loser { return slices.Clone(o.losers) }

// live reports whether the incarnation competes for its name.
func (o *Object) live() bool {
	return !o.deleted && !o.empty && o.since != nil && o.since.counts()
}

// shown reports whether readers see the incarnation.
func (o *Object) shown() bool { return !o.empty || len(o.results) > 0 || len(o.nodes) > 0 }

// Fields returns every field below "spec." and "lifecycle." that has a value.
func (o *Object) Fields() map[string]Cell {
	fields := make(map[string]Cell, len(o.cells))
	for i := range o.cells {
		if c := &o.cells[i]; c.value != "" {
			fields[c.path] = c.public()
		}
	}
	return fields
}

// Values returns the values of [Object.Fields].
func (o *Object) Values() map[string]string {
	values := make(map[string]string, len(o.cells))
	for i := range o.cells {
		if c := &o.cells[i]; c.value != "" {
			values[c.path] = c.value
		}
	}
	return values
}

func (c *cell) public() Cell {
	return Cell{Value: c.value, Stamp: c.node.stamp, Change: c.node.id, Author: c.node.author}
}

// Registers returns the current result of each step. A step whose winning result was refused is absent.
// Like the other methods for results, it leaves out the [Object.MemberRegisters].
func (o *Object) Registers() map[string]Register {
	registers := make(map[string]Register, len(o.results))
	for _, g := range o.results {
		if g.refused == "" && !g.ofMember() {
			registers[g.step] = *g.register()
		}
	}
	return registers
}

// Mark returns what later calls of [Object.SameFields], [Object.RegistersSince] and [Object.RevsSince] need
// of the snapshot, and its values. Unlike the snapshot, it does not keep the history in memory.
func (o *Object) Mark() *Object {
	m := &Object{ref: o.ref, id: o.id, results: o.results, version: o.version, past: o.extent(), cells: make([]cell, len(o.cells))}
	for i, c := range o.cells {
		m.cells[i] = cell{path: c.path, value: c.value}
	}
	return m
}

// extent identifies the changes of an object: their number, and the last one.
type extent struct {
	length int
	last   ID
}

func (o *Object) extent() extent {
	if len(o.nodes) == 0 {
		return o.past
	}
	return extent{len(o.nodes), o.nodes[len(o.nodes)-1].id}
}

// SameFields reports whether the fields equal those of an earlier snapshot. It is cheap, but may return
// false for equal fields.
func (o *Object) SameFields(before *Object) bool {
	return o.id == before.id && o.version == before.version
}

// RegistersSince calls differs for each result that differs from that of an earlier snapshot of the
// same incarnation. The register is nil if the winning result was refused.
func (o *Object) RegistersSince(before *Object, differs func(step string, r *Register)) {
	old := before.results
	for _, g := range o.results {
		for len(old) > 0 && old[0].step < g.step {
			old = old[1:] // can't happen, since results are never dropped
		}
		switch same := len(old) > 0 && old[0].step == g.step && old[0].change == g.change && old[0].refused == g.refused && old[0].body == g.body; {
		case same || g.ofMember():
		case g.refused != "":
			differs(g.step, nil)
		default:
			differs(g.step, g.register())
		}
	}
}

// ResultsAfter calls visit for each result with at least the given stamp, including those of members.
func (o *Object) ResultsAfter(stamp uint64, visit func(step string, stamp uint64, r *Register)) {
	for _, g := range o.results {
		if g.refused == "" && g.stamp >= stamp {
			step, _ := g.splitStep()
			visit(step, g.stamp, g.register())
		}
	}
}

// Register returns one step's result. It returns false if there is no result or the winner was refused.
func (o *Object) Register(step string) (Register, bool) {
	i, found := o.result(step)
	if !found || o.results[i].refused != "" {
		return Register{}, false
	}
	return *o.results[i].register(), true
}

// NextAttempt returns the number of a step's next attempt: one more than the greatest known
// attempt, refused ones included.
func (o *Object) NextAttempt(step string) uint64 {
	if i, found := o.result(step); found {
		return o.results[i].register().Attempt + 1
	}
	return 1
}

// ResultChange returns the change that wrote a step's register, and its stamp.
func (o *Object) ResultChange(step string) (id ID, stamp uint64, ok bool) {
	i, found := o.result(step)
	if !found || o.results[i].refused != "" {
		return ID{}, 0, false
	}
	return o.results[i].change, o.results[i].stamp, true
}

func bit(b bool) byte {
	if b {
		return 1
	}
	return 0
}

// compareSince orders incarnations by the (stamp, ID) of the change that began them. Those without
// such a change come first.
func compareSince(a, b *Object) int {
	c := cmp.Compare(bit(a.since != nil), bit(b.since != nil))
	if c == 0 && a.since != nil {
		c = a.since.compare(b.since)
	}
	if c == 0 {
		c = a.id.Compare(b.id)
	}
	return c
}
