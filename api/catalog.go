package api

import (
	"fmt"
	"slices"
	"strings"
)

// Catalog holds the tables of the built-in and the custom kinds. It is immutable.
type Catalog struct {
	kinds   []Table // sorted by name
	schemas map[string]*schema
	loops   map[string]bool   // the loops that own a step of a built-in kind
	hints   map[string]string // what to use instead of kinds of other systems, by name
}

// NewCatalog returns a catalog of built-in kinds. The hints say what to use instead of kinds that
// only other systems have, by their names in lower case.
func NewCatalog(hints map[string]string, kinds ...Table) *Catalog {
	c := (&Catalog{hints: hints, loops: map[string]bool{OwnerParent: true}}).With(kinds...)
	for _, s := range c.schemas {
		for _, loop := range s.kind.Steps {
			c.loops[loop] = true
		}
	}
	return c
}

// HasLoop reports whether a built-in loop has the name.
func (c *Catalog) HasLoop(name string) bool { return c.loops[name] }

// With returns the catalog with more kinds. A kind replaces an older one of the same name.
func (c *Catalog) With(more ...Table) *Catalog {
	all := &Catalog{schemas: make(map[string]*schema, len(c.kinds)+len(more)), loops: c.loops, hints: c.hints}
	for _, k := range c.kinds {
		if !slices.ContainsFunc(more, func(m Table) bool { return m.Name == k.Name }) {
			all.kinds = append(all.kinds, k)
			all.schemas[k.Name] = c.schemas[k.Name]
		}
	}
	for i := range more {
		all.kinds = append(all.kinds, more[i])
		all.schemas[more[i].Name] = newSchema(new(more[i])) // a copy, since the tree is built later
	}
	slices.SortFunc(all.kinds, func(a, b Table) int { return strings.Compare(a.Name, b.Name) })
	return all
}

// fieldTarget is the path of an object's goal, in every kind.
const fieldTarget = "lifecycle.target"

// WithGoals returns the catalog with additional goals for the objects of a kind.
func (c *Catalog) WithGoals(kind string, goals ...string) *Catalog {
	i := slices.IndexFunc(c.kinds, func(k Table) bool { return k.Name == kind })
	if i < 0 || len(goals) == 0 {
		return c
	}
	k := c.kinds[i]
	k.Fields = slices.Clone(k.Fields)
	for i := range k.Fields {
		if f := &k.Fields[i]; f.Path == fieldTarget {
			f.Enum = slices.Concat(f.Enum, goals)
		}
	}
	return c.With(k)
}

// Table returns the table of a kind, or an empty one if there is no kind with exactly this name.
func (c *Catalog) Table(kind string) Table {
	if s := c.schemas[kind]; s != nil {
		return *s.kind
	}
	return Table{}
}

// Kinds returns the tables, sorted by name. The caller must not modify them.
func (c *Catalog) Kinds() []Table { return c.kinds }

// Extensions returns the kinds whose objects extend the catalog, in the order in which they must do
// so.
func (c *Catalog) Extensions() []Table {
	return slices.DeleteFunc(slices.Clone(c.kinds), func(k Table) bool { return k.Extend == nil })
}

// Names returns the names of the kinds.
func (c *Catalog) Names() []string {
	names := make([]string, len(c.kinds))
	for i := range c.kinds {
		names[i] = c.kinds[i].Name
	}
	return names
}

// KindByName returns the kind with a name or plural, ignoring case. Names take precedence over
// plurals.
func (c *Catalog) KindByName(s string) (Table, bool) {
	for _, of := range []func(Table) string{func(k Table) string { return k.Name }, func(k Table) string { return k.Plural }} {
		for _, k := range c.kinds {
			if strings.EqualFold(s, of(k)) {
				return k, true
			}
		}
	}
	return Table{}, false
}

// Unknown returns the message for a kind that does not exist, with a suggestion.
func (c *Catalog) Unknown(kind string) string {
	k, ok, instead := c.Counterpart(kind)
	if instead != "" {
		return fmt.Sprintf("unknown kind %q: %s", kind, instead)
	}
	if ok {
		return fmt.Sprintf("unknown kind %q; Starling's equivalent is %s (see `peer explain %s`)", kind, k.Name, k.Name)
	}
	return fmt.Sprintf("unknown kind %q; the kinds are %s%s", kind, strings.Join(c.Names(), ", "), DidYouMean(kind, c.Names()))
}

// ParseKey parses "pod/web", "pod/shop/web" or "machine/m1". The kind may be in any case and in the
// plural. A name without a kind is a pod.
func (c *Catalog) ParseKey(s string) (Key, error) {
	parts := strings.Split(s, "/")
	if len(parts) == 1 {
		parts = []string{"pod", parts[0]}
	}
	kind, ok := c.KindByName(parts[0])
	if !ok {
		return Key{}, fmt.Errorf("%q: %s", s, c.Unknown(parts[0]))
	}
	key := Key{Kind: kind.Name, Name: parts[len(parts)-1]}
	if kind.Namespaced {
		key.Namespace = DefaultNamespace
	}
	switch {
	case len(parts) == 3 && kind.Namespaced:
		key.Namespace = parts[1]
	case len(parts) != 2:
		return Key{}, fmt.Errorf("%q: write an object as KIND/NAME or KIND/NAMESPACE/NAME", s)
	}
	if key.Name == "" || (kind.Namespaced && key.Namespace == "") {
		return Key{}, fmt.Errorf("%q: the name is empty", s)
	}
	return key, nil
}

// FieldOf returns the row of the field with this path or pattern.
func (c *Catalog) FieldOf(kind, path string) (Field, bool) {
	s := c.schemas[kind]
	if s == nil {
		return Field{}, false
	}
	if n := s.lookup(path); n != nil && n.field != nil {
		return *n.field, true
	}
	return Field{}, false
}

// CheckPattern returns what is wrong with a path or pattern for fields of a kind, or "".
func (c *Catalog) CheckPattern(kind, pattern string) string {
	s := c.schemas[kind]
	if s == nil {
		return c.Unknown(kind)
	}
	if _, ok := loopOf(pattern); ok || pattern == loopsStatus {
		return ""
	}
	n, at := s.root(), ""
	for more := true; more; {
		var seg string
		seg, pattern, more = Cut(pattern)
		next := n.child(seg)
		if next == nil && n.field == nil {
			return fmt.Sprintf("a %s has no %s: %s", kind, join(at, seg), s.unknownField(n, unescape(seg)))
		}
		if next == nil {
			return fmt.Sprintf("%s.%s has no fields below it", kind, at)
		}
		n, at = next, join(at, seg)
	}
	return ""
}

func join(path, spelled string) string {
	if path == "" {
		return spelled
	}
	return path + "." + spelled
}

// Counterpart returns the kind that corresponds to a kind of another system or to a short word. If
// no kind does, or if the word is a kind's former name, instead may say what to use.
func (c *Catalog) Counterpart(word string) (k Table, ok bool, instead string) {
	word = strings.ToLower(word)
	for _, w := range []string{word, strings.TrimSuffix(word, "s")} {
		for _, k := range c.kinds {
			if slices.Contains(k.Aliases, w) {
				return k, true, ""
			}
		}
		if instead := c.hints[w]; instead != "" {
			return Table{}, false, instead
		}
	}
	return Table{}, false, ""
}
