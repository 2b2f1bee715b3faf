package api

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
)

// MaxSpec is the maximum size of an object's spec: the bytes of all its paths and values.
const MaxSpec = 64 << 10

// Normalize returns the fields with every value in its canonical form, and the problems that
// Validate reports. All input from people goes through it. A value that can't be read stays as it
// is.
func (c *Catalog) Normalize(kind string, f Fields) (Fields, []Problem) {
	s := c.schemas[kind]
	if s == nil {
		return f.Clone(), []Problem{{Message: c.Unknown(kind)}}
	}
	out, problems := s.checkFields(f)
	return out, c.finish(s, out, problems)
}

// Validate returns what is wrong with a spec, sorted by path: unknown fields, values of the wrong
// type, missing fields and contradictions. It is pure, so that every replica judges a merged spec
// alike.
func (c *Catalog) Validate(kind string, f Fields) []Problem {
	_, problems := c.Normalize(kind, f)
	return problems
}

// CheckKey returns what is wrong with the name of an object.
func (c *Catalog) CheckKey(k Key) []Problem {
	kind, ok := c.KindByName(k.Kind)
	if !ok {
		return []Problem{{Path: "kind", Message: c.Unknown(k.Kind)}}
	}
	var problems []Problem
	if err := CheckName(k.Name); err != nil {
		problems = append(problems, Problem{Path: "name", Message: err.Error()})
	}
	if kind.CheckName != nil {
		if why := kind.CheckName(c, k.Name); why != "" {
			problems = append(problems, Problem{Path: "name", Message: why})
		}
	}
	if err := CheckName(k.Namespace); kind.Namespaced && err != nil {
		problems = append(problems, Problem{Path: "namespace", Message: err.Error()})
	}
	if !kind.Namespaced && k.Namespace != "" {
		problems = append(problems, Problem{Path: "namespace", Message: "a " + kind.Name + " has no namespace; leave it out"})
	}
	return problems
}

// finish adds the problems that only the whole spec shows.
func (c *Catalog) finish(s *schema, f Fields, problems []Problem) []Problem {
	misspelt := parents(problems)
	add := func(path, format string, args ...any) {
		if misspelt[path] {
			return
		}
		p := Problem{Path: path, Message: fmt.Sprintf(format, args...)}
		p.onKey = !f.Has(path)
		problems = append(problems, p)
	}
	s.root().checkRequired("", f, f.index(), add)
	if n := specSize(f); n > MaxSpec {
		add("spec", "the spec has %d bytes, and the limit is %d; move large values into the image or a volume", n, MaxSpec)
	}
	if s.kind.Rules != nil {
		s.kind.Rules(c, f, add)
	}
	return sortProblems(problems)
}

// sortProblems sorts problems by path and keeps the first one for each path. The others are usually
// a consequence of the first.
func sortProblems(problems []Problem) []Problem {
	slices.SortStableFunc(problems, func(a, b Problem) int { return cmp.Compare(a.Path, b.Path) })
	return slices.CompactFunc(problems, func(a, b Problem) bool { return a.Path == b.Path })
}

// parents returns the paths directly above unknown keys. A field that is missing there is most
// likely the one that was misspelled.
func parents(problems []Problem) map[string]bool {
	if len(problems) == 0 {
		return nil
	}
	above := map[string]bool{}
	for _, p := range problems {
		if segments, err := Split(p.Path); p.onKey && err == nil && len(segments) > 1 {
			above[Join(segments[:len(segments)-1]...)] = true
		}
	}
	return above
}

func specSize(f Fields) int {
	size := 0
	for path, v := range f {
		if Below(path, "spec") {
			size += len(path) + len(v)
		}
	}
	return size
}

// checkFields checks each field alone. It omits empty maps.
func (s *schema) checkFields(f Fields) (out Fields, problems []Problem) {
	out = make(Fields, len(f))
	for _, path := range f.Paths() {
		v, problem := s.checkField(path, f[path])
		if problem.Message != "" {
			problems = append(problems, problem)
			v = f[path]
		}
		if v != emptyMap {
			out[path] = v
		}
	}
	return out, problems
}

// emptyMap represents a map without members, in trees and documents.
const emptyMap = "{}"

