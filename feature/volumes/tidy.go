package volumes

import (
	"cmp"
	"context"
	"errors"
	"iter"
	"maps"
	"os"
	"slices"
	"strings"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/kinds/volume/record"
)

// Known is the log's view of a name. The zero value says that it has never had a volume.
type Known struct {
	// Live is the volume that has the name, or nil.
	Live *volume.State
	Home crdt.MachineID
	// Untrusted means that the home is no manager.
	Untrusted bool
	// Images is set if the home is no manager. The specs of the volume's pods name these images, which replace the home's list.
	Images *[]string
	// Wanted means that a manager has chosen this machine for a copy, or as the target of a move.
	Wanted bool
	// Deleted is the ID of the volume that had the name last, if none has it now.
	Deleted string
	// Surplus means that the live volume is safe elsewhere, and needs no copy on this machine.
	Surplus bool
	// RuledOut means that the volume's namespace does not allow this machine.
	RuledOut bool
	// Restores names the restores that the cluster has been through, separated by spaces.
	Restores string
	// Disposable has the IDs of the volumes of forks that have had the name, separated by spaces.
	Disposable string
	// Erased is like Disposable, for the deleted volumes whose data an admin has had erased.
	Erased string
	// Former has the IDs that the live volume had before its deletions were undone, oldest first and separated by spaces.
	Former string
	// KeepIsNew means that the choice of the backups to keep has changed in the last day.
	KeepIsNew bool
	// Upgraded means that the peers of all machines know the pool and histories.
	Upgraded bool
}

// role returns the role of data, as people see it unless it is discarded.
func (k Known) role(d *record.Data) record.Role {
	switch {
	case d.Role == record.Partial || d.Role == record.Aside || d.Role == record.Snapshot:
	case d.Volume == k.Deleted:
		return record.Deleted
	case k.Deleted != "" || k.Live != nil && d.Volume != k.Live.ID:
		return record.Aside
	}
	return d.Role
}

// isRetired reports whether no pod will write to data, unless a person brings it back.
func (k Known) isRetired(d *record.Data) bool {
	role := k.role(d)
	return (role == record.Aside || role == record.Deleted) && d.Volume != "" && len(d.Users) == 0
}

// surplusKept is how long a copy stays that is no longer needed.
const surplusKept = 10 * time.Minute

// keeps returns how long data is kept, or 0 if there is no limit.
func (k Known) keeps(d *record.Data) time.Duration {
	switch {
	case len(d.Users) > 0:
	case k.isErased(d):
		return time.Nanosecond
	case k.isDisposed(d):
		return surplusKept
	case k.isAwaited(d):
	case d.Discarded:
		return volume.Kept
	case d.Role == record.Aside:
	case d.Role == record.Snapshot:
		return k.keepsSnapshot(d)
	case d.Role == record.Partial && (k.Live == nil || d.Volume != k.Live.ID):
		return surplusKept
	case d.Volume == k.Deleted:
		return volume.Kept
	case k.Live != nil && d.Volume == k.Live.ID && d.Role != record.Home && d.Claim.Compare(k.Live.Claim) <= 0 && k.isSpare(d):
		return surplusKept
	}
	return 0
}

func (k Known) isErased(d *record.Data) bool {
	return slices.Contains(strings.Fields(k.Erased), d.Volume)
}

// isAwaited reports whether the live volume is about to continue from data.
func (k Known) isAwaited(d *record.Data) bool {
	return k.Live != nil && k.Live.Request.From != "" && (k.Live.Request.From == d.From() || k.Live.Request.From == d.Name)
}

// isDisposed reports whether data is that of a fork's volume that is deleted, or has gone on without it.
func (k Known) isDisposed(d *record.Data) bool {
	isLive := k.Live != nil && d.Volume == k.Live.ID
	return slices.Contains(strings.Fields(k.Disposable), d.Volume) && (!isLive || d.Role == record.Aside)
}

