package lint

import (
	"os"
	"sync"
	"testing"

	"starling.dev/starling/kinds"
)

const root = "../../.."

var module = sync.OnceValues(func() (*Tree, error) { return Load(os.DirFS("../../..")) })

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

func TestImports(t *testing.T) {
	rule(t, func(tree *Tree) []string { return tree.CheckImports(Rules()) })
}

func TestCoreIsPure(t *testing.T) {
	rule(t, func(tree *Tree) []string { return tree.CheckPure(Pure(), Impure()) })
}

func TestShape(t *testing.T) { rule(t, (*Tree).CheckShape) }

func TestKindNames(t *testing.T) {
	rule(t, func(tree *Tree) []string { return tree.CheckKindNames(kinds.Catalog().Names()) })
}

func TestLinks(t *testing.T) { rule(t, (*Tree).CheckLinks) }

func TestEachPackageHasOneRule(t *testing.T) {
	seen := map[string]bool{}
	for _, r := range Rules() {
		if seen[r.Of] {
			t.Errorf("%s has two rules; the second would never count", r.Of)
		}
		seen[r.Of] = true
	}
}

// Even indirectly, the simulation must not import the packages that it replaces.
func TestSimulationReachesNoRealThing(t *testing.T) {
	reach := Reach(Rules(), "sim")
	for _, real := range []string{"store", "gossip", "oci", "daemon", "netstack/linux", everything} {
		if reach[real] {
			t.Errorf("by the rules, sim may link %s", real)
		}
	}
	if !reach["netstack"] || !reach["crdt"] {
		t.Error("sim does not reach what it simulates")
	}
}
