package placed

import (
	"context"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/kinds/config"
	"starling.dev/starling/kinds/secret"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/vault"
)

// SecretVersions finds the values of secrets and configs by their versions.
type SecretVersions struct {
	Core  *peer.Driver
	Vault *vault.Follower
}

// Values looks in the source's history, since a pod keeps its versions until a rollout reaches it.
func (v SecretVersions) Values(ctx context.Context, source api.Key, versions map[string]string) (map[string]string, error) {
	var history []crdt.Rev
	err := v.Core.Query(ctx, func(c *peer.Core) {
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
			item, err := v.Vault.Read(ctx, source, value)
			if err != nil {
				return nil, err
			}
			value = item.Value()
		}
		values[name] = value
	}
	return values, nil
}
