package daemon

import (
	"context"
	"sync"
	"time"

	"starling.dev/starling/acme"
	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/internal/base/wake"
	"starling.dev/starling/kinds/secret"
	"starling.dev/starling/peer"
)

func (d *Daemon) certifier() acme.Client {
	return acme.Client{
		Secrets: secrets{d, time.Now()}, MachineKey: d.home.key, Servers: d.follower.SiteAddresses, Now: time.Now,
		Unstored: new(sync.Map), Windows: new(sync.Map),
	}
}

// secrets implements acme.Secrets.
type secrets struct {
	d       *Daemon
	started time.Time
}

// catchUpTime is how long after its start a peer waits for the others, who may have a newer certificate.
const catchUpTime = time.Minute

func (s secrets) Get(ctx context.Context, key api.Key, name string) (string, error) {
	for synced := false; !synced && time.Since(s.started) < catchUpTime && wake.After(ctx, 20*time.Millisecond); {
		if err := s.d.core.Query(ctx, func(c *peer.Core) { synced = c.SyncedWithManager() }); err != nil {
			return "", err
		}
	}
	return s.d.secrets.secretValue(ctx, key, name)
}

func (s secrets) Set(ctx context.Context, key api.Key, values map[string]string) error {
	edit := &apiv1.Edit{Kind: apiv1.EditKind_EDIT_KIND_APPLY, Key: &apiv1.Key{Kind: key.Kind, Namespace: key.Namespace, Name: key.Name}, Fields: api.Fields{}}
	for name, value := range values {
		edit.Fields[api.Child(secret.Values, name)] = api.Str(value)
	}
	_, err := s.d.api.Apply(ctx, &apiv1.ApplyRequest{Author: "loop-sites", Edits: []*apiv1.Edit{edit}})
	return err
}
