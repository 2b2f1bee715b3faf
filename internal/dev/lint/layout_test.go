package lint

import "testing"

func TestSubjects(t *testing.T) { rule(t, (*Tree).CheckSubjects) }

func TestMap(t *testing.T) { rule(t, (*Tree).CheckMap) }

func TestImportsAgainstTheLayout(t *testing.T) {
	imports := func(pkg string) string { return "package p\nimport \"" + Module + "/" + pkg + "\"" }
	got := tree(t, map[string]string{
		"cmd/peer/a.go":        imports("internal/dev/lint"),
		"cmd/peer/a_test.go":   imports("internal/dev/lint"),
		"internal/base/x/a.go": imports("api"),
		"internal/heap/a.go":   "package heap",
		"internal/logs/a.go":   imports("internal/auth/access"),
		"internal/logs/b.go":   imports("internal/data/loss"),
		"internal/logs/c.go":   imports("server"),
	}).CheckSubjects()
	want(t, got,
		"cmd/peer/a.go:2: cmd/peer may not import internal/dev/lint",
		"internal/base/x/a.go:2: internal/base/x may not import api",
		"internal/heap/a.go:1: heap is no subject",
		"internal/logs/b.go:2: internal/logs may not import internal/data/loss",
		"internal/logs/c.go:2: internal/logs may not import server",
	)
}

func TestAMapThatIsOutOfDate(t *testing.T) {
	got := tree(t, map[string]string{
		mapFile:         "| `docs` | pages |\n| `oci` | containers. **seed**: files. **gone**: nothing |\n",
		"oci/a.go":      "package oci",
		"oci/seed/a.go": "package seed",
		"oci/new/a.go":  "package new",
		"scripts/run":   "#!/bin/sh",
	}).CheckMap()
	want(t, got,
		mapFile+": the folder oci/gone does not exist",
		mapFile+": the map lacks the folder oci/new",
		mapFile+": the map lacks the folder scripts",
	)
}
