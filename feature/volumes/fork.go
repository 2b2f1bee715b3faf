package volumes

import (
	"context"

	"starling.dev/starling/api"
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
		cost, cost.Evicts = own, ""
	}
	if live := s.Known(ctx, key).Live; live != nil && live.Size > 0 {
		cost.Needs = max(cost.Needs, imageSize(live.Size))
	}
	return cost
}

// ForkSnapshot is like [TakeSnapshot], for a volume of another name.
func ForkSnapshot(ctx context.Context, s *Store, key, into api.Key, tag string) (record.Data, error) {
	for _, n := range []*volumeDir{s.name(key), s.name(into)} { // no fork is a source, so this order is the only one
		if err := n.receiving.take(ctx); err != nil {
			return record.Data{}, err
		}
		defer n.receiving.release()
	}

	v, home, err := s.homeOf(ctx, key)
	if err != nil {
		return record.Data{}, err
	}
	return s.keepInstant(ctx, v, home, host.Volume{Key: into}, tag)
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
