package api

// Effective returns the fields with defaults filled in. Everything that reads an object uses this
// form. Defaults below a map's key appear for the existing keys. Effective does not modify its
// argument, and the result is never stored.
func (c *Catalog) Effective(kind string, f Fields) Fields {
	out := f.Clone()
	s := c.schemas[kind]
	if s == nil {
		return out
	}
	s.root().fill(out, "", f.index())
	if s.kind.Complete != nil {
		s.kind.Complete(out)
	}
	return out
}

// fill adds the defaults at and below the node. prefix is the node's path, and x holds the object's
// paths.
func (n *node) fill(out Fields, prefix string, x index) {
	if n.field != nil {
		if _, ok := out[prefix]; !ok {
			out[prefix] = n.field.Default
		}
		return
	}
	for _, c := range n.children {
		switch {
		case !c.defaults:
			continue
		case c.static:
			c.fill(out, c.path, x)
			continue
		case c != n.star:
			c.fill(out, Child(prefix, c.name), x)
			continue
		}
		for _, key := range x.keys(prefix) {
			c.fill(out, Child(prefix, key), x)
		}
	}
}
