//go:build system

package lint

import (
	"os/exec"
	"testing"
)

// The rules in this file are slow, or need the history. `make lint` runs them.

func TestText(t *testing.T) { rule(t, (*Tree).CheckText) }

func TestJargon(t *testing.T) { rule(t, (*Tree).CheckJargon) }

// The limit applies to the lines that were written or changed after this commit.
const widthSince = "b16180a"

func TestWidth(t *testing.T) {
	git := exec.Command(tool(t, "git", "git"), "grep", "-h", "-E", ".{100}", widthSince, "--", "*.go")
	git.Dir = root
	old, err := git.Output()
	if err != nil {
		t.Skipf("the history with commit %s is missing: %v", widthSince, err)
	}
	rule(t, func(tree *Tree) []string { return tree.CheckWidth(string(old)) })
}
