package compat

import (
	"cmp"
	"fmt"
	"go/types"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"golang.org/x/exp/apidiff"
	"golang.org/x/tools/go/packages"
	"golang.org/x/tools/go/types/typeutil"
)

func TestExportsStayAndGrowOnlyByTheList(t *testing.T) {
	const list = "new-exports.txt"
	today := exportsOf(importable(t, "../.."))
	Hold(t, "testdata", "exports.txt", today)

	released, err := os.ReadFile("testdata/" + cmp.Or(os.Getenv("FREEZE"), Latest) + "/exports.txt")
	if err != nil {
		t.Fatal(err)
	}
	added, err := os.ReadFile(list)
	if err != nil {
		t.Fatal(err)
	}

	for _, name := range missing(string(added), today) {
		t.Errorf("%s lists %s, which is not exported", list, name)
	}
	known := slices.Sorted(strings.SplitSeq(string(released)+string(added), "\n"))
	for _, name := range missing(strings.Join(today, "\n"), known) {
		t.Errorf("this export would be promised for ever; make it private, or add it to internal/compat/%s: %s", list, name)
	}
}

func TestExportsIncludeAllThatAProgramCanReach(t *testing.T) {
	got := exportsOf(moduleOf(t, map[string]string{
		"internal/deep/x/a.go": "package x; type Seen struct{ Next map[int]*Far }; type Far interface{ Do(n int) }; type Unseen struct{ A int }",
		"lib/a.go": `package lib; import "example.org/m/internal/deep/x"
			type S struct{ base; A, b int }; type base struct{ B int }; func (*base) M() {}; func F() []x.Seen { return nil }; func f() {}`,
	}))
	want := []string{"(x).Far.Do func(int)", "(x).Seen.Next map[int]*x.Far", "lib.F", "lib.S", "lib.S.A", "lib.S.B", "lib.S.M"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q\nwant %q", got, want)
	}
}

// exportsOf returns the names that other modules can use, sorted. It leaves out messages of the wire API, which have their own list.
//
// A public signature may mention a type of an internal package. Its members are listed too, with their types, which apidiff does not
// compare. Such a package is named without its path, so it may move.
func exportsOf(module *apidiff.Module) []string {
	e := exports{module: module.Path + "/", seen: map[types.Type]bool{}}
	for _, pkg := range module.Packages {
		for _, name := range pkg.Scope().Names() {
			o := pkg.Scope().Lookup(name)
			if !o.Exported() || isMessage(o.Type()) || pkg.Name() == "apiv1connect" {
				continue
			}

			name = strings.TrimPrefix(pkg.Path(), e.module) + "." + name
			e.names = append(e.names, name)
			e.follow(o.Type())
			if _, ok := o.(*types.TypeName); ok {
				for _, member := range membersOf(o.Type()) {
					e.names = append(e.names, name+"."+member.Name())
				}
			}
		}
	}
	slices.Sort(e.names)
	return slices.Compact(e.names)
}

type exports struct {
	module string // its path, with a final slash
	seen   map[types.Type]bool
	names  []string
}

// follow adds the members of all internal types that a value of a type leads to.
func (e *exports) follow(t types.Type) {
	t = types.Unalias(t)
	if e.seen[t] {
		return
	}
	e.seen[t] = true

	switch t := t.(type) {
	case *types.Named:
		e.followNamed(t)
	case *types.Struct, *types.Interface:
		for _, member := range membersOf(t) {
			e.follow(member.Type())
		}
	case *types.Signature:
		for _, v := range slices.Concat(slices.Collect(t.Params().Variables()), slices.Collect(t.Results().Variables())) {
			e.follow(v.Type())
		}
	case *types.Map:
		e.follow(t.Key())
		e.follow(t.Elem())
	case interface{ Elem() types.Type }:
		e.follow(t.Elem())
	}
}

func (e *exports) followNamed(t *types.Named) {
	for argument := range t.TypeArgs().Types() {
		e.follow(argument)
	}
	pkg := t.Obj().Pkg()
	if pkg == nil || !strings.HasPrefix(pkg.Path(), e.module) {
		return
	}

	e.follow(t.Underlying())
	for _, member := range membersOf(t) {
		e.follow(member.Type())
		if strings.Contains(pkg.Path(), "/internal/") {
			e.names = append(e.names, fmt.Sprintf("(%s).%s.%s %s", pkg.Name(), t.Obj().Name(), member.Name(), shapeOf(member.Type())))
		}
	}
}

var parameterName = regexp.MustCompile(`(\(|, )[a-z_]\w* `)

// shapeOf writes a type without the paths of packages and the names of parameters.
func shapeOf(t types.Type) string {
	return parameterName.ReplaceAllString(types.TypeString(t, (*types.Package).Name), "$1")
}

// membersOf returns the exported methods and fields of a type, including promoted ones.
func membersOf(t types.Type) (members []types.Object) {
	for _, method := range typeutil.IntuitiveMethodSet(t, nil) {
		members = append(members, method.Obj())
	}
	if pointer, ok := t.(*types.Pointer); ok {
		t = pointer.Elem()
	}
	if s, ok := t.Underlying().(*types.Struct); ok {
		for field := range s.Fields() {
			members = append(members, field)
			if field.Embedded() && !field.Exported() {
				members = append(members, membersOf(field.Type())...)
			}
		}
	}
	return slices.DeleteFunc(members, func(o types.Object) bool { return !o.Exported() })
}

func isMessage(t types.Type) bool {
	method, _, _ := types.LookupFieldOrMethod(t, true, nil, "ProtoReflect")
	return method != nil
}

// moduleOf returns the importable packages of a module example.org/m with these files.
func moduleOf(t *testing.T, files map[string]string) *apidiff.Module {
	t.Helper()
	module := fstest.MapFS{"go.mod": {Data: []byte("module example.org/m\ngo 1.26\n")}}
	for name, body := range files {
		module[name] = &fstest.MapFile{Data: []byte(body)}
	}

	dir := t.TempDir()
	if err := os.CopyFS(dir, module); err != nil {
		t.Fatal(err)
	}
	return importable(t, dir)
}

// importable returns the types of the packages that other modules can import from the module in dir.
func importable(t *testing.T, dir string) *apidiff.Module {
	t.Helper()
	// The go command reads the files. This walk makes the cached result of the test depend on them too.
	if err := filepath.WalkDir(dir, func(_ string, _ fs.DirEntry, err error) error { return err }); err != nil {
		t.Fatal(err)
	}

	cfg := &packages.Config{Context: t.Context(), Dir: dir, BuildFlags: []string{"-trimpath", "-buildvcs=false"}}
	cfg.Mode = packages.NeedName | packages.NeedModule
	all, err := packages.Load(cfg, "./...")
	if err != nil || len(all) == 0 {
		t.Fatalf("list the packages in %s: %v", dir, err)
	}
	var public []string
	for _, pkg := range all {
		if pkg.Name != "main" && !slices.Contains(strings.Split(pkg.PkgPath, "/"), "internal") {
			public = append(public, pkg.PkgPath)
		}
	}

	// With NeedDeps, the types come from the source. Otherwise each release would be compiled, with its own versions of the libraries.
	cfg.Mode = packages.NeedName | packages.NeedTypes | packages.NeedImports | packages.NeedDeps
	typed, err := packages.Load(cfg, public...)
	if err != nil || packages.PrintErrors(typed) > 0 {
		t.Fatalf("load the packages in %s: %v", dir, err)
	}
	module := &apidiff.Module{Path: all[0].Module.Path}
	for _, pkg := range typed {
		module.Packages = append(module.Packages, pkg.Types)
	}
	return module
}
