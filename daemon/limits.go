package daemon

import (
	"context"
	"time"

	"starling.dev/starling/internal/wake"
)

// diskRound is the shortest pause between two measurements of the containers' writable layers.
const diskRound = 2 * time.Second

// limitDisks enforces resources.disk. It measures, since few root file systems have quotas. That takes long if there are
// many files, so it pauses ten times as long, up to a minute.
func (d *Daemon) limitDisks(ctx context.Context) error {
	for pause := diskRound; wake.After(ctx, pause); {
		began := time.Now()
		if err := d.runtime.LimitDisks(ctx); err != nil {
			d.cfg.Logger.Debug("can't check the disk limits of all containers", "error", err)
		}
		pause = min(max(diskRound, 10*time.Since(began)), time.Minute)
	}
	return nil
}
