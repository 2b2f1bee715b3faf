package daemon

import (
	"context"
	"path/filepath"

	"starling.dev/starling/feature/containers/oci"
	"starling.dev/starling/feature/volumes"
)

func (d *Daemon) buildVolumes(context.Context) error {
	d.volumes = &volumes.Store{
		Dir: filepath.Join(d.cfg.Data, volumes.Dir), Known: d.placedVolumes.Known, Dial: d.mesh.DialVolume,
		Secret: d.secrets.Values, Earlier: d.secrets.Earlier, Withdrawn: d.mesh.HasWithdrawn,
		Log: d.cfg.Logger.With("part", "volumes"),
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
