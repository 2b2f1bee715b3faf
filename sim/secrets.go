package sim

import (
	"context"
	"fmt"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/secret"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/admit"
	"starling.dev/starling/peer/vault"
)

// prepare completes and seals edits as the API of a machine does. The simulation keeps no values: its containers read none.
func (p *people) prepare(m *machine, edits []peer.Edit) (admit.Prepared, error) {
	random := func(length int64) string {
		p.passwords++
		return fmt.Sprintf("%0*d", int(length), p.passwords)
	}
	return admit.Prepare(context.Background(), admit.Secrets{Vault: sealer{m}, Random: random}, edits, admit.Apply)
}

// sealer is a vault without a disk, and without salt.
type sealer struct{ m *machine }

func (s sealer) Refs(_ context.Context, key api.Key) (vault.Refs, error) {
	if s.m.core == nil {
		return vault.Refs{}, api.Errorf(api.MachineUnreachable, "%s is down", s.m.name)
	}
	return vault.RefsOf(s.m.core.Incarnations(key)), nil
}

func (sealer) Seal(key api.Key, _ vault.Refs, f api.Fields) (items []vault.Item, _ error) {
	for _, name := range f.Keys(secret.Values) {
		if path := api.Child(secret.Values, name); !strings.HasPrefix(f.String(path), "sealed-") {
			item := vault.Item{Secret: key, Salted: []byte(f.String(path))}
			f[path], items = api.Str(item.Ref()), append(items, item)
		}
	}
	return items, nil
}
