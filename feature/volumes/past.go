package volumes

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/volumes/history"
	"starling.dev/starling/feature/volumes/mirror"
	"starling.dev/starling/kinds/volume/record"
)

// A snapshot of a history has the name of its data, an @, and its ID.

// Timed is a snapshot of a history, for people.
type Timed struct {
	history.Snapshot
	Key api.Key
	// Name is like that of data. Generation is that of the data whose history has it.
	Name       string
	Generation int64
}

// History returns the snapshots in the histories of some names, also those of their earlier volumes.
func (s *Store) History(wanted func(api.Key) bool) (list []Timed) {
	for _, key := range s.keys() {
		if wanted(key) {
			list = append(list, s.historyOf(key)...)
		}
	}
	return list
}

func (s *Store) historyOf(key api.Key) (list []Timed) {
	n := s.name(key)
	r, _ := n.read() // the volume's status has the error
	for _, d := range r.Data {
		k := n.disk(d)
		if !d.MayHaveHistory() || s.isFrozen(key, d) || !k.hasHistory() {
			continue
		}
		snapshots, _ := n.history(k).List() // thin reports the error
		for _, snapshot := range snapshots {
			if !snapshot.Hidden {
				list = append(list, Timed{snapshot, key, fmt.Sprint(d.Name, "@", snapshot.ID), d.Claim.Generation})
			}
		}
	}
	return list
}

// TakeTimed adds a snapshot with a tag to the history of a volume, and returns its time. The other volumes of its project on this
// machine get one of the same instant, unless they had that tag already. Without a tag, it only checks that the volume has a history.
func TakeTimed(ctx context.Context, s *Store, key api.Key, tag string) (at time.Time, err error) {
	own, err := s.historyHome(ctx, key)
	if err == nil {
		err = own.lacksRoomForHistory()
	}
	if err != nil || tag == "" {
		return at, err
	}
	unlock, err := s.tagging.Lock(ctx, key.Namespace)
	if err != nil {
		return at, err
	}
	defer unlock()

	list, _ := own.n.history(own.disk()).List() // taking the snapshot reports the error
	if i := slices.IndexFunc(list, func(s history.Snapshot) bool { return slices.Contains(s.Tags, tag) }); i >= 0 {
		return list[i].Until, nil
	}

	homes := []held{own}
	for _, other := range s.keys() {
		if other.Namespace != key.Namespace || other == key {
			continue
		}
		if h, err := s.historyHome(ctx, other); err == nil && h.lacksRoomForHistory() == nil && h.n.pace.get().Rest == 0 {
			homes = append(homes, h)
		}
	}
	slices.SortFunc(homes, func(a, b held) int { return a.Key.Compare(b.Key) })

	takes := s.takeVisible(ctx, homes, tag)
	t := takes[slices.IndexFunc(takes, func(t *take) bool { return t.Key == key })]
	if t.err != nil {
		return at, t.err
	}
	return t.taken.Until, nil
}

// KeepPast makes a snapshot with a tag of an earlier state, so that its volume can continue from that.
func KeepPast(ctx context.Context, s *Store, key api.Key, data, tag string) (record.Data, error) {
	live := s.Known(ctx, key).Live
	if live == nil {
		return record.Data{}, api.Errorf(api.NotFound, "%s is not in this machine's log", key)
	}
	return s.copyPast(ctx, key, data, key, live.Size, func(d *record.Data, at time.Time, bytes int64) {
		d.MarkSnapshot(live.Volume, tag, at, bytes)
	})
}

// past is an earlier state of a volume that is open for reading.
type past struct {
	// disk has its files, which take used bytes.
	disk disk
	used int64
	time time.Time
	// fill makes a directory equal to it.
	fill  func(context.Context, *mirror.Target) error
	close func()
}

// openPast opens a snapshot of a history, or data that no pod writes to. To read it, the caller must hold receiving.
func (s *Store) openPast(ctx context.Context, key api.Key, name string) (past, error) {
	if !slices.Contains(s.keys(), key) {
		return past{}, noData(key)
	}
	n := s.name(key)
	if data, id, isTimed := strings.Cut(name, "@"); isTimed {
		return n.openTimed(data, id)
	}

	d, err := n.atRest(name, s.Known(ctx, key))
	if err == nil {
		err = n.mount(n.disk(d))
	}
	if err != nil {
		return past{}, err
	}
	k := n.disk(d)
	fill := func(ctx context.Context, to *mirror.Target) error {
		if _, err := to.Clone(ctx, k.data()); err != nil {
			return err
		}
		_, err := n.atRest(name, s.Known(ctx, key)) // its volume may have continued from it meanwhile
		return err
	}
	return past{disk: k, used: k.usage(), time: d.Time, fill: fill, close: func() {}}, nil
}

func (n *volumeDir) openTimed(data, id string) (past, error) {
	gone := api.Errorf(api.NotFound, "%s@%s: %w; `peer volume history` lists those that are left", data, id, history.ErrGone)
	r, err := n.read()
	if err != nil {
		return past{}, err
	}
	d := r.Named(data)
	number, invalid := strconv.ParseInt(id, 10, 64)
	if d == nil || !d.MayHaveHistory() || invalid != nil {
		return past{}, gone
	}
	k := n.disk(d)
	if err := n.mount(k); err != nil {
		return past{}, err
	}

	snapshot, err := n.history(k).Open(number)
	if errors.Is(err, history.ErrGone) {
		return past{}, gone
	} else if err != nil {
		return past{}, err
	}
	fill := func(ctx context.Context, to *mirror.Target) error {
		return n.whileMounted(k, func() error { return to.Fill(ctx, snapshot.Source()) })
	}
	return past{disk: k, used: snapshot.Used, time: snapshot.Time, fill: fill, close: snapshot.Close}, nil
}

// copyPast gives the volume into, which need not exist yet, a copy of an earlier state of a volume. It may be the same one.
// size is that of into. mark gives the complete data its role, and gets its time and its size.
func (s *Store) copyPast(
	ctx context.Context, key api.Key, name string, into api.Key, size int64, mark func(*record.Data, time.Time, int64),
) (made record.Data, err error) {
	release, err := s.takeReceiving(ctx, key, into)
	if err != nil {
		return made, err
	}
	defer release()

	from, err := s.openPast(ctx, key, name)
	if err != nil {
		return made, err
	}
	defer from.close()
	fill := func(ctx context.Context, k disk) error { return from.fill(ctx, &mirror.Target{Dir: k.data()}) }
	marked := func(d *record.Data, bytes int64) { mark(d, from.time, bytes) }
	return s.name(into).addCopy(ctx, from.disk, from.used, size, fill, marked)
}

// takeReceiving takes the locks receiving of two names, which may be the same.
func (s *Store) takeReceiving(ctx context.Context, a, b api.Key) (release func(), err error) {
	var taken []*volumeDir
	release = func() {
		for _, n := range taken {
			n.receiving.release()
		}
	}
	for _, key := range slices.Compact(slices.SortedFunc(slices.Values([]api.Key{a, b}), api.Key.Compare)) {
		if err := s.name(key).receiving.take(ctx); err != nil {
			release()
			return nil, err
		}
		taken = append(taken, s.name(key))
	}
	return release, nil
}
