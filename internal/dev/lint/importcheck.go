package lint

import (
	"slices"
	"strconv"
	"strings"
)

// CheckImports applies the rules. Tests may import anything.
func (t *Tree) CheckImports(rules []Rule) (problems []string) {
	for _, f := range t.Files {
		if f.Test() {
			continue
		}
		rule, ok := ruleOf(rules, f.Package())
		if !ok {
			problems = append(problems, t.at(f.Syntax.Package, "package %s has no rule; add one to internal/dev/lint/imports_*.go", f.Package()))
			continue
		}
		if !deterministic(f.Package()) {
			rule.Own = append(slices.Clone(rule.Own), "internal/base/...")
		}

		for _, spec := range f.Syntax.Imports {
			name, err := strconv.Unquote(spec.Path.Value)
			if err == nil && !rule.allows(name) {
				problems = append(problems, t.at(spec.Pos(), "%s may not import %s", f.Package(), name))
			}
		}
	}
	return problems
}

// deterministic reports whether a simulation depends on the package reading no clock, as some helpers do.
func deterministic(pkg string) bool {
	return slices.ContainsFunc(append(Pure(), "sim/..."), func(p string) bool { return fits(p, pkg) })
}

func (r Rule) allows(name string) bool {
	if own, ok := strings.CutPrefix(name, Module+"/"); ok {
		return slices.ContainsFunc(r.Own, func(p string) bool { return fits(p, own) })
	}
	if first, _, _ := strings.Cut(name, "/"); !strings.Contains(first, ".") {
		return true // the standard library
	}
	return slices.ContainsFunc(r.Libraries, func(l string) bool { return fits(l+"/...", name) || l == everything })
}

// fits reports whether a pattern matches a name.
func fits(pattern, name string) bool {
	base, below := strings.CutSuffix(pattern, "/...")
	return pattern == everything || name == base || below && strings.HasPrefix(name, base+"/")
}

func ruleOf(rules []Rule, pkg string) (best Rule, ok bool) {
	for _, r := range rules {
		if !fits(r.Of, pkg) {
			continue
		}
		exact, old := r.Of == pkg, len(best.Of)
		if exact {
			return r, true
		}
		if len(r.Of) > old {
			best, ok = r, true
		}
	}
	return best, ok
}

// Reach returns all packages of the module that may be linked into pkg according to the rules.
func Reach(rules []Rule, pkg string) map[string]bool {
	seen := map[string]bool{}
	todo := []string{pkg}
	for len(todo) > 0 {
		r, _ := ruleOf(rules, todo[0])
		todo = todo[1:]
		for _, own := range r.Own {
			if !seen[own] {
				seen[own] = true
				todo = append(todo, own)
			}
		}
	}
	return seen
}
