package daemon

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/containers/oci"
	"starling.dev/starling/feature/volumes"
	"starling.dev/starling/peer/engine"
)

func (d *Daemon) buildVolumes(context.Context) error {
	self, err := os.Executable()
	if err != nil {
		return fmt.Errorf("find the program for the deputy: %w", err)
	}
	dir := filepath.Join(d.cfg.Data, volumes.Dir)

	d.volumes = &volumes.Store{
		Dir: dir, Known: d.placedVolumes.Known, Dial: d.mesh.DialVolume,
		Secret: d.secrets.Values, Earlier: d.secrets.Earlier, Withdrawn: d.mesh.HasWithdrawn,
		Log: d.cfg.Logger.With("part", "volumes"), Pools: true, Deputy: []string{self, "deputy", dir, d.cfg.Namespace},
		Again: func(ctx context.Context, key api.Key, step string) {
			ctx, cancel := context.WithTimeout(ctx, time.Second) // the steps also repeat by themselves
			defer cancel()
			d.core.Post(ctx, engine.Again{Key: key, Step: step})
		},
		Pause: func(ctx context.Context, podID string, paused bool) error {
			return oci.Pause(ctx, d.cfg.Namespace, podID, paused)
		},
		Kill:       func(ctx context.Context, podID string) error { return oci.Kill(ctx, d.cfg.Namespace, podID) },
		Companions: d.placedVolumes.Companions, Leases: d.leases,
		Pull: func(ctx context.Context, image string) error {
			return d.puller.Prefetch(ctx, d.runtime.Images(), image)
		},
	}
	if err := refuseOldVolumes(d.volumes.Dir); err != nil {
		return err
	}
	return oci.ResumeAll(d.cfg.Namespace)
}
