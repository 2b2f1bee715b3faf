package lint

import (
	"testing"
	"testing/fstest"
)

func TestServerKnowsNoKind(t *testing.T) {
	rule(t, func(tree *Tree) []string { return tree.CheckKindless("daemon/server") })
}

func TestKindsInTheServerAreRejected(t *testing.T) {
	tree, err := Load(fstest.MapFS{"server/cache/a.go": {Data: []byte(`package server

import (
	"errors"

	"starling.dev/starling/kinds"
	"starling.dev/starling/kinds/volume"
)

var _ = volume.Is(key) && errors.Is(err, other)
`)}})
	if err != nil {
		t.Fatal(err)
	}

	if got := tree.CheckKindless("server"); len(got) != 1 {
		t.Errorf("the calls give %q", got)
	}
}
