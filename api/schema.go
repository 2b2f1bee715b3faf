package api

import "sync"

// schema is a kind's table as a tree. It is built once, so that finding a path costs one map access
// per segment.
type schema struct {
	kind *Table
	root func() *node // builds the tree at its first call, since most commands need few kinds or none
}

// node is one path of a kind's table.
type node struct {
	name     string // the segment; "*" matches any key
	path     string // the pattern
	field    *Field // nil if the path only has fields below it
	group    Group
	required bool    // a field directly in this group must be present
	children []*node // in the table's order
	byName   map[string]*node
	star     *node
	owner    string // of the field, or of all fields below it
	mixed    bool   // the fields below it have several owners
	defaults bool   // the field, or one below it, has a default
	static   bool   // the pattern has no "*", so it is a path
}

func newSchema(kind *Table) *schema {
	return &schema{kind: kind, root: sync.OnceValue(func() *node { return newTree(kind) })}
}

func newTree(kind *Table) *node {
	root := &node{byName: map[string]*node{}, static: true}
	for i := range kind.Fields {
		root.add(&kind.Fields[i])
	}
	for _, g := range kind.Groups {
		if n := root.lookup(g.Path); n != nil {
			n.group = g
		}
	}
	root.settle()
	return root
}

// add adds a field below the root n.
func (n *node) add(f *Field) {
	path := ""
	for seg, rest, more := Cut(f.Path); ; seg, rest, more = Cut(rest) {
		if path += seg; more {
			n = n.grow(seg, path)
			path += "."
			continue
		}
		n.required = n.required || f.Required
		n = n.grow(seg, path)
		break
	}
	n.field = f
}

// grow returns the child with the name, and creates it if necessary.
func (n *node) grow(name, path string) *node {
	if c := n.byName[name]; c != nil {
		return c
	}
	c := &node{name: name, path: path, byName: map[string]*node{}, static: n.static && name != "*"}
	n.byName[name] = c
	n.children = append(n.children, c)
	if name == "*" {
		n.star = c
	}
	return c
}

// settle computes the properties that depend on the fields below a node.
func (n *node) settle() {
	if n.field != nil {
		n.owner, n.defaults = n.field.Owner, n.field.Default != ""
	}
	for i, c := range n.children {
		c.settle()
		if i == 0 {
			n.owner = c.owner
		}
		n.mixed = n.mixed || c.mixed || c.owner != n.owner
		n.defaults = n.defaults || c.defaults
	}
}

// child returns the node of a segment, as spelled in a path or a pattern.
func (n *node) child(seg string) *node {
	if n.star != nil {
		return n.star
	}
	return n.byName[seg]
}

// lookup returns the node of a path or pattern, or nil.
func (s *schema) lookup(path string) *node { return s.root().lookup(path) }

func (n *node) lookup(path string) *node {
	more := path != ""
	for more && n != nil {
		var seg string
		seg, path, more = Cut(path)
		n = n.child(seg)
	}
	return n
}
