package registry

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"cel.dev/cel-go/common/types"
	"cel.dev/cel-go/common/types/ref"
	"cel.dev/cel-go/common/types/traits"

	"starling.dev/starling/api"
)

// Check returns a problem for each rule that the spec breaks, sorted by rule name. The spec must be
// valid by the kind's table.
func (s *ruleSet) Check(f api.Fields) []api.Problem {
	if len(s.rules) == 0 {
		return nil
	}
	vars := map[string]any{"spec": s.tree(s.catalog.Effective(s.kind, f))}
	var problems []api.Problem
	for _, r := range s.rules {
		out, _, err := r.program.Eval(vars)
		switch {
		case err != nil:
			problems = append(problems, api.Problem{Path: r.field, Message: fmt.Sprintf(
				"%s (the rule %s can't be evaluated: %s)", r.message, r.name, reason(err))})
		case out != types.True:
			problems = append(problems, api.Problem{Path: r.field, Message: fmt.Sprintf("%s (rule %s)", r.message, r.name)})
		}
	}
	return problems
}

// reason adds advice to the most common error. The errors of CEL differ only in their text.
func reason(err error) string {
	text := err.Error()
	if strings.HasPrefix(text, "no such key") {
		text += "; ask for it with has() first"
	}
	return text
}

// tree converts the spec to nested maps for expressions. Maps iterate in the order of their keys.
// Empty groups of fields are present, so that has() works on their fields.
func (s *ruleSet) tree(f api.Fields) ref.Val {
	root := branch{}
	for _, field := range s.fields() {
		segments, err := api.Split(field.Path)
		if err == nil {
			root.grow(segments[1 : len(segments)-1])
		}
	}
	for _, path := range f.Paths() {
		segments, err := api.Split(path)
		field, known := s.catalog.FieldOf(s.kind, path)
		if err != nil || !known || segments[0] != "spec" {
			continue
		}
		b := root.below(segments[1 : len(segments)-1])
		b[segments[len(segments)-1]] = value(field.Type, f, path)
	}
	return root.val()
}

func (s *ruleSet) fields() []api.Field {
	k, _ := s.catalog.KindByName(s.kind)
	return slices.DeleteFunc(slices.Clone(k.Fields), func(f api.Field) bool { return !strings.HasPrefix(f.Path, "spec.") })
}

// branch is a map of values and nested branches.
type branch map[string]any

// grow creates the branches of a path up to its first "*".
func (b branch) grow(segments []string) {
	if n := slices.Index(segments, "*"); n >= 0 {
		segments = segments[:n]
	}
	b.below(segments)
}

func (b branch) below(segments []string) branch {
	for _, seg := range segments {
		next, ok := b[seg].(branch)
		if !ok {
			next = branch{}
			b[seg] = next
		}
		b = next
	}
	return b
}

func (b branch) val() ref.Val {
	m := make(map[string]any, len(b))
	for key, v := range b {
		if below, ok := v.(branch); ok {
			v = below.val()
		}
		m[key] = v
	}
	return ordered{types.NewStringInterfaceMap(types.DefaultTypeAdapter, m), slices.Sorted(maps.Keys(b))}
}

// ordered is a map that iterates in the order of its keys. Go's order differs between runs, which
// would change the cost and the result of an evaluation.
type ordered struct {
	traits.Mapper
	keys []string
}

// Iterator returns an iterator over the keys.
func (o ordered) Iterator() traits.Iterator {
	return types.NewStringList(types.DefaultTypeAdapter, o.keys).Iterator()
}

// value converts one field for expressions.
func value(t api.Type, f api.Fields, path string) any {
	switch t {
	case api.TypeInt, api.TypePort:
		return f.Int(path)
	case api.TypeBool:
		return f.Bool(path)
	case api.TypeStrings:
		return f.Strings(path)
	case api.TypeCPU:
		return f.CPU(path)
	case api.TypeBytes:
		return f.Bytes(path)
	case api.TypeDuration:
		return f.Duration(path)
	case api.TypeTime:
		return f.Time(path)
	case api.TypeString:
		return f.String(path)
	}
	return f[path] // JSON text; no table describes its contents
}
