package crdt

import (
	"encoding/hex"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// Rev is one entry of an object's history: a change of its spec, which has its own number, its
// deletion, or a change of its lifecycle.
type Rev struct {
	Change  ID
	Number  uint64 // 1 + the greatest among the parents; without the 1 if IsRev is false
	IsRev   bool   // creates the object or changes its spec
	Deletes bool
	Parents []ID
	Author  string
	HLC     uint64
	Stamp   uint64
	Message string
	Set     [16]byte
	Ops     []Op
	Refused string // why it has no effect; empty if it has one
}

// Conflict is a field that was written concurrently. It lasts until an edit has all writers among
// its ancestors.
type Conflict struct {
	Path string
	// Sides are the competing values and their authors. The first one is in force.
	Sides []Side
}

// Side is one of the values of a conflict. An empty value is a removal.
type Side struct {
	Value, Author string
	Change        ID
}

// Revs returns the object's history, parents before children.
func (o *Object) Revs() []Rev { return revsOf(o.nodes) }

// Began returns the HLC of the first of the [Object.Revs], or 0. It decodes no other.
func (o *Object) Began() uint64 {
	if len(o.nodes) == 0 {
		return 0
	}
	return o.nodes[0].change().HLC
}

// RevsSince returns what was added to the end of the history since an earlier snapshot. It returns
// false if the rest differs too, or may differ.
func (o *Object) RevsSince(before *Object) (added []Rev, ok bool) {
	h := before.extent()
	if h.length == 0 || h.length > len(o.nodes) || o.nodes[h.length-1].id != h.last {
		return nil, false
	}
	return revsOf(o.nodes[h.length:]), true
}

func revsOf(nodes []*node) []Rev {
	revs := make([]Rev, len(nodes))
	for i, n := range nodes {
		revs[i] = n.public()
	}
	return revs
}

// Rev returns one entry of the object's history.
func (o *Object) Rev(change ID) (Rev, bool) {
	if n := o.node(change); n != nil {
		return n.public(), true
	}
	return Rev{}, false
}

// IsRev reports whether a change in the object's history is a revision. A restart, for example, is not.
func (o *Object) IsRev(change ID) bool {
	n := o.node(change)
	return n != nil && n.is(traitRev)
}

func (n *node) public() Rev {
	c := n.change()
	var parents []ID
	for _, p := range n.parents {
		parents = append(parents, p.id)
	}
	return Rev{
		Change: n.id, Number: n.number, IsRev: n.is(traitRev), Deletes: n.is(traitDeletes),
		Parents: parents, Author: c.Author, HLC: c.HLC, Stamp: n.stamp,
		Message: c.Message, Set: c.Set, Ops: c.Ops, Refused: n.refused,
	}
}

func (o *Object) node(change ID) *node {
	for i := len(o.nodes) - 1; i >= 0; i-- {
		if o.nodes[i].id == change {
			return o.nodes[i]
		}
	}
	return nil
}

// Heads returns the latest effective changes, sorted. They are the parents of the next change. More
// than one means that people edited concurrently.
func (o *Object) Heads() []ID {
	heads := make([]ID, len(o.heads))
	for i, n := range o.heads {
		heads[i] = n.id
	}
	return heads
}

// Number returns the object's revision number, which is the greatest among its heads.
func (o *Object) Number() uint64 {
	var number uint64
	for _, n := range o.heads {
		number = max(number, n.number)
	}
	return number
}

// Conflicts returns the unresolved conflicts between concurrent writes of the spec, sorted by path.
func (o *Object) Conflicts() []Conflict {
	if len(o.heads) < 2 {
		return nil
	}
	writers := map[string][]cell{} // by path, each head's last writer
	for _, h := range o.heads {
		for _, c := range foldSpec(o.nodes, closure([]*node{h})) {
			if !slices.ContainsFunc(writers[c.path], func(w cell) bool { return w.node == c.node }) {
				writers[c.path] = append(writers[c.path], c)
			}
		}
	}
	var conflicts []Conflict
	for path, cells := range writers {
		if sides := concurrent(cells); len(sides) > 1 {
			conflicts = append(conflicts, Conflict{path, sides})
		}
	}
	slices.SortFunc(conflicts, func(a, b Conflict) int { return strings.Compare(a.Path, b.Path) })
	return conflicts
}

// concurrent drops the writes that another one knew of. It returns the rest, latest first, or nil
// if their values are equal.
func concurrent(cells []cell) []Side {
	var tops []cell
	for _, c := range cells {
		known := func(o cell) bool { return o.node != c.node && closure([]*node{o.node}).has(c.node) }
		if !slices.ContainsFunc(cells, known) {
			tops = append(tops, c)
		}
	}
	if !slices.ContainsFunc(tops, func(c cell) bool { return c.value != tops[0].value }) {
		return nil
	}
	slices.SortFunc(tops, func(a, b cell) int { return b.node.compare(a.node) })
	sides := make([]Side, len(tops))
	for i, c := range tops {
		sides[i] = Side{c.value, c.node.author, c.node.id}
	}
	return sides
}

// foldSpec folds the writes of the spec by those of the sorted nodes that are in the set.
func foldSpec(nodes []*node, in nodeSet) []cell {
	var cells []cell
	for _, n := range nodes {
		if in.has(n) && n.counts() && !n.is(traitDeletes) {
			cells = write(cells, n)
		}
	}
	return slices.DeleteFunc(cells, func(c cell) bool { return !strings.HasPrefix(c.path, specPrefix) })
}

// SpecAt returns the exact spec as of a revision. Several revisions select their merge.
func (o *Object) SpecAt(revs ...ID) (map[string]string, error) {
	nodes := make([]*node, len(revs))
	for i, id := range revs {
		if nodes[i] = o.node(id); nodes[i] == nil {
			return nil, fmt.Errorf("there is no revision %s", id)
		}
	}
	return specOf(foldSpec(o.nodes, closure(nodes))), nil
}

// HeadsAt returns the heads as of a stamp (an HLC reading), without anything that was written
// later. [Object.SpecAt] turns them into the spec at that time.
func (o *Object) HeadsAt(stamp uint64) []ID {
	var heads []*node
	for _, n := range o.nodes {
		if n.stamp <= stamp && n.counts() && n.is(traitCausal) {
			heads = advance(heads, n)
		}
	}
	return (&Object{heads: heads}).Heads()
}

// Previous returns the revision before the current one: what was in effect before the latest edit,
// even if its author did not know that. For a deleted object it returns the last revision.
func (o *Object) Previous() []ID {
	if o.Deleted() {
		return o.Heads()
	}
	for _, n := range slices.Backward(o.nodes) {
		if n.is(traitRev) && n.counts() {
			return o.HeadsAt(n.stamp - 1)
		}
	}
	return nil
}

// HeadsBy returns the latest revisions by the selected authors, which no other revision of theirs builds on.
// [Object.SpecAt] turns them into the spec as these authors left it. The result is empty if they
// never edited the object.
func (o *Object) HeadsBy(selects func(author string) bool) []ID {
	var heads []*node
	for _, n := range o.nodes {
		if n.counts() && n.is(traitRev) && selects(n.author) {
			heads = advance(heads, n)
		}
	}
	return (&Object{heads: heads}).Heads()
}

// String returns kind/namespace/name, or kind/name if the namespace is empty.
func (r Ref) String() string {
	if r.Namespace == "" {
		return r.Kind + "/" + r.Name
	}
	return r.Kind + "/" + r.Namespace + "/" + r.Name
}

// RevName returns the shortest unambiguous name of a revision: "7", or "7.a1b2" if another revision has the
// same number. The merge of several revisions is called "7.a1b2+7.c3d4". A deletion, say, has the name of the
// revision that it builds on.
func (o *Object) RevName(changes ...ID) string {
	var nodes []*node
	for _, id := range changes {
		if n := o.node(id); n != nil {
			nodes = append(nodes, n)
		}
	}
	var names []string
	for _, n := range lastRevs(nodes) {
		names = append(names, o.revName(n))
	}
	return strings.Join(names, "+")
}

func (o *Object) revName(n *node) string { return nameAmong(n, o.numbered(n.number)) }

// nameAmong returns the name of a revision, given all those with its number.
func nameAmong(n *node, peers []*node) string {
	number := strconv.FormatUint(n.number, 10)
	if len(peers) == 1 && peers[0] == n {
		return number
	}
	full := hex.EncodeToString(n.id[:])
	for digits := 4; digits < len(full); digits += 2 {
		shared := func(p *node) bool { return p != n && hex.EncodeToString(p.id[:])[:digits] == full[:digits] }
		if !slices.ContainsFunc(peers, shared) {
			return number + "." + full[:digits]
		}
	}
	return number + "." + full
}

// numbered returns the revisions with a number, in order.
func (o *Object) numbered(number uint64) []*node {
	var nodes []*node
	for _, n := range o.nodes {
		if n.is(traitRev) && n.number == number {
			nodes = append(nodes, n)
		}
	}
	return nodes
}

// Current returns the name of the current revision, such as "7". If concurrent edits are not merged yet,
// it names all heads: "7.a1b2+7.c3d4".
func (o *Object) Current() string { return o.RevName(o.Heads()...) }

// lastRevs replaces nodes that are not revisions (a deletion, say) by the revisions that they build on.
func lastRevs(nodes []*node) (revs []*node) {
	for _, n := range nodes {
		found := []*node{n}
		if !n.is(traitRev) {
			found = lastRevs(n.parents)
		}
		for _, r := range found {
			if !slices.Contains(revs, r) {
				revs = append(revs, r)
			}
		}
	}
	return revs
}

// ParseRev resolves the names that [Object.RevName] and [Object.Current] return: a number, a number
// with the beginning of the change's ID, or several joined by "+". The error for an ambiguous name
// lists the choices.
func (o *Object) ParseRev(name string) ([]ID, error) {
	var revs []ID
	for part := range strings.SplitSeq(name, "+") {
		n, err := o.parseRev(part)
		if err != nil {
			return nil, err
		}
		revs = append(revs, n.id)
	}
	return revs, nil
}

func (o *Object) parseRev(name string) (*node, error) {
	digits, prefix, dotted := strings.Cut(name, ".")
	number, err := strconv.ParseUint(digits, 10, 64)
	if err != nil || dotted && prefix == "" {
		return nil, fmt.Errorf("%q is not a revision: write a number like 7, or 7.a1b2", name)
	}
	matches := o.numbered(number)
	matches = slices.DeleteFunc(matches, func(n *node) bool {
		return !strings.HasPrefix(hex.EncodeToString(n.id[:]), strings.ToLower(prefix))
	})
	switch len(matches) {
	case 1:
		return matches[0], nil
	case 0:
		return nil, fmt.Errorf("there is no revision %s; the latest is %s", name, o.Current())
	}
	choices := make([]string, len(matches))
	for i, n := range matches {
		choices[i] = o.revName(n)
	}
	return nil, fmt.Errorf("revision %s is ambiguous; choose one of %s", name, strings.Join(choices, ", "))
}
