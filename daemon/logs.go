package daemon

import (
	"context"
	"path/filepath"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/daemon/internal/pressure"
	"starling.dev/starling/daemon/internal/settings"
	"starling.dev/starling/internal/logs/podlogs"
	"starling.dev/starling/internal/logs/shipping"
	"starling.dev/starling/kinds/config"
)

func (d *Daemon) newLogStore() *podlogs.Store {
	return podlogs.New(podlogs.Config{
		StateDir: filepath.Join(d.cfg.Data, "pods"), Describe: d.pods.Describe, Limit: podlogs.MachineLimit, Now: time.Now, Log: d.cfg.Logger,
		Short: func() bool {
			room, err := pressure.RoomIn(d.cfg.Data)
			return err == nil && room.Lacks(true) != "" // before the disk counts as full
		},
	})
}

func (d *Daemon) newShipper() *shipping.Shipper {
	cluster := shipping.Cluster{Core: d.core, Secret: d.secrets.Values}
	return shipping.New(shipping.Config{
		Logs: d.logs, Dir: filepath.Join(d.cfg.Data, "pods"), Machine: d.name,
		Permit: cluster.Permit, Headers: cluster.Headers, Log: d.cfg.Logger,
	})
}

func shippingSetting(s *shipping.Shipper) settings.Setting {
	return settings.Setting{
		Keys:    []api.Key{shipping.ConfigKey(), shipping.SecretKey()},
		Changed: func(_ context.Context, now []api.Fields, _ bool) { s.Configure(config.Entries(now[0])) },
	}
}
