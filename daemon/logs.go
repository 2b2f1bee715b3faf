package daemon

import (
	"context"
	"path/filepath"
	"time"

	"starling.dev/starling/internal/logs"
	"starling.dev/starling/internal/machine/podlogs"
	"starling.dev/starling/internal/machine/pressure"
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
