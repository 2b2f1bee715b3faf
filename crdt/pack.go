package crdt

import (
	"encoding/binary"
	"fmt"
	"slices"
)

// packVersion is the version of packed slots. Most objects are at rest. The state packs each of
// them into one string with everything that is known about the name, or leaves that string in a
// checkpoint's file, and unpacks it on demand. Law: unpacking gives the same slot, with the same digest.
//
//	slot     version, refusals, lines
//	refusal  change:32, author, hlc:8, reason
//	line     nodes, generations, refusals
//	node     id:32, stamp:8, number, generation, traits:1, refused, parents (their
//	         indices among the nodes), body
//	results  of each generation: step, stamp:8, change:32, refused, body
//
// The fold derives the fields, the heads and the holder of the name from these.
const packVersion = 3

// defaultOpen is the default number of open objects.
const defaultOpen = 1024

// contents is the unpacked form of a slot.
type contents struct {
	lines    []*lineage // in order of arrival; nothing may depend on it
	refusals refusals   // of malformed changes, which belong to no incarnation
	view     *Object    // the incarnation that has the name, or had it last; nil if none ever did
	used     bool       // since trim last considered packing it
	nodes    int        // in lines, as counted in openSlots
}

// openSlots is the queue of open slots, the longest open first.
type openSlots struct {
	limit int
	queue []*slot
	nodes int // of all of them
}

// Objects with long histories fill the memory before there are many. With more than maxNodes altogether,
// only minOpen objects stay open.
const (
	maxNodes = 1 << 14
	minOpen  = 8
)

// full reports whether a slot must be packed.
func (o *openSlots) full() bool {
	return len(o.queue) > o.limit || o.nodes > maxNodes && len(o.queue) > minOpen
}

// count updates the number of nodes of an open slot.
func (o *openSlots) count(c *contents) {
	o.nodes -= c.nodes
	c.nodes = 0
	for _, l := range c.lines {
		c.nodes += len(l.nodes)
	}
	o.nodes += c.nodes
}

// at returns the slot of a name, opened, or nil if the name is unknown.
func (s *State) at(ref Ref) *slot {
	sl := s.slots[ref]
	if sl != nil {
		s.open(sl)
	}
	return sl
}

// open makes the contents of a slot accessible until the next call of trim.
func (s *State) open(sl *slot) {
	if sl.contents != nil {
		sl.used = true
		return
	}
	sl.contents = s.unpack(sl)
	sl.used = true
	s.opened.count(sl.contents)
	s.opened.queue = append(s.opened.queue, sl)
}

// trim packs the slots that have been open longest without being used again, down to the limit.
func (s *State) trim() {
	for s.opened.full() {
		sl := s.opened.queue[0]
		s.opened.queue = s.opened.queue[1:]
		if sl.discarded {
			continue
		}
		if sl.used {
			sl.used = false
			s.opened.queue = append(s.opened.queue, sl)
			continue
		}
		s.keep(sl)
		s.opened.nodes -= sl.nodes
		sl.contents = nil
	}
}

// keep packs an open slot, unless its packed form is up to date.
func (s *State) keep(sl *slot) {
	if sl.packed == nil && !sl.stored.there() {
		s.scratch = sl.pack(s.scratch[:0])
		packed := string(s.scratch)
		sl.packed = &packed
		s.inMemory += len(packed)
	}
}

func (sl *slot) pack(b []byte) []byte {
	b = append(b, packVersion)
	b = sl.refusals.pack(b)
	b = binary.AppendUvarint(b, uint64(len(sl.lines)))
	for _, l := range sl.lines {
		b = l.pack(b)
	}
	return b
}

func (all refusals) pack(b []byte) []byte {
	b = binary.AppendUvarint(b, uint64(len(all)))
	for _, r := range all {
		b = append(b, r.Change[:]...)
		b = appendString(b, r.Author)
		b = binary.BigEndian.AppendUint64(b, r.HLC)
		b = appendString(b, r.Reason)
	}
	return b
}

func (r *reader) refusals() (all refusals) {
	for range r.uvarint(maxRefusals, "refusals") {
		all = append(all, Refusal{r.id("refused change"), r.bytes(noLimit, "author"), r.uint64("hlc"), r.bytes(noLimit, "reason")})
	}
	return all
}

