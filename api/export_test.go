package api

import "strings"

// Node is one path of a kind's table, for tests outside the package.
type Node struct {
	Name, Path string
	Field      *Field
	Group      Group
	Children   []*Node
}

// Root returns the table of a kind as a tree.
func (c *Catalog) Root(kind string) *Node { return exported(c.schemas[kind].root()) }

func exported(n *node) *Node {
	out := &Node{Name: n.name, Path: n.path, Field: n.field, Group: n.group}
	for _, c := range n.children {
		out.Children = append(out.Children, exported(c))
	}
	return out
}

// Finds looks up a path in both ways. It reports whether the fast way found it, and whether the
// slow way agrees.
func (c *Catalog) Finds(kind, path string) (found, alike bool) {
	s := c.schemas[kind]
	n := s.plainly(path)
	if n == nil {
		return false, true
	}
	walked, problem := s.walk(path)
	return true, walked == n && problem == (Problem{})
}

// DocumentsAsJSON returns the documents of a file, of any shape, and the first fault.
func DocumentsAsJSON(text string) (docs []string, fault string) {
	for _, d := range splitDocuments("", text) {
		d.lines = strings.Split(d.text, "\n")
		if body := d.body(); body != nil && d.enter("", body, 0) != nil {
			value, _ := d.value("", body, 0)
			docs = append(docs, value)
		}
		if len(d.problems) > 0 {
			return nil, d.problems[0].Message
		}
	}
	return docs, ""
}
