package daemon

import (
	"context"
	"fmt"
	"path/filepath"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/daemon/internal/pressure"
	"starling.dev/starling/internal/logs"
	"starling.dev/starling/internal/logs/podlogs"
	"starling.dev/starling/internal/logs/shipping"
	"starling.dev/starling/kinds/config"
	"starling.dev/starling/kinds/features"
	"starling.dev/starling/kinds/secret"
	"starling.dev/starling/kinds/selector"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer"
)

// endedLogsLimit is the most bytes that a machine keeps of the output of pods that have ended.
const endedLogsLimit = 512 << 20

func newLogStore(d *Daemon) *podlogs.Store {
	return podlogs.New(podlogs.Config{
		StateDir: filepath.Join(d.cfg.Data, "pods"), Describe: d.placed.describe, Limit: endedLogsLimit, Now: time.Now, Log: d.cfg.Logger,
		Short: func() bool {
			room, err := pressure.RoomIn(d.cfg.Data)
			return err == nil && room.Lacks(true) != "" // before the disk counts as full
		},
	})
}

func newShipper(d *Daemon) *shipping.Shipper {
	return shipping.New(shipping.Config{
		Logs: d.logs, Dir: filepath.Join(d.cfg.Data, "pods"), Machine: func() string { return d.home.selfKey().Name },
		Permit: func(ctx context.Context) error { return mayShip(ctx, d.core) }, Log: d.cfg.Logger,
		Headers: func(ctx context.Context) (map[string]string, error) { return shippingHeaders(ctx, d) },
	})
}

// shippingHeaders returns the values of the secret, or says why this machine lacks them.
func shippingHeaders(ctx context.Context, d *Daemon) (map[string]string, error) {
	key := secret.Key(api.DefaultNamespace, logs.Shipping)
	headers, err := d.secrets.secretValues(ctx, key)
	if err == nil {
		return headers, nil
	}

	blocked := shipping.Blocked{Cause: err.Error(), Remedy: fmt.Sprintf("see `peer why %s`", key)}
	_ = d.core.Query(ctx, func(c *peer.Core) { // without an answer, the first cause stands
		if cluster := c.Cluster(nil); !selector.Of(cluster, key.Namespace).SharesSecrets(cluster, c.Self().Name) {
			blocked.Cause = "the namespace default rules out this member, so it gets none of its secrets"
			blocked.Remedy = "let namespace/default allow the machine, or delete the secret and name a collector that needs no headers"
		}
	})
	return nil, blocked
}

// mayShip returns an error while a manager would let people without privileges name a receiver. A member can't write the config,
// and may lie about its release.
func mayShip(ctx context.Context, core *peer.Driver) error {
	var old string
	err := core.Query(ctx, func(c *peer.Core) { old = features.ManagerBehind(c.Cluster(nil), features.Operations) })
	if old != "" {
		cause := fmt.Sprintf("%s runs an older release, which does not protect config/%s", old, logs.Shipping)
		return shipping.Blocked{Cause: cause}
	}
	return err
}

func shippingSettings(s *shipping.Shipper) setting {
	return setting{
		keys:    []api.Key{config.Key(api.DefaultNamespace, logs.Shipping), secret.Key(api.DefaultNamespace, logs.Shipping)},
		changed: func(_ context.Context, now []api.Fields, _ bool) { s.Configure(config.Entries(now[0])) },
	}
}

// shippingFaults warns of faulty settings for the shipping of logs.
func shippingFaults(r lifecycle.Edited) []string {
	if r.Key != config.Key(api.DefaultNamespace, logs.Shipping) {
		return nil
	}
	return shipping.Check(config.Entries(r.After))
}

// describe returns those of some pods that the core knows, by ID. A peer that is being purged has no core.
func (p *placed) describe(ctx context.Context, ids []string) (map[string]logs.Pod, error) {
	pods := map[string]logs.Pod{}
	if p.core == nil {
		return pods, nil
	}

	err := p.core.Query(ctx, func(c *peer.Core) {
		for _, id := range ids {
			if o, ok := c.ByID(id); ok {
				pods[id] = logs.PodOf(o.Key, o.Fields)
			}
		}
	})
	return pods, err
}
