package volumes

import (
	"context"
	"time"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/feature/volumes/restic"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/volume/record"
)

// The data for a fork is a snapshot under the name of the fork's volume, which need not exist yet. That volume continues from it, and
// the source keeps no trace of it.

// ForkCost returns the cost of a fork's copy of a volume. Used is zero unless this machine is the volume's home.
func ForkCost(ctx context.Context, s *Store, key api.Key) Cost {
	cost := Cost{Spare: disk(s.Dir).spare()}
	if own, err := SnapshotCost(ctx, s, key); err == nil {
		cost.Used, cost.Copied, cost.Needs = own.Used, own.Copied, own.Needs
	}
	if live := s.Known(ctx, key).Live; live != nil && live.Size > 0 {
		cost.Needs = max(cost.Needs, imageSize(live.Size))
	}
	return cost
}

// ForkSnapshot is like [TakeSnapshot], for a volume of another name.
func ForkSnapshot(ctx context.Context, s *Store, key, into api.Key, tag string) (record.Data, error) {
	release, err := s.takeReceiving(ctx, key, into)
	if err != nil {
		return record.Data{}, err
	}
	defer release()

	v, home, err := s.homeOf(ctx, key)
	if err != nil {
		return record.Data{}, err
	}
	return s.keepInstant(ctx, v, home, host.Volume{Key: into}, tag)
}

// PastForFork is like [ForkSnapshot], with the earlier state that a request names. For a plan, it returns the cost.
func PastForFork(ctx context.Context, s *Store, key, into api.Key, req *apiv1.TakeSnapshotRequest) (*apiv1.VolumeSnapshot, error) {
	if req.GetTag() != "" {
		made, err := s.copyPast(ctx, key, req.GetData(), into, req.GetSize(), func(d *record.Data, at time.Time, bytes int64) {
			d.MarkSnapshot(host.Volume{}, req.GetTag(), at, bytes)
		})
		return &apiv1.VolumeSnapshot{Name: made.Name, TimeMs: made.Time.UnixMilli()}, err
	}

	from, err := s.openPast(ctx, key, req.GetData())
	if err != nil {
		return nil, err
	}
	defer from.close()
	cost := from.disk.cost(from.used, req.GetSize())
	if req.GetSize() > 0 {
		cost.Needs = max(cost.Needs, imageSize(req.GetSize()))
	}
	return &apiv1.VolumeSnapshot{Used: cost.Used, Copied: cost.Copied, Needs: cost.Needs, Spare: cost.Spare}, nil
}

// ForkBackup is like [ForkSnapshot], with the data of a backup. It stops before it fills the machine's disk.
func ForkBackup(ctx context.Context, s *Store, into host.Volume, repo restic.Repository, b restic.Snapshot, tag string) (string, error) {
	guarded, done := disk(s.Dir).whileRoom(ctx)
	defer done()

	name, err := s.restore(guarded, into, repo, b, func(d *record.Data) { d.MarkSnapshot(host.Volume{}, tag, b.Time, 0) })
	if cause := context.Cause(guarded); err != nil && cause != nil {
		err = cause
	}
	return name, err
}