func (l *lineage) pack(b []byte) []byte {
	b = binary.AppendUvarint(b, uint64(len(l.nodes)))
	for _, n := range l.nodes {
		b = append(b, n.id[:]...)
		b = binary.BigEndian.AppendUint64(b, n.stamp)
		b = binary.AppendUvarint(b, n.number)
		b = binary.AppendUvarint(b, uint64(n.gen))
		b = append(b, byte(n.traits))
		b = appendString(b, n.refused)
		b = binary.AppendUvarint(b, uint64(len(n.parents)))
		for _, p := range n.parents { // a parent precedes its children
			place, _ := slices.BinarySearchFunc(l.nodes, p, (*node).compare)
			b = binary.AppendUvarint(b, uint64(place))
		}
		b = appendString(b, n.body)
	}
	b = binary.AppendUvarint(b, uint64(len(l.gens)))
	for _, o := range l.gens {
		b = binary.AppendUvarint(b, uint64(len(o.results)))
		for _, g := range o.results {
			b = appendString(b, g.step)
			b = binary.BigEndian.AppendUint64(b, g.stamp)
			b = append(b, g.change[:]...)
			b = appendString(b, g.refused)
			b = appendString(b, g.body)
		}
	}
	return l.refusals.pack(b)
}

// longHistory is the size in bytes from which on a packed slot is not kept for the strings in it.
const longHistory = 8 << 10

// unpack decodes the contents of a slot. Their strings point into the packed form, unless that is long.
func (s *State) unpack(sl *slot) *contents {
	r := &reader{}
	switch {
	case sl.packed != nil:
		r.rest = *sl.packed
	case sl.stored.there():
		r.rest = s.load(sl)
	}
	r.copies = len(r.rest) > longHistory
	c := s.readContents(r, sl.ref)
	if err := r.end("packed object"); err != nil {
		panic(fmt.Sprintf("%s: what was packed can't be read: %v", sl.ref, err)) // packed here, or verified when it was read
	}
	c.settle()
	return c
}

// noLimit is the limit for lengths that were checked when the data arrived.
const noLimit = 1 << 31

func (s *State) readContents(r *reader, ref Ref) *contents {
	c := &contents{}
	if r.rest == "" {
		return c // a new name
	}
	if r.byte("version") != packVersion {
		r.fail("the version", "is unknown")
	}
	c.refusals = r.refusals()
	for range r.uvarint(uint64(len(r.rest)), "lines") {
		c.lines = append(c.lines, s.readLine(r, ref))
	}
	return c
}

func (s *State) readLine(r *reader, ref Ref) *lineage {
	l := &lineage{}
	count := r.uvarint(uint64(len(r.rest)), "nodes")
	l.nodes = make([]*node, 0, min(count, 64))
	ops := make([][]Op, 0, cap(l.nodes))
	for range count {
		if n, o := l.readNode(r); r.err == nil {
			l.nodes, ops = append(l.nodes, n), append(ops, o)
		}
	}
	if r.err != nil || len(l.nodes) == 0 {
		r.fail("a line", "has no nodes")
		return l
	}
	l.refold(ref, ops)
	if gens := r.uvarint(uint64(len(r.rest)), "generations"); int(gens) != len(l.gens) {
		r.fail("generations", "are others than the fold gives")
	}
	for i := range l.gens {
		l.gens[i].results = s.readResults(r)
	}
	l.refusals = r.refusals()
	return l
}

func (l *lineage) readNode(r *reader) (*node, []Op) {
	n := &node{id: r.id("node"), stamp: r.uint64("stamp"), number: r.uvarint(maxSeq, "number"), gen: int(r.uvarint(noLimit, "generation"))}
	n.traits = trait(r.byte("traits"))
	n.refused = r.bytes(noLimit, "refusal")
	for range r.uvarint(uint64(len(r.rest)), "parents") {
		if i := int(r.uvarint(noLimit, "parent")); i < len(l.nodes) {
			n.parents = append(n.parents, l.nodes[i])
		} else {
			r.fail("a parent", "comes after its child")
		}
	}
	if n.body = r.bytes(noLimit, "body"); r.err != nil {
		return n, nil
	}
	c := n.change()
	n.author = c.Author
	return n, c.Ops
}

// refold derives the generations from the nodes. ops are the operations of each node.
func (l *lineage) refold(ref Ref, ops [][]Op) {
	root := l.root()
	first := &Object{ref: ref, id: root.id, creator: root.author, since: root, version: new(byte)}
	l.gens = []*Object{first}
	if slices.ContainsFunc(l.nodes, func(n *node) bool { return n.is(traitDeletes) && n.counts() }) {
		l.rebuild()
		return
	}
	first.nodes = l.nodes
	for i, n := range l.nodes {
		if n.counts() {
			first.cells = writeOps(first.cells, n, ops[i])
			if n.is(traitCausal) {
				first.heads = advance(first.heads, n)
			}
		}
	}
}

func (s *State) readResults(r *reader) []stepResult {
	count := r.uvarint(uint64(len(r.rest)), "results")
	if count == 0 {
		return nil
	}
	results := make([]stepResult, 0, count)
	for range count {
		g := stepResult{step: s.names.One(r.bytes(noLimit, "step")), stamp: r.uint64("stamp"), change: r.id("change")}
		g.refused = r.bytes(noLimit, "refusal")
		g.body = r.bytes(noLimit, "result")
		results = append(results, g)
	}
	return results
}