// isSpare reports whether the live volume does without a copy. One from before sync was turned on or off stays until it is replaced.
func (k Known) isSpare(d *record.Data) bool {
	if !d.Claim.Sync && !k.Live.Claim.Sync {
		return k.Surplus
	}
	isReplaced := len(volume.Copies(*k.Live)) >= int(k.Live.Fields.Int("spec.copies"))
	return isReplaced && (k.Surplus || d.Claim.Sync != k.Live.Claim.Sync)
}

// Run calls Tidy every minute.
func (s *Store) Run(ctx context.Context) error {
	for syncs.After(ctx, time.Minute) {
		if err := s.Tidy(ctx, time.Minute); err != nil {
			s.Log.Warn("can't remove old data of volumes", "error", err)
		}
	}
	return nil
}

// Tidy sets aside the data that a volume has left behind, and deletes data that has been useless for long enough.
// Data that was set aside, or whose volume was deleted, gives its unused space back. passed is the time since the last call.
func (s *Store) Tidy(ctx context.Context, passed time.Duration) (err error) {
	for _, key := range s.keys() {
		n := s.name(key)
		if n.receiving.tryTake() {
			known := s.Known(ctx, key)
			err = errors.Join(err, n.tidy(passed, known), n.measureAside(known))
			n.receiving.release()
		}
		if s.synced != nil {
			err = errors.Join(err, s.synced.tidy(ctx, key, s.Known(ctx, key)))
		}
	}
	return err
}

func (n *volumeDir) tidy(passed time.Duration, k Known) error {
	var expired []string
	err := n.update(0, func(r *record.Record) error {
		if k.Live != nil {
			r.Learn(k.Live.ID, k.Live.Claim)
		}
		for _, d := range r.Data {
			d.Unwanted += passed
			switch {
			case k.keeps(d) == 0, n.keepsForHistory(d, k):
				d.Unwanted = 0
			case d.Unwanted < k.keeps(d) && !k.isSurplus(r, d), n.disk(d).isPaired():
			case k.getsLastDay(d):
				d.Discarded, d.Evicted, d.Unwanted = true, true, 0
			default:
				expired = append(expired, d.Name)
			}
			if (k.isRetired(d) || (k.Surplus && n.keepsForHistory(d, k))) && n.disk(d).reservesSpace() {
				_ = n.disk(d).trim() // it only saves space
			}
		}
		expired = append(expired, n.crowding(r, k, expired)...)
		return nil
	})
	for _, name := range expired {
		err = errors.Join(err, n.discard(name, func(d *record.Data) bool { return k.keeps(d) > 0 }))
	}
	return err
}

func notAside(name string) error {
	return api.Errorf(api.Invalid, "%q is not data that was set aside, or a pod still uses it; see `peer volume ls`", name)
}

func (n *volumeDir) discard(name string, may func(*record.Data) bool) error {
	var d *record.Data
	err := n.update(0, func(r *record.Record) error {
		if d = r.Named(name); d == nil || !may(d) || len(d.Users) > 0 {
			return notAside(name)
		}
		d.Role, d.Volume = record.Partial, "" // nothing uses it after a crash
		return nil
	})
	if err != nil {
		return err
	}
	root := n.disk(d).root()
	if err := n.disk(d).remove(); err != nil {
		return err
	}
	return n.update(0, func(r *record.Record) error {
		r.Data = slices.DeleteFunc(r.Data, func(d *record.Data) bool { return d.Name == name })
		maps.DeleteFunc(n.targets, func(dir string, _ target) bool { return strings.HasPrefix(dir, root) })
		n.histories.Delete(n.disk(d))
		return nil
	})
}

// Item describes data for people.
type Item struct {
	Key api.Key
	record.Data
	Dir        string
	Used, Size int64 // bytes
	// Counted is when the files were counted for Used. It is zero if Used is current.
	Counted time.Time
	// Source is the value of [record.Data.From], which the role of discarded data does not tell.
	Source string
	Progress
}

