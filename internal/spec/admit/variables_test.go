package admit

import (
	"slices"
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/secret"
)

func TestOnlyTheVariablesThatChangeAreNamed(t *testing.T) {
	old := map[string]string{"SAME": "1", "OTHER": "2", secret.Settings: "3"}
	sealed := api.Fields{}
	for name, ref := range map[string]string{"SAME": "1", "OTHER": "4", "NEW": "5", secret.Settings: "6"} {
		sealed[api.Child(secret.Values, name)] = api.Str(ref)
	}

	var p Prepared
	p.noteVariables(secret.Key("shop", secret.Variables), old, sealed)
	if want := []string{"secret/shop/variables: OTHER changes"}; !slices.Equal(p.Notes, want) {
		t.Errorf("got %q, want %q", p.Notes, want)
	}
}
