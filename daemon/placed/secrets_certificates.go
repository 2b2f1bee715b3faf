package placed

import (
	"context"
	"time"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/kinds/secret"
	"starling.dev/starling/peer"
)

// Certificates keeps certificates in secrets. It implements acme.Secrets.
type Certificates struct {
	Core    *peer.Driver
	Reader  *SecretReader
	Apply   func(context.Context, *apiv1.ApplyRequest) (*apiv1.ApplyResponse, error)
	Started time.Time // of the peer
}

// catchUpTime is how long after its start a peer waits for the others, who may have a newer certificate.
const catchUpTime = time.Minute

// Get returns a value of a secret, or "".
func (s Certificates) Get(ctx context.Context, key api.Key, name string) (string, error) {
	for synced := false; !synced && time.Since(s.Started) < catchUpTime && syncs.After(ctx, 20*time.Millisecond); {
		if err := s.Core.Query(ctx, func(c *peer.Core) { synced = c.SyncedWithManager() }); err != nil {
			return "", err
		}
	}
	return s.Reader.Value(ctx, key, name)
}

// Set writes the values of a secret.
func (s Certificates) Set(ctx context.Context, key api.Key, values map[string]string) error {
	edit := &apiv1.Edit{Kind: apiv1.EditKind_EDIT_KIND_APPLY, Key: &apiv1.Key{Kind: key.Kind, Namespace: key.Namespace, Name: key.Name}, Fields: api.Fields{}}
	for name, value := range values {
		edit.Fields[api.Child(secret.Values, name)] = api.Str(value)
	}
	_, err := s.Apply(ctx, &apiv1.ApplyRequest{Author: "loop-sites", Edits: []*apiv1.Edit{edit}})
	return err
}
