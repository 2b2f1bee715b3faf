package volumes

import (
	"cmp"
	"context"
	"errors"
	"strings"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/volumes/extents"
	"starling.dev/starling/feature/volumes/mirror"
	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/kinds/volume/record"
	"starling.dev/starling/lifecycle"
)

// A kept snapshot is separate data beside the home, with its own file system if the volume has a size. So no write of the pods
// can evict it or lose space to it, and the volume continues from it without another copy.

// Cost is the size of a snapshot that is yet to be taken, in bytes.
type Cost struct {
	// Used is the size of the data. Copied is the part that has to be copied: none if files can share their blocks.
	Used, Copied int64
	// Needs is the disk space for the snapshot, and Spare the space that is available.
	Needs, Spare int64
	// Evicts names the snapshot that is discarded for it, if there is one.
	Evicts string
}

// SnapshotCost returns the cost of [TakeSnapshot].
func SnapshotCost(ctx context.Context, s *Store, key api.Key) (Cost, error) {
	v, home, err := s.homeOf(ctx, key)
	if err != nil {
		return Cost{}, err
	}
	n := s.name(key)
	r, err := n.read()
	cost := n.disk(home).cost(n.disk(home).usage(), v.Size)
	cost.Spare += s.yieldable()
	var kept []*record.Data
	for _, d := range r.Data {
		if d.IsKeptSnapshot() && d.Series() == "" {
			kept = append(kept, d)
		}
	}
	if surplus := len(kept) - int(s.Known(ctx, key).snapshots().Keep); surplus >= 0 {
		cost.Evicts = kept[surplus].Name
	}
	return cost, err
}

// homeOf returns the live volume of a name, and its mounted data.
func (s *Store) homeOf(ctx context.Context, key api.Key) (host.Volume, *record.Data, error) {
	live := s.Known(ctx, key).Live
	if live == nil {
		return host.Volume{}, nil, api.Errorf(api.NotFound, "%s is not in this machine's log", key)
	}

	n := s.name(key)
	r, err := n.read()
	home, notHeld := r.Held(live.Version())
	if err = cmp.Or(err, notHeld); err != nil {
		return host.Volume{}, nil, err
	}
	return live.Volume, home, n.mount(n.disk(home))
}

// cost returns the cost of a copy of some files of the data.
func (k disk) cost(used, size int64) Cost {
	c := Cost{Used: used, Copied: used, Needs: used, Spare: k.spare()}
	switch {
	case k.sized() || size > 0:
		log := max(64<<20, size/2048) // as mkfs.xfs chooses it
		c.Needs += used/16 + log + 16<<20
	case extents.Shares(k.root()):
		c.Copied = 0 // it still needs the space, once the pods have overwritten their files
	}
	return c
}

// TakeSnapshot takes a snapshot of a volume whose home is this machine, and returns its data.
func TakeSnapshot(ctx context.Context, s *Store, key api.Key, tag string) (record.Data, error) {
	n := s.name(key)
	if err := n.receiving.take(ctx); err != nil {
		return record.Data{}, err
	}
	defer n.receiving.release()

	v, home, err := s.homeOf(ctx, key)
	if err != nil {
		return record.Data{}, err
	}
	if err := n.tidy(0, s.Known(ctx, key)); err != nil { // so a series of updates keeps at most one snapshot too many
		return record.Data{}, err
	}
	var kept record.Data
	err = s.retrying(ctx, key, func() (err error) {
		kept, err = s.keepInstant(ctx, v, home, v, tag)
		return err
	})
	return kept, err
}

// keepInstant copies the home of v to a new snapshot of the volume owner. The caller holds receiving for both names.
func (s *Store) keepInstant(ctx context.Context, v host.Volume, home *record.Data, owner host.Volume, tag string) (record.Data, error) {
	source := s.name(v.Key)
	var at time.Time
	clone := func(ctx context.Context, k disk) error {
		return source.whileMounted(source.disk(home), func() (err error) {
			at, err = s.copyInstant(ctx, s.held(v, home), k)
			return err
		})
	}
	mark := func(d *record.Data, bytes int64) { d.MarkSnapshot(owner, tag, at, bytes) }
	k := source.disk(home)
	return s.name(owner.Key).addCopy(ctx, k, k.usage(), v.Size, clone, mark)
}

