package placed

import (
	"context"
	"iter"
	"math/rand/v2"
	"slices"
	"time"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/crdt"
	"starling.dev/starling/daemon/server"
	"starling.dev/starling/feature/containers/imagestore"
	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/kinds/secret"
	"starling.dev/starling/peer/gossip"
	"starling.dev/starling/peer/turn"
	"starling.dev/starling/peer/vault"
)

// askTime bounds the wait for other machines' values.
const askTime = 15 * time.Second

// furtherAsked is the number of members without a connection that are asked in one attempt. Each costs a handshake.
const furtherAsked = 4

// SecretReader reads the values of secrets, and gets missing ones from other members.
type SecretReader struct {
	Vault      *vault.Follower
	Transport  *gossip.Transport
	Membership *gossip.Membership
}

// AskForValues asks all connected members at once for values of a secret. In a large cluster, it then asks a few others,
// and each further call asks different ones.
func (r *SecretReader) AskForValues(ctx context.Context, key api.Key, refs []string) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		connected := r.Transport.Connected()
		if !r.ask(ctx, connected, key, refs, yield) {
			return
		}

		var alive []crdt.MachineID
		for _, m := range r.Membership.Members() {
			if m.Alive {
				alive = append(alive, m.ID)
			}
		}
		if len(alive) <= turn.MaxLinks {
			return
		}
		others := slices.DeleteFunc(alive, func(id crdt.MachineID) bool { return slices.Contains(connected, id) })
		rand.Shuffle(len(others), func(i, j int) { others[i], others[j] = others[j], others[i] })
		r.ask(ctx, others[:min(len(others), furtherAsked)], key, refs, yield)
	}
}

// ask yields the values that some members have, and reports whether more are wanted.
func (r *SecretReader) ask(ctx context.Context, members []crdt.MachineID, key api.Key, refs []string, yield func([]byte) bool) bool {
	ctx, cancel := context.WithTimeout(ctx, askTime)
	defer cancel()
	answers := make(chan [][]byte, len(members)) // so that no sender blocks
	syncs.Start(members, syncs.All, func(id crdt.MachineID) {
		req := &apiv1.ExportSecretRequest{Key: &apiv1.Key{Kind: key.Kind, Namespace: key.Namespace, Name: key.Name}, Refs: refs}
		got, _ := server.NewMemberClient(r.Transport.HTTPClient(id), id.String()).ExportSecret(ctx, req) // another one may answer
		answers <- got.GetSalted()
	})

	for range members {
		for _, salted := range <-answers {
			if !yield(salted) {
				return false
			}
		}
	}
	return true
}

// Stored returns a value if this machine has it. It asks no other machine.
func (r *SecretReader) Stored(key api.Key, ref string) (string, bool) {
	item, ok := r.Vault.Get(key, ref)
	return item.Value(), ok
}

// Login returns the credentials for a registry, or "". A member that may not have them pulls without.
func (r *SecretReader) Login(ctx context.Context, registry string) (string, error) {
	key := secret.Key(api.DefaultNamespace, imagestore.LoginSecret)
	if r.Vault.MayHold(key) != nil {
		return "", nil
	}
	return r.Value(ctx, key, registry)
}

// Value returns a current value of a secret, or "" if it doesn't exist.
func (r *SecretReader) Value(ctx context.Context, key api.Key, name string) (string, error) {
	refs, err := r.Vault.Refs(ctx, key)
	if refs.Current[name] == "" {
		return "", err
	}
	item, err := r.Vault.Read(ctx, key, refs.Current[name])
	return item.Value(), err
}

// Values returns all current values of a secret.
func (r *SecretReader) Values(ctx context.Context, key api.Key) (map[string]string, error) {
	refs, err := r.Vault.Refs(ctx, key)
	values := map[string]string{}
	for name, ref := range refs.Current {
		item, err := r.Vault.Read(ctx, key, ref)
		if err != nil {
			return nil, err
		}
		values[name] = item.Value()
	}
	return values, err
}
