package lint

import (
	"go/ast"
	"go/token"
	"maps"
	"path"
	"strings"
)

// methodSet holds names of methods.
type methodSet map[string]bool

func (s methodSet) hasAll(other methodSet) bool {
	for name := range other {
		if !s[name] {
			return false
		}
	}
	return true
}

func (s methodSet) remove(other methodSet) {
	maps.DeleteFunc(s, func(name string, _ bool) bool { return other[name] })
}

// namedTypes holds the package-level types outside tests, by "directory.Name". It is built from syntax, which is much faster
// than a type check. So it merges the files of all platforms, and counts a promoted method even if a field hides it.
type namedTypes map[string]*namedType

// namedType is the declaration of a type. It names other types by their keys in [namedTypes].
type namedType struct {
	pos       token.Pos
	generated bool
	isStruct  bool      // declared with a struct literal
	source    string    // B, for "type A B" and "type A = B"
	alias     bool      // declared with "="
	embedded  []string  // of a struct or an interface
	declared  methodSet // with this type as the receiver
	listed    methodSet // of an interface
}

func (t *Tree) namedTypes() namedTypes {
	types := namedTypes{}
	for _, f := range t.Files {
		if f.Test() {
			continue
		}
		for _, decl := range f.Syntax.Decls {
			switch decl := decl.(type) {
			case *ast.FuncDecl:
				if decl.Recv != nil && len(decl.Recv.List) == 1 {
					types.entry(typeName(f, decl.Recv.List[0].Type)).declared[decl.Name.Name] = true
				}
			case *ast.GenDecl:
				for _, spec := range decl.Specs {
					if spec, ok := spec.(*ast.TypeSpec); ok {
						types.entry(typeName(f, spec.Name)).declare(f, spec)
					}
				}
			}
		}
	}
	return types
}

// entry returns a type, which it adds if necessary.
func (types namedTypes) entry(name string) *namedType {
	if types[name] == nil {
		types[name] = &namedType{declared: methodSet{}, listed: methodSet{}}
	}
	return types[name]
}

func (n *namedType) declare(f *File, spec *ast.TypeSpec) {
	n.pos, n.generated, n.alias = spec.Pos(), f.Generated, spec.Assign.IsValid()

	var members []*ast.Field
	switch typ := spec.Type.(type) {
	case *ast.StructType:
		n.isStruct, members = true, typ.Fields.List
	case *ast.InterfaceType:
		members = typ.Methods.List
	default:
		n.source = typeName(f, typ)
	}

	for _, member := range members {
		if len(member.Names) == 0 {
			n.embedded = append(n.embedded, typeName(f, member.Type))
		} else if !n.isStruct {
			n.listed[member.Names[0].Name] = true
		}
	}
}

// typeName returns the key of the type that an expression names or points to. It is "" for types of other modules.
func typeName(f *File, expr ast.Expr) string {
	switch expr := expr.(type) {
	case *ast.Ident:
		return f.Package() + "." + expr.Name
	case *ast.StarExpr:
		return typeName(f, expr.X)
	case *ast.IndexExpr:
		return typeName(f, expr.X)
	case *ast.IndexListExpr:
		return typeName(f, expr.X)
	case *ast.SelectorExpr:
		for _, imp := range f.Syntax.Imports {
			dir, own := strings.CutPrefix(strings.Trim(imp.Path.Value, `"`), Module+"/")
			local := path.Base(dir)
			if imp.Name != nil {
				local = imp.Name.Name
			}
			if pkg, ok := expr.X.(*ast.Ident); ok && own && pkg.Name == local {
				return dir + "." + expr.Sel.Name
			}
		}
	}
	return ""
}

// chain returns a name, and the names of the types that it is declared from: A, B and C for "type A B; type B = C".
func (types namedTypes) chain(name string) (names []string) {
	for types[name] != nil && len(names) <= len(types) { // the bound ends a cycle, which would not compile
		names = append(names, name)
		name = types[name].source
	}
	return names
}

// unalias returns the name of the type that an alias stands for. It returns any other name unchanged.
func (types namedTypes) unalias(name string) string {
	for _, next := range types.chain(name) {
		if !types[next].alias {
			return next
		}
	}
	return name
}

// isStruct reports whether a name declares a struct. An alias of a named struct declares none.
func (types namedTypes) isStruct(name string) bool {
	chain := types.chain(name)
	return types.unalias(name) == name && types[chain[len(chain)-1]].isStruct
}

// methods returns the methods of a type and of its pointer, with the promoted ones.
func (types namedTypes) methods(name string) methodSet {
	methods := methodSet{}
	seen := map[string]bool{}

	for queue := []string{name}; len(queue) > 0; queue = queue[1:] {
		next := types.unalias(queue[0])
		if types[next] == nil || seen[next] {
			continue
		}
		seen[next] = true

		maps.Copy(methods, types[next].declared)
		for _, source := range types.chain(next) { // "type A B" has the members of B, but not the methods declared on B
			maps.Copy(methods, types[source].listed)
			queue = append(queue, types[source].embedded...)
		}
	}
	return methods
}
