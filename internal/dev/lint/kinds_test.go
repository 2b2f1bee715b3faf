package lint

import (
	"strings"
	"testing"
	"testing/fstest"
)

func TestServerKnowsNoKind(t *testing.T) {
	rule(t, func(tree *Tree) []string { return tree.CheckKindless("server") })
}

func TestKindsInTheServerAreRejected(t *testing.T) {
	tree, err := Load(fstest.MapFS{"server/internal/cache/a.go": {Data: []byte(`package server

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
	if got := tree.CheckImports(Rules()); len(got) != 2 || !strings.Contains(got[1], "kinds/volume") {
		t.Errorf("the imports give %q", got)
	}
}
