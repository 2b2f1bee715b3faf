package volumes

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/volumes/history"
	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/kinds/volume/record"
)

// Each minute, the volumes that have changed get a snapshot. One pause covers those of a project.

const (
	timedEvery = time.Minute
	// timedAtOnce is the number of projects that get their snapshots at the same time.
	timedAtOnce = 2
)

// RunHistory takes the timed snapshots, and watches their space, until the context ends.
func (s *Store) RunHistory(ctx context.Context) error {
	var tasks sync.WaitGroup
	defer tasks.Wait()
	tasks.Go(func() { s.watchSpace(ctx) })
	tasks.Go(func() { s.keepDeputy(ctx) })

	slots := make(chan struct{}, timedAtOnce)
	for {
		s.thinAll(ctx)
		if !syncs.Tick(ctx, timedEvery) {
			return nil
		}
		for _, homes := range s.dueHomes(ctx) {
			tasks.Go(func() {
				slots <- struct{}{}
				defer func() { <-slots }()
				s.takeTimed(ctx, homes)
			})
		}
	}
}

// dueHomes returns the volumes that get a snapshot now, by their projects. They are not due again until [Store.takeTimed] has ended.
func (s *Store) dueHomes(ctx context.Context) map[string][]held {
	due := map[string][]held{}
	for _, key := range slices.SortedFunc(slices.Values(s.keys()), api.Key.Compare) {
		h, err := s.historyHome(ctx, key)
		if err != nil || h.data.Blank || !h.n.pace.isDue() {
			continue
		}
		if why := h.lacksRoomForHistory(); why != nil {
			h.n.pace.note(&take{err: why})
			continue
		}
		due[key.Namespace] = append(due[key.Namespace], h)
	}
	return due
}

var errNoHistory = errors.New("it keeps no history")

// historyHome returns the home of a volume that keeps a history on this machine.
func (s *Store) historyHome(ctx context.Context, key api.Key) (held, error) {
	known := s.Known(ctx, key)
	if !known.wantsHistory() {
		return held{}, errNoHistory
	}
	v, d, err := s.homeOf(ctx, key)
	if err != nil {
		return held{}, err
	}
	h := s.held(v, d)
	if !h.canHaveHistory(known) || h.n.isImporting.Load() { // its pause would hold up the others
		return held{}, errNoHistory
	}
	return h, nil
}

func (k Known) wantsHistory() bool {
	return k.Upgraded && k.Live != nil && !k.Live.Claim.Sync && k.historyLength() > 0
}

func (k Known) historyLength() time.Duration {
	return volume.History(cmp.Or(k.Live, &volume.State{}).Fields)
}

// takeTimed takes the snapshots of one project.
func (s *Store) takeTimed(ctx context.Context, homes []held) {
	for _, t := range s.takeVisible(ctx, homes, "") {
		t.n.pace.note(t)
	}
}

// takeVisible adds snapshots of one instant to the histories of some volumes, which must be sorted by their keys. The snapshots of
// the result are closed. The tag may be empty.
func (s *Store) takeVisible(ctx context.Context, homes []held, tag string) (takes []*take) {
	for _, h := range homes {
		takes = append(takes, &take{held: h})
	}
	err := s.borrowingAll(ctx, homes, func(ctx context.Context) error {
		s.takeAll(ctx, takes, history.Reason{Tag: tag})
		return nil
	})

	for _, t := range takes {
		if t.taken == nil {
			t.err = cmp.Or(t.err, err)
			continue
		}
		t.taken.Close()
		t.step(func() error {
			s.thin(ctx, t.Key)
			return nil
		})
	}
	return takes
}

// borrowingAll is like [Store.borrowing], for several volumes.
func (s *Store) borrowingAll(ctx context.Context, homes []held, do func(context.Context) error) error {
	if len(homes) == 0 {
		return do(ctx)
	}
	return s.borrowing(ctx, homes[0], "timed", func(ctx context.Context) error { return s.borrowingAll(ctx, homes[1:], do) })
}

// thinAll applies the limits of time and of space to all histories.
func (s *Store) thinAll(ctx context.Context) {
	for _, key := range s.keys() {
		s.thin(ctx, key)
	}
	for _, sh := range s.shelves() {
		for sh.exceedsBudget() && s.dropOldest(ctx, sh) {
		}
	}
}

// thin drops the snapshots that the histories of a name do without.
func (s *Store) thin(ctx context.Context, key api.Key) {
	n, known := s.name(key), s.Known(ctx, key)
	if known == (Known{}) { // the log can't be read
		return
	}
	n.isFork.Store(known.isFork())

	r, _ := n.read() // the volume's status has the error
	for _, d := range r.Data {
		k := n.disk(d)
		if !d.MayHaveHistory() || s.isFrozen(key, d) || (!k.isPaired() && n.mount(k) != nil) || !k.hasHistory() {
			continue
		}
		list, err := n.history(k).List()
		for _, surplus := range history.Surplus(list, time.Now(), known.historyLength()) {
			isNewest := surplus.ID == list[len(list)-1].ID
			if !n.needs(d, surplus, isNewest, known) && !known.awaitsVerdict(surplus, list) {
				err = cmp.Or(err, n.drop(k, surplus.ID))
			}
		}
		if err != nil && !errors.Is(err, history.ErrInUse) {
			s.Log.Warn("can't remove an old snapshot", "object", key, "error", err)
		}
	}
}

// awaitsVerdict reports whether a snapshot precedes an update that has failed, and that is still being retried.
func (k Known) awaitsVerdict(s history.Snapshot, list []history.Snapshot) bool {
	recorded, _ := volume.ParseSnapshot(cmp.Or(k.Live, &volume.State{}).Fields[volume.FieldSnapshot])
	isRetried := strings.HasSuffix(recorded.From, host.RetryTag) && time.Since(recorded.Time) < k.historyLength()
	return isRetried && s.ID == beforeLastUpdate(list)
}

// beforeLastUpdate returns the ID of the snapshot before the first attempt of the last update, or 0.
func beforeLastUpdate(list []history.Snapshot) int64 {
	isFirstAttempt := func(tag string) bool { return !strings.HasSuffix(tag, host.RetryTag) }
	for _, s := range slices.Backward(list) {
		if slices.ContainsFunc(s.Tags, isFirstAttempt) {
			return s.ID
		}
	}
	return 0
}

// needs reports whether a snapshot stays for the sake of later ones: they cost only their differences from it.
func (n *volumeDir) needs(d *record.Data, s history.Snapshot, isNewest bool, known Known) bool {
	v := known.Live
	if v == nil || known.role(d) != record.Home {
		return false
	}
	for machine, b := range n.bases.Range {
		if b := b.(base); b.disk == n.disk(d) && b.id == s.ID && v.Receives(machine.(string)) {
			return true
		}
	}
	return isNewest && known.historyLength() > 0
}
