package daemon

import (
	"context"
	"log/slog"
	"path/filepath"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/daemon/placed"
	"starling.dev/starling/feature/containers/pressure"
	"starling.dev/starling/feature/logs/podlogs"
	"starling.dev/starling/feature/logs/shipping"
	"starling.dev/starling/kinds/config"
	"starling.dev/starling/peer/sources"
	"starling.dev/starling/peer/vault/mask"
)

func (d *Daemon) newLogStore() *podlogs.Store {
	var key []byte
	if d.home != nil { // a peer that is being purged has none, and no credentials either
		key = d.home.Key
	}

	return podlogs.New(podlogs.Config{
		Credentials: d.credentials.Credentials, Key: key,
		StateDir: filepath.Join(d.cfg.Data, "pods"), Describe: d.pods.Describe, Limit: podlogs.MachineLimit, Now: time.Now, Log: d.cfg.Logger,
		Short: func() bool {
			room, err := pressure.RoomIn(d.cfg.Data)
			return err == nil && room.Lacks(true) != "" // before the disk counts as full
		},
	})
}

// deliveries gives steps the values of secrets and configs. It lets the masks of logs know a secret's value before a container does.
type deliveries struct {
	versions placed.SecretVersions
	masks    *mask.Source
	logs     *podlogs.Store
	log      *slog.Logger
}

// Values is like [placed.SecretVersions.Values].
func (d deliveries) Values(ctx context.Context, source api.Key, versions map[string]string) (map[string]string, error) {
	values, err := d.versions.Values(ctx, source, versions)
	if err != nil || !d.masks.Deliver(source, values, versions) {
		return values, err
	}

	if err := d.logs.RecordCredentials(ctx, source.Namespace); err != nil { // the masks still find them while the machine has the secret
		d.log.Warn("can't record the credentials that the output of pods must not show", "object", source, "error", err)
	}
	return values, nil
}

func (d *Daemon) newShipper() *shipping.Shipper {
	cluster := shipping.Cluster{Core: d.core, Secret: d.secrets.Values}
	return shipping.New(shipping.Config{
		Logs: d.logs, Dir: filepath.Join(d.cfg.Data, "pods"), Machine: d.name,
		Headers: cluster.Headers, Log: d.cfg.Logger,
	})
}

func shippingSetting(s *shipping.Shipper) sources.Setting {
	return sources.Setting{
		Keys:    []api.Key{shipping.ConfigKey(), shipping.SecretKey()},
		Changed: func(_ context.Context, now []api.Fields, _ bool) { s.Configure(config.Entries(now[0])) },
	}
}