// AllNamespaces stands for every namespace in the arguments of [Store.List].
const AllNamespaces = "*"

// List returns the data of the wanted names, or of all for nil, and makes it readable. In the namespaces that exact names, it counts all
// files again.
func (s *Store) List(ctx context.Context, wanted func(api.Key) bool, exact ...string) (list []Item) {
	began := time.Now()
	for _, key := range s.keys() {
		if wanted != nil && !wanted(key) {
			continue
		}
		n := s.name(key)
		r, err := n.read()
		if err != nil { // the volume's status has the error
			list = append(list, n.unreadable(key))
		}
		known := s.Known(ctx, key)
		if known.Live != nil {
			r.Learn(known.Live.ID, known.Live.Claim)
		}
		n.counts.prune(r)
		isExact := slices.Contains(exact, key.Namespace) || slices.Contains(exact, AllNamespaces)
		for _, d := range r.Data {
			k := n.disk(d)
			if d.Role == record.Snapshot { // there may be many
				item := n.item(key, d, known)
				item.Used = d.Bytes
				list = append(list, item)
				continue
			}
			if d.Role != record.Partial && !k.isPaired() && n.mu.TryLock() {
				_ = k.mount() // it is listed anyway
				n.mu.Unlock()
			}
			item := n.item(key, d, known)
			if !s.isFrozen(key, d) {
				item.Used, item.Counted = n.listedUsage(ctx, d, began, isExact)
			}
			if item.Role == record.Home && known.Live != nil {
				item.Size, item.Progress = known.Live.Size, *cmp.Or(n.progress.Load(), &Progress{})
			}
			list = append(list, item)
		}
	}
	return list
}

// item describes data as its record has it, without its usage.
func (n *volumeDir) item(key api.Key, d *record.Data, known Known) Item {
	item := Item{Key: key, Data: *d, Dir: n.disk(d).data()}
	item.Role = known.role(d)
	if item.Role == record.Copy && d.Blank && !n.disk(d).hasFiles() {
		item.Role = record.Empty
	}
	if item.Role == record.Aside && d.Time.IsZero() {
		item.Time = d.Written
	}
	item.Source = item.From()
	if d.Discarded {
		item.Role = record.Discarded
	}
	return item
}

// unreadable describes the directory of a volume whose record is damaged. It may hold anything.
func (n *volumeDir) unreadable(key api.Key) Item {
	return Item{Key: key, Data: record.Data{Role: record.Aside}, Dir: n.dir}
}

// Stored returns all data of the store in a directory whose peer does not run. It mounts nothing, and measures no usage.
func Stored(dir string) (list []Item) {
	s := &Store{Dir: dir}
	for _, key := range s.keys() {
		n := s.name(key)
		r, err := n.read()
		if err != nil {
			list = append(list, n.unreadable(key))
		}
		for _, d := range r.Data {
			list = append(list, n.item(key, d, Known{}))
		}
	}
	return list
}

// hasFiles reports whether some data is known to have a file.
func (k disk) hasFiles() bool {
	files, _ := os.ReadDir(k.data()) // it may not be mounted
	return len(files) > 0
}

// isFrozen reports whether a look at the file system of some data may block until the voters have dropped its copy.
func (s *Store) isFrozen(key api.Key, d *record.Data) bool {
	if s.synced == nil || !d.Claim.Sync {
		return false
	}
	status, err := s.synced.node.Image(key, d.Name).Status()
	return err == nil && status.Frozen
}

// Dirs returns the files and directories that take up the disk, with their volumes.
func (s *Store) Dirs() iter.Seq2[api.Key, string] {
	return func(yield func(api.Key, string) bool) {
		for _, key := range s.keys() {
			r, _ := s.name(key).read()
			for _, d := range r.Data {
				k := s.name(key).disk(d)
				file := k.root()
				if k.sized() {
					file = k.at("image")
				}
				if !yield(key, file) {
					return
				}
			}
		}
	}
}
