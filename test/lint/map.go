package lint

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
)

const mapFile = "docs/architecture.md"

// A row of the map has a folder in its first cell.
var mapRow = regexp.MustCompile("(?m)^\\| `([^`]+)` \\| ")

// CheckMap reports top folders and subjects that the map lacks, and folders on the map that don't exist.
func (t *Tree) CheckMap() (problems []string) {
	var rows [][]string
	wanted := map[string]bool{}
	for _, text := range t.Texts {
		if text.Path == mapFile {
			rows = mapRow.FindAllStringSubmatch(text.Body, -1)
		}

		switch parts := strings.Split(text.Path, "/"); {
		case len(parts) > 2 && parts[0] == "feature":
			wanted["feature/"+parts[1]] = true
		case len(parts) > 1 && !strings.HasPrefix(parts[0], "."):
			wanted[parts[0]] = true
		}
	}

	for _, row := range rows {
		if !t.names[row[1]] {
			problems = append(problems, fmt.Sprintf("%s: the folder %s does not exist", mapFile, row[1]))
		}
		delete(wanted, row[1])
	}
	for _, folder := range slices.Sorted(maps.Keys(wanted)) {
		problems = append(problems, fmt.Sprintf("%s: the map lacks the folder %s; say what it holds", mapFile, folder))
	}
	return problems
}
