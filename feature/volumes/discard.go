package volumes

import (
	"cmp"
	"context"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/volume/record"
)

// Discarded data stays for a day, in which its volume can still continue from it.

// Discard gives a last day to a snapshot, or to data that was set aside, or whose volume was deleted.
func (s *Store) Discard(ctx context.Context, key api.Key, data string) error {
	if !slices.Contains(s.keys(), key) {
		return noData(key)
	}

	k := s.Known(ctx, key)
	return s.name(key).update(0, func(r *record.Record) error {
		if k.Live != nil {
			r.Learn(k.Live.ID, k.Live.Claim)
		}
		d := r.Named(data)
		if d == nil || !k.role(d).IsUnused() { // its day begins when the last pod has stopped
			return notAside(data)
		}
		if !d.Discarded {
			d.Discarded, d.Unwanted = true, 0
		}
		return nil
	})
}

// Erase is like [Store.Discard], and removes the data at once.
func (s *Store) Erase(ctx context.Context, key api.Key, data string) error {
	if !slices.Contains(s.keys(), key) {
		return noData(key)
	}
	n, k := s.name(key), s.Known(ctx, key)
	unused := func(d *record.Data) bool { return k.role(d).IsUnused() }
	r, _ := n.read() // discard reports the error
	if d := r.Named(data); d != nil && n.disk(d).isPaired() && s.synced != nil {
		return s.synced.discard(ctx, key, data, k, unused)
	}

	if err := n.receiving.take(ctx); err != nil {
		return err
	}
	defer n.receiving.release()
	k = s.Known(ctx, key)
	return cmp.Or(n.tidy(0, k), n.discard(data, unused))
}

func noData(key api.Key) error {
	return api.Errorf(api.NotFound, "this machine has no data of %s; see `peer volume ls`", key)
}

// getsLastDay reports whether data whose time is over is discarded first. An operator can end the time of a snapshot: by its volume's
// policy, by taking newer ones, or by deleting the volume.
func (k Known) getsLastDay(d *record.Data) bool {
	return d.Role == record.Snapshot && !d.Discarded && d.Volume != "" && !k.isDisposed(d) && !k.isErased(d)
}

// evictedShare limits the evicted snapshots of a name, since each is a full copy: the disk must be able to spare this many times their
// space.
const evictedShare = 4

// crowding returns the oldest evicted snapshots, as far as they exceed their share of the disk. It skips those that go anyway.
func (n *volumeDir) crowding(r *record.Record, k Known, expired []string) (names []string) {
	var bytes int64
	for _, d := range slices.Backward(r.Data) {
		if !d.Evicted || k.isAwaited(d) || slices.Contains(expired, d.Name) {
			continue
		}
		bytes += d.Bytes
		if bytes*evictedShare > n.disk(d).spare() {
			names = append(names, d.Name)
		}
	}
	return names
}
