package kinds_test

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"starling.dev/starling/kinds"
)

// Peers of version 0.1.0 judge changes by these levels and owners. Later versions may only add to them, and a new kind
// needs a higher level. Never change the file.
func TestReleasedLevelsAndOwnersStay(t *testing.T) {
	raw, err := os.ReadFile("testdata/v0.1.0/owners.txt")
	if err != nil {
		t.Fatal(err)
	}
	released := strings.Split(strings.TrimSpace(string(raw)), "\n")
	var lines []string
	for _, k := range kinds.Catalog().Kinds() {
		level := kinds.Catalog().LevelOf(k.Name)
		lines = append(lines, fmt.Sprint(k.Name, " level ", level))
		if level == 1 && !slices.Contains(released, k.Name+" level 1") {
			t.Errorf("%s is new, so it needs a level above 1", k.Name)
		}
		for _, f := range k.Fields {
			lines = append(lines, fmt.Sprintf("%s field %s %v %q", k.Name, f.Path, f.Type, f.Owner))
			if level == 1 && f.Default != "" && !slices.Contains(released, lines[len(lines)-1]) {
				t.Errorf("%s of %s is new, so it can't have a default: that changes the inputs of steps that are done", f.Path, k.Name)
			}
		}
		for step, loop := range k.Steps {
			lines = append(lines, fmt.Sprintf("%s step %s %q", k.Name, step, loop))
		}
	}
	for _, line := range released {
		if !slices.Contains(lines, line) {
			t.Errorf("this has changed: %s", line)
		}
	}
}
