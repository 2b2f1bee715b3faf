package compat

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// Hold fails the test for each fact of a release that is not among today's facts. The releases' facts are the lines of
// the files with this name in the directories below testdata. The lines of testdata/withdrawn.txt are exempt.
//
// If the variable FREEZE names a release, Hold first writes today's facts as that release's.
func Hold(t testing.TB, testdata, name string, facts []string) {
	t.Helper()
	slices.Sort(facts)

	if release := os.Getenv("FREEZE"); release != "" {
		text := strings.Join(facts, "\n") + "\n"
		if err := os.WriteFile(filepath.Join(testdata, release, name), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}

	files, err := filepath.Glob(filepath.Join(testdata, "*", name))
	if err != nil || len(files) == 0 {
		t.Fatalf("no release in %s has a file %s (%v)", testdata, name, err)
	}
	withdrawn, err := os.ReadFile(filepath.Join(testdata, "withdrawn.txt"))
	if err != nil {
		t.Fatal(err)
	}
	facts = append(facts, strings.Split(string(withdrawn), "\n")...)
	slices.Sort(facts)

	for _, file := range files {
		released, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, fact := range missing(string(released), facts) {
			t.Errorf("release %s promised this, and it was removed or changed: %s", filepath.Base(filepath.Dir(file)), fact)
		}
	}
}

// missing returns the lines of released that are not among the sorted facts.
func missing(released string, facts []string) (lost []string) {
	for line := range strings.Lines(released) {
		line = strings.TrimSuffix(line, "\n")
		if _, found := slices.BinarySearch(facts, line); !found {
			lost = append(lost, line)
		}
	}
	return lost
}
