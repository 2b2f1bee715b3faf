package volumes

import (
	"context"
	"slices"
	"time"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/feature/volumes/restic"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/volume"
)

// BackupsForFork chooses a backup of a volume for a fork. Unless the request is a plan, it fetches that for the volume into.
func BackupsForFork(ctx context.Context, store *Store, key, into api.Key, req *apiv1.TakeSnapshotRequest) (*apiv1.VolumeSnapshot, error) {
	known := store.Known(ctx, key)
	if known.Live == nil {
		return nil, api.Errorf(api.NotFound, "%s is not in this machine's log", key)
	}

	var repository restic.Repository
	var list []restic.Snapshot
	err := store.Repository(ctx, key, volume.Backup(key, known.Live.Fields), func(r restic.Repository) (err error) {
		repository = r
		list, err = r.Snapshots(ctx)
		return err
	})
	if err != nil {
		return nil, err
	}
	b, err := lastBefore(list, req.GetBeforeMs(), known.Owns)
	if err != nil {
		return nil, err
	}

	out := &apiv1.VolumeSnapshot{TimeMs: b.Time.UnixMilli()}
	if req.GetTag() != "" { // the source's backups don't wait for it; if one of them prunes the repository, only the fork fails
		out.Name, err = ForkBackup(ctx, store, host.Volume{Key: into, Size: known.Live.Size}, repository, b, req.GetTag())
	}
	return out, err
}

// lastBefore returns the last backup before a time, of a list from old to new. Without a time, it returns the last of the volume's own,
// since a drill must not pass with that of an earlier volume.
func lastBefore(list []restic.Snapshot, beforeMs int64, isOwn func(restic.Snapshot) bool) (restic.Snapshot, error) {
	for _, b := range slices.Backward(list) {
		if (beforeMs == 0 && isOwn(b)) || (beforeMs != 0 && b.Time.UnixMilli() < beforeMs) {
			return b, nil
		}
	}

	switch {
	case len(list) == 0:
		return restic.Snapshot{}, api.Errorf(api.NotFound, "it has no backup yet; `peer volume backup` makes one")
	case beforeMs == 0:
		return restic.Snapshot{}, api.Errorf(api.NotFound, "its backups are of an earlier volume, or of another cluster; choose one with --at")
	}
	return restic.Snapshot{}, api.Errorf(api.NotFound, "its first backup is of %s", list[0].Time.UTC().Format(time.RFC3339))
}
