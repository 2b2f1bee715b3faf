package lint

import (
	"go/ast"
	"go/token"
	"slices"
	"strconv"
	"strings"
)

// previewKinds is the package that knows the kinds of format 1, which have no table.
const previewKinds = "daemon/migrate/legacy"

// CheckKindNames reports code outside of kinds/ that compares something with the name of a built-in kind. A trait in
// the kind's table says what the code needs to know, and applies to later kinds as well.
func (t *Tree) CheckKindNames(names []string) (problems []string) {
	c := kindNames{names: names, constants: map[string]bool{}}
	for _, f := range t.Files {
		ast.Inspect(f.Syntax, c.declare)
	}
	for _, f := range t.Files {
		if f.Test() || fits("kinds/...", f.Package()) || f.Package() == previewKinds {
			continue
		}
		ast.Inspect(f.Syntax, func(n ast.Node) bool {
			if name := c.compared(n); name != nil {
				problems = append(problems, t.at(name.Pos(), "comparison with the name of a kind; use a trait of its api.Table, or move the code to kinds/"))
			}
			return true
		})
	}
	return problems
}

type kindNames struct {
	names     []string
	constants map[string]bool // that hold the name of a kind
}

// declare records the constants that hold the name of a kind.
func (c kindNames) declare(n ast.Node) bool {
	if spec, ok := n.(*ast.ValueSpec); ok {
		for i, value := range spec.Values {
			if i < len(spec.Names) && c.isName(value, false) {
				c.constants[spec.Names[i].Name] = true
			}
		}
	}
	return true
}

// compared returns the name of a kind that a node compares something with, or nil.
func (c kindNames) compared(n ast.Node) ast.Expr {
	switch n := n.(type) {
	case *ast.BinaryExpr:
		if n.Op == token.EQL || n.Op == token.NEQ {
			return c.first([]ast.Expr{n.X, n.Y}, isKind(n.X) || isKind(n.Y))
		}
	case *ast.SwitchStmt:
		for _, clause := range n.Body.List {
			if name := c.first(clause.(*ast.CaseClause).List, isKind(n.Tag)); name != nil {
				return name
			}
		}
	case *ast.CallExpr:
		if f, ok := n.Fun.(*ast.SelectorExpr); ok && slices.Contains([]string{"Contains", "EqualFold"}, f.Sel.Name) {
			args := slices.Clone(n.Args)
			for _, arg := range n.Args {
				if list, ok := arg.(*ast.CompositeLit); ok {
					args = append(args, list.Elts...)
				}
			}
			return c.first(args, slices.ContainsFunc(n.Args, isKind))
		}
	}
	return nil
}

func (c kindNames) first(list []ast.Expr, withKind bool) ast.Expr {
	if i := slices.IndexFunc(list, func(e ast.Expr) bool { return c.isName(e, withKind) }); i >= 0 {
		return list[i]
	}
	return nil
}

// isName reports whether an expression is the name of a kind. The case of letters matters, unless anyCase is set.
func (c kindNames) isName(e ast.Expr, anyCase bool) bool {
	switch e := e.(type) {
	case *ast.BasicLit:
		s, err := strconv.Unquote(e.Value)
		return err == nil && slices.ContainsFunc(c.names, func(name string) bool { return name == s || anyCase && strings.EqualFold(name, s) })
	case *ast.Ident:
		return c.constants[e.Name]
	case *ast.SelectorExpr:
		return c.constants[e.Sel.Name]
	}
	return false
}

// isKind reports whether an expression looks like the kind of an object, as in kind, key.Kind or o.GetKind().
func isKind(e ast.Expr) bool {
	switch e := e.(type) {
	case *ast.Ident:
		return strings.EqualFold(e.Name, "kind")
	case *ast.SelectorExpr:
		return strings.HasSuffix(e.Sel.Name, "Kind")
	case *ast.CallExpr:
		return isKind(e.Fun)
	}
	return false
}

// CheckKindless reports code in or below a package that must know no kind, if it asks whether a key has a kind, as in volume.Is(key).
// The import rules keep the kinds themselves out of such a package; this covers other ways to reach them.
func (t *Tree) CheckKindless(pkg string) (problems []string) {
	for _, f := range t.Files {
		if f.Test() || !fits(pkg+"/...", f.Package()) {
			continue
		}
		ast.Inspect(f.Syntax, func(n ast.Node) bool {
			call, ok := n.(*ast.CallExpr)
			if !ok || len(call.Args) != 1 {
				return true
			}
			if fun, ok := call.Fun.(*ast.SelectorExpr); ok && fun.Sel.Name == "Is" {
				problems = append(problems, t.at(call.Pos(), "%s must know no kind; use a trait of api.Table, or move the code to kinds/", pkg))
			}
			return true
		})
	}
	return problems
}