// checkField returns the canonical form of one value, or a problem.
func (s *schema) checkField(path, raw string) (string, Problem) {
	n, problem := s.find(path)
	if problem.Message != "" {
		return "", problem
	}
	if n.field == nil {
		if err := n.checkGroup(raw); err != nil {
			return "", Problem{Path: path, Message: err.Error(), onKey: raw == emptyMap}
		}
		return raw, Problem{}
	}
	v, err := n.field.Normalize(raw)
	if err != nil && n.group.Form != "" && strings.Contains(raw, ":") {
		err = fmt.Errorf("%w; %s", err, n.group.Form)
	}
	if err != nil {
		return "", Problem{Path: path, Message: err.Error()}
	}
	return v, Problem{}
}

// plainly returns the node of a path without quotes and without problems, or nil. It allocates no
// memory, and nearly every path is of this form.
func (s *schema) plainly(path string) *node {
	if strings.ContainsAny(path, `"*`) {
		return nil
	}
	n := s.root()
	for more := true; more; {
		var seg string
		seg, path, more = strings.Cut(path, ".")
		if seg == "" || n.field != nil {
			return nil
		}
		if n = n.child(seg); n == nil || n.group.Key.check(seg) != nil {
			return nil
		}
	}
	return n
}

// find returns the node of a path, or the problem at the point where the path leaves the table.
func (s *schema) find(path string) (*node, Problem) {
	if n := s.plainly(path); n != nil {
		return n, Problem{}
	}
	return s.walk(path)
}

func (s *schema) walk(path string) (*node, Problem) {
	segments, err := Split(path)
	if err != nil {
		return nil, Problem{Path: path, Message: err.Error(), onKey: true}
	}
	if spelled := Join(segments...); spelled != path {
		return nil, Problem{Path: path, Message: "write this path as " + spelled, onKey: true}
	}
	n, at := s.root(), ""
	for _, seg := range segments {
		if n.field != nil {
			return nil, Problem{Path: at, Message: n.field.mismatch(emptyMap).Error()}
		}
		next := n.child(escape(seg))
		at = Child(at, seg)
		if next == nil {
			return nil, Problem{Path: at, Message: s.unknownField(n, seg), onKey: true}
		}
		if err := next.group.Key.check(seg); err != nil {
			return nil, Problem{Path: at, Message: err.Error(), onKey: true}
		}
		n = next
	}
	return n, Problem{}
}

// checkGroup checks a value in the place of a group of fields.
func (n *node) checkGroup(raw string) error {
	if raw != emptyMap {
		return n.wantsMap(raw)
	}
	for _, c := range n.children {
		if c.field != nil && c.field.Required {
			return errors.New(c.field.missing())
		}
	}
	return nil
}

// wantsMap returns the error for a value in the place of a map.
func (n *node) wantsMap(raw string) error {
	switch {
	case sortOf(raw) == "null":
		return fmt.Errorf("it is empty; leave it out")
	case n.star != nil && n.star.group.Form != "":
		return fmt.Errorf("this must be a map by %s, not %s; %s", n.star.group.Key.Name, sortOf(raw), n.star.group.Form)
	case n.star != nil && sortOf(raw) == "a list":
		return fmt.Errorf("this must be a map by %s, not a list; write NAME: instead of - name: NAME", n.star.group.Key.Name)
	case n.star != nil:
		return fmt.Errorf("this must be a map by %s, not %s", n.star.group.Key.Name, sortOf(raw))
	}
	return fmt.Errorf("this must be a map with the fields %s, not %s", strings.Join(n.names(), ", "), sortOf(raw))
}

// checkRequired reports missing required fields, also in the entries of maps.
func (n *node) checkRequired(path string, f Fields, x index, add Report) {
	for _, c := range n.children {
		switch {
		case c.field != nil && c.field.Required && !f.Has(Child(path, c.name)):
			add(path, "%s", c.field.missing())
		case c == n.star && !c.isLeaf():
			for _, key := range x.keys(path) {
				c.checkRequired(Child(path, key), f, x, add)
			}
		case c != n.star && !c.isLeaf():
			c.checkRequired(Child(path, c.name), f, x, add)
		}
	}
}

func (n *node) isLeaf() bool { return n.field != nil }

// missing returns the message for a missing required field. If only one value is possible, it says
// how to write it.
func (f *Field) missing() string {
	name := f.Path[strings.LastIndexByte(f.Path, '.')+1:]
	if len(f.Enum) == 1 {
		return fmt.Sprintf("%s is missing; write %s: %s", name, name, f.Enum[0])
	}
	return name + " is missing"
}
