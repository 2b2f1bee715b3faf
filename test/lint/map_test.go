package lint

import "testing"

func TestMap(t *testing.T) { rule(t, (*Tree).CheckMap) }

func TestAMapThatIsOutOfDate(t *testing.T) {
	got := tree(t, map[string]string{
		mapFile:              "| `docs` | pages |\n| `feature/logs` | output |\n| `gone` | nothing |\n",
		"feature/logs/a.go":  "package logs",
		"feature/sites/a.go": "package sites",
		"scripts/run":        "#!/bin/sh",
	}).CheckMap()
	want(t, got,
		mapFile+": the folder gone does not exist",
		mapFile+": the map lacks the folder feature/sites",
		mapFile+": the map lacks the folder scripts",
	)
}
