package compat

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"golang.org/x/exp/apidiff"
	"golang.org/x/tools/go/packages"
)

// Generated interfaces gain a method with each new call of the API.
var generatedInterfaces = []string{"./api/v1/apiv1connect.StarlingClient.", "./api/v1/apiv1connect.StarlingHandler."}

func TestExportedNamesStay(t *testing.T) {
	today := importable(t, "../..")
	for _, release := range frozenReleases(t) {
		released := t.TempDir()
		if err := Checkout(t.Context(), "../..", release, released); err != nil {
			t.Fatal(err)
		}

		before := importable(t, released)
		if len(before.Packages) < 90 {
			t.Fatalf("found only %d packages in release %s", len(before.Packages), release)
		}
		for _, change := range breaking(before, today) {
			t.Errorf("this breaks programs that were written against release %s: %s", release, change)
		}
	}
}

// Release b16180a removed or retyped names of d3bf48a. Those that an alias or a thin wrapper can't bring back are listed.
func TestNamesOfTheFirstReleaseStayUnlessListed(t *testing.T) {
	const release, list = "d3bf48a", "testdata/d3bf48a/gone.txt"
	released := t.TempDir()
	if err := Checkout(t.Context(), "../..", release, released); err != nil {
		t.Fatal(err)
	}
	text, err := os.ReadFile(list)
	if err != nil {
		t.Fatal(err)
	}

	gone := strings.Split(string(text), "\n")
	for _, change := range breaking(importable(t, released), importable(t, "../..")) {
		if name, _, _ := strings.Cut(change, ": "); !slices.Contains(gone, name) && !onlyMoved(change) {
			t.Errorf("this breaks programs that were written against release %s: %s", release, change)
		}
	}
}

var (
	retyped   = regexp.MustCompile(`: changed from (.*) to (.*)$`)
	qualifier = regexp.MustCompile(`starling\.dev/starling/[\w/]+\.`)
)

// onlyMoved reports whether a change only names the same types in other packages. apidiff reports that even if aliases remain.
func onlyMoved(change string) bool {
	types := retyped.FindStringSubmatch(qualifier.ReplaceAllString(change, ""))
	return types != nil && types[1] == types[2]
}

func TestBreakingChangesAreFound(t *testing.T) {
	module := func(lib, generated string) *apidiff.Module {
		dir := t.TempDir()
		files := map[string]string{
			"go.mod":                   "module example.org/m\ngo 1.26\n",
			"lib/a.go":                 "package lib\n" + lib,
			"internal/x/a.go":          "package x\n" + lib,
			"api/v1/apiv1connect/a.go": "package apiv1connect\ntype StarlingClient interface{" + generated + "}",
		}
		for name, body := range files {
			file := filepath.Join(dir, name)
			if err := os.MkdirAll(filepath.Dir(file), 0o700); err != nil {
				t.Fatal(err)
			}
			if err := os.WriteFile(file, []byte(body), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		return importable(t, dir)
	}

	before := module("func Gone() {}; func Retyped(int) {}; type I interface{ A() }; type S struct{ A int }", "Old(); Kept()")
	after := module("func New() {}; func Retyped(uint) {}; type I interface{ A(); B() }; type S struct{ A, B int }", "Kept(); New()")
	want := []string{
		"./api/v1/apiv1connect.StarlingClient.Old: removed",
		"./lib.Gone: removed",
		"./lib.I.B: added",
		"./lib.Retyped: changed from func(int) to func(uint)",
	}
	if got := breaking(before, after); !slices.Equal(got, want) {
		t.Errorf("got %q\nwant %q", got, want)
	}
}

func breaking(before, after *apidiff.Module) (messages []string) {
	for _, change := range apidiff.ModuleChanges(before, after).Changes {
		generated := slices.ContainsFunc(generatedInterfaces, func(name string) bool { return strings.HasPrefix(change.Message, name) })
		newCall := generated && strings.HasSuffix(change.Message, ": added")
		if !change.Compatible && !newCall {
			messages = append(messages, change.Message)
		}
	}
	slices.Sort(messages)
	return messages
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

	cfg.Mode = packages.NeedName | packages.NeedTypes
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
