package lint

import (
	"os"
	"sync"
	"testing"

	"starling.dev/starling/kinds"
)

const root = "../.."

var module = sync.OnceValues(func() (*Tree, error) { return Load(os.DirFS("../..")) })

// rule applies one rule to this module.
func rule(t *testing.T, check func(*Tree) []string) {
	t.Helper()
	tree, err := module()
	if err != nil {
		t.Fatal(err)
	}
	for _, problem := range check(tree) {
		t.Error(problem)
	}
}

func TestCoreIsPure(t *testing.T) {
	rule(t, func(tree *Tree) []string { return tree.CheckPure(Pure(), Impure()) })
}

func TestShape(t *testing.T) { rule(t, (*Tree).CheckShape) }

func TestKindNames(t *testing.T) {
	rule(t, func(tree *Tree) []string { return tree.CheckKindNames(kinds.Catalog().Names()) })
}

func TestLinks(t *testing.T) { rule(t, (*Tree).CheckLinks) }
