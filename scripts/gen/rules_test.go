package main

import (
	"bytes"
	"os"
	"testing"
)

func TestTheListsOfRulesAndTheAccessorsAreCurrent(t *testing.T) {
	files, err := listGo("../..")
	if err != nil {
		t.Fatal(err)
	}
	for file, want := range files {
		if got, err := os.ReadFile(file); err != nil || !bytes.Equal(got, want) {
			t.Errorf("%s is out of date (%v); run go run ./scripts/gen -go", file, err)
		}
	}
}
