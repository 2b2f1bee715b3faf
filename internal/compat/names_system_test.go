//go:build system

package compat

import (
	"os"
	"slices"
	"strings"
	"testing"
)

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
		if name, _, _ := strings.Cut(change, ": "); !slices.Contains(gone, name) && !sameBut(qualifier, change) {
			t.Errorf("this breaks programs that were written against release %s: %s", release, change)
		}
	}
}
