package api

import "strings"

// Names and the built-in tables alone determine the owner of a field, of a step's result and of a
// spec. Every replica therefore judges a change alike, whatever else it has seen. In custom kinds
// people write the spec and the lifecycle, and each loop writes below status.loops and its name.

// builtin returns the table of a built-in kind as a tree, or nil.
func (c *Catalog) builtin(kind string) *schema {
	if s := c.schemas[kind]; s != nil && !s.kind.Custom {
		return s
	}
	return nil
}

// OwnerOf returns the only writer of a field. A path with fields below it has an owner if all of
// them have the same one. People own every field that no table declares.
func (c *Catalog) OwnerOf(kind, path string) string {
	if s := c.builtin(kind); s == nil {
		return CustomOwner(path)
	} else if n := s.lookup(path); n != nil && !n.mixed {
		return n.owner
	}
	loop, _ := loopOf(path)
	return loop
}

// CustomOwner returns the only writer of a field of a custom kind.
func CustomOwner(path string) string {
	if path == ParentPath || Below(path, ParentPath) {
		return OwnerParent
	}
	loop, _ := loopOf(path)
	return loop
}

// ParentPath is the path below which a child names its parent.
const ParentPath = "spec.parent"

// OneOffPath is the field that marks the pod and the secrets of a one-off command.
const OneOffPath = "spec.oneOff"

// SpecOwner returns the loop that owns an object's spec, given its kind and the author who created
// it. The spec of a child belongs to its parent's loop, every other spec to People.
func (c *Catalog) SpecOwner(kind, creator string) string {
	loop, ok := strings.CutPrefix(creator, LoopAuthor)
	if !ok {
		return People
	}
	if !c.HasLoop(loop) && CheckName(loop) == nil {
		return loop
	}
	for i := range c.kinds {
		if k := &c.kinds[i]; !k.Custom && k.Children == kind && k.Parent == loop {
			return loop
		}
	}
	return People
}

// StepOwner returns the loop that runs a step of the kind's lifecycle. For a step that no table
// declares it returns People, and then no loop may write its result.
func (c *Catalog) StepOwner(kind, step string) string {
	if loop, _, ok := strings.Cut(step, ":"); ok && CheckName(loop) == nil {
		return loop
	}
	if s := c.builtin(kind); s != nil {
		return s.kind.Steps[step]
	}
	return People
}

// loopsStatus is the path below which custom loops write, each below its own name.
const loopsStatus = "status.loops"

// LoopStatus returns the path below which a custom loop writes its outputs.
func LoopStatus(loop string) string { return Child(loopsStatus, loop) }

// LoopStep returns the name of a custom loop's step in a lifecycle. It contains the loop's name, so
// that every replica knows who may write the result, even before it has seen the Step.
func LoopStep(loop, step string) string { return loop + ":" + step }

// loopOf returns the loop that writes a path below status.loops, or People and false for any other
// path.
func loopOf(path string) (loop string, ok bool) {
	if Below(path, loopsStatus) {
		loop, _, _ = Cut(path[len(loopsStatus)+1:])
	}
	if CheckName(loop) != nil {
		return People, false
	}
	return loop, true
}
