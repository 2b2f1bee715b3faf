package admit

import (
	"slices"
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/secret"
	"starling.dev/starling/peer"
)

func TestOnlyTheVariablesThatChangeAreNamed(t *testing.T) {
	old := map[string]string{"SAME": "1", "OTHER": "2", secret.Settings: "3"}
	sealed := api.Fields{}
	for name, ref := range map[string]string{"SAME": "1", "OTHER": "4", "NEW": "5", secret.Settings: "6"} {
		sealed[api.Child(secret.Values, name)] = api.Str(ref)
	}

	for isUndo, want := range map[bool]string{false: "OTHER changes", true: "OTHER is back at its earlier value"} {
		var p Prepared
		p.noteVariables(peer.Edit{Key: secret.Key("shop", secret.Variables), Fields: sealed, Undo: isUndo}, old)
		if want := []string{"secret/shop/variables: " + want}; !slices.Equal(p.Notes, want) {
			t.Errorf("got %q, want %q", p.Notes, want)
		}
	}
}
