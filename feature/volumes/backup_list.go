package volumes

import (
	"context"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/feature/volumes/restic"
	"starling.dev/starling/kinds/volume"
)

// ListBackups lists the backups of a volume, and verifies them or fetches one for the volume into, as the request says.
func ListBackups(ctx context.Context, store *Store, key, into api.Key, req *apiv1.BackupsRequest) (*apiv1.BackupsResponse, error) {
	known := store.Known(ctx, key)
	v, target := known.Live, store.Known(ctx, into).Live
	if v == nil || !v.Fields.Has("spec.backup.to") {
		return nil, api.Errorf(api.NotFound, "the spec of %s does not say where backups go; see `peer explain volume.spec.backup`", key)
	}

	out := &apiv1.BackupsResponse{}
	return out, store.Repository(ctx, v.Key, volume.Backup(v.Key, v.Fields), func(r restic.Repository) error {
		list, err := r.Snapshots(ctx)
		for _, b := range list {
			out.Backups = append(out.Backups, &apiv1.VolumeBackup{Id: b.ID, TimeMs: b.Time.UnixMilli(), Earlier: !known.Owns(b)})
			if b.ID == req.GetFetch() && target != nil {
				out.Data, err = store.Restore(ctx, target.Volume, r, b)
			}
		}
		if err == nil && req.GetVerify() {
			return r.Check(ctx, 100)
		}
		return err
	})
}
