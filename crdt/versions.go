package crdt

import (
	"cmp"
	"iter"
	"slices"
	"strings"
)

// Version is an object's spec at one entry of its history.
type Version struct {
	// Name is the [Object.RevName] of a revision, and "" for any other entry.
	Name string

	before, after []cell
}

// Spec returns the [Object.SpecAt] of the entry.
func (v Version) Spec() map[string]string { return specOf(v.after) }

// Before returns the value of a field in the [Object.SpecAt] of the entry's parents, or "".
func (v Version) Before(path string) string {
	if i, found := findCell(v.before, path); found && strings.HasPrefix(path, specPrefix) {
		return v.before[i].value
	}
	return ""
}

// Versions yields the [Object.Revs] with their specs. It folds each change once, whereas each call of [Object.SpecAt] folds the
// whole history.
func (o *Object) Versions() iter.Seq2[Rev, Version] {
	return func(yield func(Rev, Version) bool) {
		numbered := map[uint64][]*node{}
		children := map[*node]int{} // that are yet to come
		for _, n := range o.nodes {
			if n.is(traitRev) {
				numbered[n.number] = append(numbered[n.number], n)
			}
			for _, p := range n.parents {
				children[p]++
			}
		}

		folded := map[*node][]cell{} // only of the nodes with such children
		for _, n := range o.nodes {
			v := Version{before: o.foldParents(n, folded)}
			v.after = v.before
			if n.counts() && !n.is(traitDeletes) {
				v.after = write(v.before, n)
			}
			if n.is(traitRev) {
				v.Name = nameAmong(n, numbered[n.number])
			}

			if children[n] > 0 {
				folded[n] = v.after
			}
			for _, p := range n.parents {
				children[p]--
				if children[p] == 0 {
					delete(folded, p)
				}
			}

			if !yield(n.public(), v) {
				return
			}
		}
	}
}

// foldParents returns the cells of the merge of a node's parents.
func (o *Object) foldParents(n *node, folded map[*node][]cell) (cells []cell) {
	for _, p := range n.parents {
		ofParent, known := folded[p]
		if !known { // it belongs to another generation
			return foldSpec(o.nodes, closure(n.parents))
		}
		cells = mergeCells(cells, ofParent)
	}
	return cells
}

// mergeCells returns the later write of each field. It changes neither list.
func mergeCells(a, b []cell) []cell {
	if len(a) == 0 {
		return b
	}

	all := slices.Concat(a, b)
	slices.SortFunc(all, func(x, y cell) int { return cmp.Or(strings.Compare(x.path, y.path), y.node.compare(x.node)) })
	return slices.CompactFunc(all, func(x, y cell) bool { return x.path == y.path })
}

// specOf returns the values of the spec among some cells.
func specOf(cells []cell) map[string]string {
	spec := map[string]string{}
	for _, c := range cells {
		if c.value != "" && strings.HasPrefix(c.path, specPrefix) {
			spec[c.path] = c.value
		}
	}
	return spec
}
