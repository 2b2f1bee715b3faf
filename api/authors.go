package api

import (
	"fmt"
	"path"
	"slices"
	"strings"
)

// Authors selects changes by their author. The patterns are those of path.Match, such as
// "user:alice", "user:*" or "loop:deployment", but * also matches slashes. The zero value selects everybody.
type Authors struct {
	By, NotBy []string
}

// LoopAuthor is the prefix of the author of changes that the peers write for a loop.
const LoopAuthor = "loop:"

// ProgramAuthor is the prefix of the author of changes that a custom loop's program makes.
const ProgramAuthor = "user:loop-"

// Any reports whether every author is selected.
func (a Authors) Any() bool { return len(a.By)+len(a.NotBy) == 0 }

// Has reports whether the author is selected: one of By matches, or By is empty, and none of NotBy
// matches.
func (a Authors) Has(author string) bool {
	matches := func(pattern string) bool {
		ok, err := path.Match(withoutSlashes(pattern), withoutSlashes(author))
		return err == nil && ok
	}
	return (len(a.By) == 0 || slices.ContainsFunc(a.By, matches)) && !slices.ContainsFunc(a.NotBy, matches)
}

// withoutSlashes replaces the slashes of an author or a pattern, at which a * would stop. So "user:*" matches "user:pod/shop/web".
func withoutSlashes(text string) string { return strings.ReplaceAll(text, "/", "\x00") }

// String describes the selected authors in words.
func (a Authors) String() string {
	text := "everybody"
	if len(a.By) > 0 {
		text = strings.Join(a.By, ", ")
	}
	if len(a.NotBy) > 0 {
		text += " but " + strings.Join(a.NotBy, ", ")
	}
	return text
}

// Check returns an error if a pattern can't match any author.
func (a Authors) Check() error {
	for _, p := range slices.Concat(a.By, a.NotBy) {
		if err := checkAuthor(p); err != nil {
			return err
		}
	}
	return nil
}

func checkAuthor(p string) error {
	_, err := path.Match(p, "")
	kind, _, whole := strings.Cut(p, ":")
	if err != nil || !strings.Contains(kind, "*") && (!whole || kind != "user" && kind != "loop") {
		return fmt.Errorf("%q is not an author: write user:NAME or loop:NAME, with * for any number of characters, as in 'user:*'", p)
	}
	return nil
}
