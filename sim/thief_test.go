package sim

import (
	"os"
	"path/filepath"
	"regexp"
	"testing"
)

// kindMethod matches the method that makes a type a message or the body of a record.
var kindMethod = regexp.MustCompile(`(?m)^func \((?:\w+ )?(\w+)\) kind\(\)`)

// typesIn returns the types of messages or records that the package in dir declares, as %T prints them.
func typesIn(t *testing.T, dir string) []string {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(dir, "*.go"))
	if err != nil {
		t.Fatal(err)
	}

	var types []string
	for _, file := range files {
		source, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, match := range kindMethod.FindAllSubmatch(source, -1) {
			types = append(types, filepath.Base(dir)+"."+string(match[1]))
		}
	}
	if len(types) == 0 {
		t.Fatalf("%s declares no type with a method kind", dir)
	}
	return types
}

// thiefMustTry lists the required events of the seeds: each theft, and each type of message and record. The types come from the source,
// so that a new one fails the test until the thief tries it.
func thiefMustTry(t *testing.T) []string {
	t.Helper()
	var names []string
	for _, what := range thefts {
		names = append(names, what.name)
	}
	for _, message := range typesIn(t, "../peer/wire") {
		names = append(names, thiefSends+message)
	}
	for _, body := range typesIn(t, "../peer/identity") {
		names = append(names, thiefSigns+body)
	}
	return names
}
