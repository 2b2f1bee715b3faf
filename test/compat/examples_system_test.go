//go:build system

package compat

import (
	"encoding/json"
	"os"
	"path/filepath"
	"testing"
)

// shown lists the Go programs that the manual tells people to copy.
var shown = []string{"examples/loops/*/main.go", "client/example_test.go", "compose/example_test.go", "loop/example_test.go"}

const releasedRig = "./internal/dev/bench/rig/"

func TestTheExamplesOfTheLatestReleaseCompile(t *testing.T) {
	const root = "../.."
	released := t.TempDir()
	if err := Checkout(t.Context(), root, Latest, released); err != nil {
		t.Fatal(err)
	}

	replace := map[string]string{} // today's files, and the release's that the compiler reads in their place
	var packages []string
	for _, pattern := range shown {
		files, err := filepath.Glob(filepath.Join(released, pattern))
		if err != nil || len(files) == 0 {
			t.Fatalf("release %s has no %s (%v)", Latest, pattern, err)
		}
		for _, file := range files {
			path := "." + file[len(released):]
			replace[path] = file
			packages = append(packages, "./"+filepath.Dir(path))
		}
	}

	// The examples start their peer with a helper of the tests, which programs can't import. That stands in its place in the release.
	helpers, _ := filepath.Glob(root + "/test/rig/*.go") // the pattern is valid
	for _, file := range helpers {
		replace[releasedRig+filepath.Base(file)] = "." + file[len(root):]
	}

	text, err := json.Marshal(map[string]any{"Replace": replace})
	if err != nil {
		t.Fatal(err)
	}
	overlay := filepath.Join(t.TempDir(), "overlay.json")
	if err := os.WriteFile(overlay, text, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := run(t.Context(), root, "go", append([]string{"test", "-vet=off", "-run=^$", "-overlay", overlay}, packages...)...); err != nil {
		t.Error(err)
	}
}