// addCopy adds data that can take the used bytes of a source, and has clone fill it. mark gives the complete data its role, and gets its
// size. Nothing stays after a failure. The caller holds receiving.
func (n *volumeDir) addCopy(
	ctx context.Context, source disk, used, volumeSize int64, clone func(context.Context, disk) error, mark func(*record.Data, int64),
) (record.Data, error) {
	kept, size, err := n.addBeside(source, used, volumeSize)
	if err != nil {
		return record.Data{}, err
	}

	k := n.disk(kept)
	guarded, done := k.whileRoom(ctx)
	err = k.limit(size, true)
	if err == nil {
		err = clone(guarded, k)
	}
	if err != nil {
		err = cmp.Or(context.Cause(guarded), err)
	}
	done()
	if err == nil {
		err = mirror.Sync(k.data())
	}
	bytes := k.usage()
	if err == nil {
		err = k.unmount()
	}
	if err == nil && k.spare() == 0 { // an image takes its space only when its files are synced
		err = errFilledUp
	}
	if err != nil {
		return record.Data{}, errors.Join(err, n.discard(kept.Name, func(*record.Data) bool { return true }))
	}
	err = n.update(0, func(r *record.Record) error {
		kept = r.Named(kept.Name)
		mark(kept, bytes)
		return nil
	})
	return *kept, err
}

// roomLook is how often the machine's disk is checked during a copy. Nothing is reserved for it, and others may write, too.
const roomLook = 100 * time.Millisecond

var errFilledUp = &lifecycle.Error{Code: api.DiskFull, Message: "the disk of its machine has filled up meanwhile"}

// whileRoom returns a context that ends when the machine's disk can spare nothing more.
func (k disk) whileRoom(ctx context.Context) (guarded context.Context, done func()) {
	guarded, cancel := context.WithCancelCause(ctx)
	go func() {
		for syncs.After(guarded, roomLook) {
			if k.spare() == 0 {
				cancel(errFilledUp)
			}
		}
	}()
	return guarded, func() { cancel(nil) }
}

// addBeside adds empty data that can take the files of a home, and returns it with its size.
func (n *volumeDir) addBeside(home disk, used, volumeSize int64) (d *record.Data, size int64, err error) {
	cost := home.cost(used, volumeSize)
	if err := home.room(cost.Needs); err != nil {
		return nil, 0, err
	}
	if volumeSize > 0 { // a volume whose size was removed continues in a directory, as after a move
		size = max(volumeSize, cost.Used, 1<<20)
	}

	err = n.updateWith(func(k disk) error { return n.createThin(k, size) }, func(r *record.Record) error {
		d = r.Add("", record.Partial)
		return nil
	})
	return d, size, err
}

// copyInstant copies a home into empty data, and returns when those files were current.
func (s *Store) copyInstant(ctx context.Context, h held, k disk) (at time.Time, err error) {
	to := &mirror.Target{Dir: k.data()}
	if !h.canHaveHistory(s.Known(ctx, h.Key)) && (h.Live || !k.sized()) {
		_, at, err = s.cloneInstant(ctx, h, to)
		return at, err
	}

	defer s.thin(ctx, h.Key)
	err = s.withInstant(ctx, h, "keep", func(ctx context.Context, from instant) error { // the pods don't wait for the copy
		at = from.at
		return to.Fill(ctx, from.Source)
	})
	return at, err
}

// snapshots returns the policy for the snapshots of the name.
func (k Known) snapshots() volume.SnapshotPolicy {
	return volume.Snapshots(cmp.Or(k.Live, &volume.State{}).Fields)
}

// isSurplus reports whether data is a snapshot beyond the number that is kept.
func (k Known) isSurplus(r *record.Record, d *record.Data) bool {
	recorded, _ := volume.ParseSnapshot(cmp.Or(k.Live, &volume.State{}).Fields[volume.FieldSnapshot])
	return d.IsKeptSnapshot() && r.Newer(d, recorded.From) >= k.snapshots().Keep
}

// keepsSnapshot returns how long a snapshot is kept, or 0 if the log can't tell.
func (k Known) keepsSnapshot(d *record.Data) time.Duration {
	switch {
	case d.Volume == "": // it is for a fork, whose other volumes may still be copied
		return volume.Kept
	case k.Live == nil && k.Deleted == "":
		return 0
	case d.Volume == k.Deleted:
		return volume.Kept
	case strings.HasPrefix(d.Tag, record.UpdateTag):
		return k.snapshots().MaxAgeOfUpdates
	}
	return k.snapshots().MaxAge
}
