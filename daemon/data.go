package daemon

import (
	"context"
	"iter"
	"math/rand/v2"
	"slices"
	"time"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/crdt"
	"starling.dev/starling/gossip"
	"starling.dev/starling/host"
	"starling.dev/starling/kinds/config"
	"starling.dev/starling/kinds/secret"
	"starling.dev/starling/oci/imagestore"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/turn"
	"starling.dev/starling/server"
	"starling.dev/starling/vault"
)

func (d *Daemon) buildVault(context.Context) error {
	v, err := vault.Open(d.cfg.Data, d.home.key)
	d.vault = &vault.Follower{
		Vault: v, Core: d.core, Ask: d.secrets.askForValues, Fetched: d.follower.Nudge, Log: d.cfg.Logger.With("part", "secrets"),
	}
	return err
}

// askTime bounds the wait for other machines' values.
const askTime = 15 * time.Second

// furtherAsked is the number of members without a connection that are asked in one attempt. Each costs a handshake.
const furtherAsked = 4

// secretReader reads the values of secrets, and gets missing ones from other members.
type secretReader struct {
	vault      *vault.Follower
	transport  *gossip.Transport
	membership *gossip.Membership
}

// askForValues asks all connected members at once for values of a secret. In a large cluster, it then asks a few others,
// and each further call asks different ones.
func (v *secretReader) askForValues(ctx context.Context, key api.Key, refs []string) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		connected := v.transport.Connected()
		if !v.ask(ctx, connected, key, refs, yield) {
			return
		}

		var alive []crdt.MachineID
		for _, m := range v.membership.Members() {
			if m.Alive {
				alive = append(alive, m.ID)
			}
		}
		if len(alive) <= turn.MaxLinks {
			return
		}
		others := slices.DeleteFunc(alive, func(id crdt.MachineID) bool { return slices.Contains(connected, id) })
		rand.Shuffle(len(others), func(i, j int) { others[i], others[j] = others[j], others[i] })
		v.ask(ctx, others[:min(len(others), furtherAsked)], key, refs, yield)
	}
}

// ask yields the values that some members have, and reports whether more are wanted.
func (v *secretReader) ask(ctx context.Context, members []crdt.MachineID, key api.Key, refs []string, yield func([]byte) bool) bool {
	ctx, cancel := context.WithTimeout(ctx, askTime)
	defer cancel()
	answers := make(chan [][]byte, len(members)) // so that no sender blocks
	for _, id := range members {
		go func() {
			req := &apiv1.ExportSecretRequest{Key: &apiv1.Key{Kind: key.Kind, Namespace: key.Namespace, Name: key.Name}, Refs: refs}
			got, _ := server.NewMemberClient(v.transport.HTTPClient(id), id.String()).ExportSecret(ctx, req) // another one may answer
			answers <- got.GetSalted()
		}()
	}

	for range members {
		for _, salted := range <-answers {
			if !yield(salted) {
				return false
			}
		}
	}
	return true
}

// stored returns a value if this machine has it. It asks no other machine.
func (v *secretReader) stored(key api.Key, ref string) (string, bool) {
	item, ok := v.vault.Get(key, ref)
	return item.Value(), ok
}

// login returns the credentials for a registry, or "". A member that may not have them pulls without.
func (v *secretReader) login(ctx context.Context, registry string) (string, error) {
	key := secret.Key(api.DefaultNamespace, imagestore.LoginSecret)
	if v.vault.MayHold(key) != nil {
		return "", nil
	}
	return v.secretValue(ctx, key, registry)
}

// secretValue returns a current value of a secret, or "" if it doesn't exist.
func (v *secretReader) secretValue(ctx context.Context, key api.Key, name string) (string, error) {
	refs, err := v.vault.Refs(ctx, key)
	if refs.Current[name] == "" {
		return "", err
	}
	item, err := v.vault.Read(ctx, key, refs.Current[name])
	return item.Value(), err
}

func (v *secretReader) secretValues(ctx context.Context, key api.Key) (map[string]string, error) {
	refs, err := v.vault.Refs(ctx, key)
	values := map[string]string{}
	for name, ref := range refs.Current {
		item, err := v.vault.Read(ctx, key, ref)
		if err != nil {
			return nil, err
		}
		values[name] = item.Value()
	}
	return values, err
}

// provider implements host.DataProvider.
type provider struct{ d *Daemon }

func (p provider) Data() host.Data { return p.d.data }

func (p provider) Signal(ctx context.Context, podID, container, signal string) error {
	return p.d.runtime.Signal(ctx, podID, container, signal)
}

// Values looks in the source's history, since a pod keeps its versions until a rollout reaches it.
func (p provider) Values(ctx context.Context, source api.Key, versions map[string]string) (map[string]string, error) {
	var history []crdt.Rev
	err := p.d.core.Query(ctx, func(c *peer.Core) {
		for _, o := range c.Incarnations(source) {
			history = append(history, o.Revs()...)
		}
	})
	if err != nil {
		return nil, err
	}
	written, values := map[string]string{}, map[string]string{}
	for _, rev := range history {
		for _, op := range rev.Ops {
			value := api.Fields{op.Path: op.Value}.String(op.Path)
			written[config.Version(value)] = value
		}
	}
	for name, version := range versions {
		value, ok := written[version]
		if !ok {
			return nil, api.Errorf(api.ValueUnavailable, "the change of %s that sets %s has not arrived yet", source, name)
		}
		if secret.Is(source) {
			item, err := p.d.vault.Read(ctx, source, value)
			if err != nil {
				return nil, err
			}
			value = item.Value()
		}
		values[name] = value
	}
	return values, nil
}
