package server_test

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/api/rpc"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/kinds/secret"
)

func TestASecretWithTooManyValuesIsRefusedBeforeOneIsStored(t *testing.T) {
	for limit, count := range map[string]int{"the limit with such names is 1110": 10_000, "the limit is 65536": 1000} {
		m := newMachine(t)
		edit := &apiv1.Edit{
			Kind: apiv1.EditKind_EDIT_KIND_APPLY, Key: rpc.KeyTo(secret.Key("shop", "db")), Fields: api.Fields{},
			ValuesAre: string(secret.FromSpec), // which takes further room
		}
		for n := range count {
			edit.Fields[api.Child(secret.Values, fmt.Sprintf("K%05d", n))] = api.Str("value")
		}

		_, err := m.admin.Apply(t.Context(), &apiv1.ApplyRequest{Edits: []*apiv1.Edit{edit}})
		if !strings.Contains(fmt.Sprint(err), limit) {
			t.Errorf("%d values: got %v, want %q", count, err, limit)
		}
		if stored, _ := os.ReadDir(m.vaultDir); len(stored) > 0 { // the first value creates a directory, which stays
			t.Errorf("%d values: the vault has written %s", count, stored[0].Name())
		}
	}
}
