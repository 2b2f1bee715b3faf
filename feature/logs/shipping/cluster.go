package shipping

import (
	"context"
	"fmt"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/logs"
	"starling.dev/starling/kinds/config"
	"starling.dev/starling/kinds/secret"
	"starling.dev/starling/kinds/selector"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer"
)

// Cluster answers a shipper's questions from the cluster's objects.
type Cluster struct {
	Core *peer.Driver
	// Secret returns the current values of a secret.
	Secret func(context.Context, api.Key) (map[string]string, error)
}

// ConfigKey returns the key of the config that names the receivers.
func ConfigKey() api.Key { return config.Key(api.DefaultNamespace, logs.Shipping) }

// SecretKey returns the key of the secret that holds the headers.
func SecretKey() api.Key { return secret.Key(api.DefaultNamespace, logs.Shipping) }

// Headers returns the values of the secret, or says why this machine lacks them.
func (s Cluster) Headers(ctx context.Context) (map[string]string, error) {
	key := SecretKey()
	headers, err := s.Secret(ctx, key)
	if err == nil {
		return headers, nil
	}

	blocked := Blocked{Cause: err.Error(), Remedy: fmt.Sprintf("see `peer why %s`", key)}
	_ = s.Core.Query(ctx, func(c *peer.Core) { // without an answer, the first cause stands
		if cluster := c.Cluster(nil); !selector.Of(cluster, key.Namespace).SharesSecrets(cluster, c.Self().Name) {
			blocked.Cause = "the namespace default rules out this member, so it gets none of its secrets"
			blocked.Remedy = "let namespace/default allow the machine, or delete the secret and name a collector that needs no headers"
		}
	})
	return nil, blocked
}

// Faults warns of faulty settings for the shipping of logs.
func Faults(r lifecycle.Edited) []string {
	if r.Key != ConfigKey() {
		return nil
	}
	return Check(config.Entries(r.After))
}
