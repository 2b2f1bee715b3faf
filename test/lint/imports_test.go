package lint

import "testing"

func TestImports(t *testing.T) { rule(t, (*Tree).CheckImports) }

func importing(pkg string) string { return "package p\nimport \"" + Module + "/" + pkg + "\"" }

func TestImportsAgainstTheOrder(t *testing.T) {
	got := tree(t, map[string]string{
		"api/a.go":                importing("kinds"),
		"api/a_test.go":           importing("peer"),
		"feature/logs/a.go":       importing("feature/auth/users"),
		"feature/auth/users/a.go": importing("feature/logs"),
		"feature/unheard/a.go":    "package p",
		"kinds/a.go":              importing("api"),
		"peer/a.go":               "package p",
		"unheard/a.go":            "package p",
	}).CheckImports()
	want(t, got,
		"api may not import kinds",
		"feature/auth/users may not import feature/logs",
		"feature/unheard: its folder has no place",
		"unheard: its folder has no place",
	)
}

func TestBannedImports(t *testing.T) {
	got := tree(t, map[string]string{
		"daemon/server/a.go": importing("kinds/volume"),
		"daemon/server/b.go": importing("kinds"),
		"kinds/volume/a.go":  importing("crdt"),
		"peer/store/a.go":    "package p\nimport \"github.com/dgraph-io/badger/v4\"",
		"sim/a.go":           importing("peer/store"),
		"sim/lab/a.go":       importing("peer/store"),
	}).CheckImports()
	want(t, got,
		"daemon/server may not depend on kinds/volume",
		"kinds/volume may not depend on crdt",
		"sim may not depend on github.com/dgraph-io/badger/v4",
	)
}
