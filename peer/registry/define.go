package registry

import (
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds"
	"starling.dev/starling/kinds/custom"
	"starling.dev/starling/lifecycle"
)

// Fields that the registry reads of every object: its target, and the identity of its parent.
const (
	FieldTarget   = "lifecycle.target"
	FieldParentID = "spec.parent.id"
)

// Custom is a kind that a Kind object defines.
type Custom struct {
	Compiled
	fault string // why the Kind is inconsistent; empty if it is consistent
}

// Define compiles a Kind object with defaults filled in. It returns false if no kind can have
// the name. An inconsistent Kind still accepts objects, but blocks them.
func Define(o *lifecycle.Object) (Custom, bool) {
	table, ok := custom.Define(kinds.Catalog(), o.Key.Name, o.Fields)
	if !ok {
		return Custom{}, false
	}
	set, problems := compileRules(table, o.Fields)
	kind := lifecycle.Kind{Table: table}
	kind.Targets, kind.Loops = custom.Lifecycle(table.Name, o.Fields)
	for _, l := range kind.Loops {
		if slices.ContainsFunc(l.Steps, func(s lifecycle.Step) bool { return s.Children != "" }) {
			kind.Derive = withChildren(kind.Derive, l.Name)
		}
	}
	compiled, err := compile(kinds.Catalog().With(table), kind)
	c := Custom{Compiled: compiled}
	c.Validate = func(f api.Fields) []api.Problem {
		if problems := compiled.Validate(f); len(problems) > 0 {
			return problems
		}
		return set.Check(f)
	}
	if err != nil {
		c.fault = err.Error()
	} else if len(problems) > 0 {
		c.fault = problems[0].String()
	}
	if c.fault != "" {
		c.Compiled = c.unfit(c.fault)
	}
	return c, true
}

// unfit returns the kind with a lifecycle that blocks every object for the given reason.
func (c Custom) unfit(why string) Compiled {
	kind := c.Compiled
	if err := kind.lead(custom.Unfit(c.Table.Name, why)); err != nil {
		panic("unreachable: the lifecycle of what does not fit is fixed: " + err.Error())
	}
	kind.closed = true
	return kind
}

// joinLoops adds the steps of more loops to the loops of a kind. Both may have the same loops.
func joinLoops(loops, more []lifecycle.Loop) []lifecycle.Loop {
	all := slices.Clone(loops)
	for _, l := range more {
		for i, s := range l.Steps {
			h := custom.Hook{Loop: l.Name, Entries: l.Entries, Step: s}
			if i == 0 {
				h.Claims = l.Claims
			}
			all = custom.AddStep(all, h)
		}
	}
	return all
}

// checkKind validates a Kind object against its table, and compiles its rules and lifecycle.
func checkKind(f api.Fields) []api.Problem {
	if problems := kinds.Catalog().Validate("Kind", f); len(problems) > 0 {
		return problems
	}
	f = kinds.Catalog().Effective("Kind", f)
	table, ok := custom.Define(kinds.Catalog(), "x", f)
	if !ok {
		panic("unreachable: x is free, and may be the name of a kind")
	}
	if _, problems := compileRules(table, f); len(problems) > 0 {
		return problems
	}
	targets, list := custom.Lifecycle(table.Name, f)
	if _, err := lifecycle.NewGraph(table.Name, targets, list); err != nil {
		return []api.Problem{{Path: "spec.steps", Message: err.Error()}}
	}
	return nil
}

// Defines says what an object of a kind adds to the cluster; empty for most kinds.
func Defines(kind string) api.Definition { return kinds.Catalog().Table(kind).Defines }
