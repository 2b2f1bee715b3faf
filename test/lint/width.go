package lint

import (
	"fmt"
	"strings"
	"unicode/utf8"
)

// MaxColumns limits the width of a line of Go. A tab counts as one column.
const MaxColumns = 140

// CheckWidth reports lines of Go that are too wide. It accepts the lines of old, in any file and with any
// indentation, so that old code can stay or move as it is.
func (t *Tree) CheckWidth(old string) (problems []string) {
	accepted := map[string]bool{}
	for line := range strings.Lines(old) {
		accepted[strings.TrimSpace(line)] = true
	}

	handwritten := map[string]bool{}
	for _, f := range t.Files {
		handwritten[f.Path] = !f.Generated
	}

	for _, text := range t.Texts {
		if !handwritten[text.Path] {
			continue
		}
		for i, line := range strings.Split(text.Body, "\n") {
			columns := utf8.RuneCountInString(line)
			if columns > MaxColumns && !accepted[strings.TrimSpace(line)] {
				problem := fmt.Sprintf("%s:%d: the line has %d columns; break it at %d", text.Path, i+1, columns, MaxColumns)
				problems = append(problems, problem)
			}
		}
	}
	return problems
}
