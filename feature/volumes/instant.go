package volumes

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"starling.dev/starling/feature/volumes/extents"
	"starling.dev/starling/feature/volumes/history"
	"starling.dev/starling/feature/volumes/mirror"
)

// Copies, backups, forks and kept snapshots all begin with the files of one instant. That comes from the data's history if it can have
// one, and otherwise from a second directory that is brought up to date.

// historyDir is beside the directory data.
const historyDir = "history"

// history returns the past of some data.
func (n *volumeDir) history(k disk) *history.History {
	h, _ := n.histories.LoadOrStore(k, &history.History{Dir: filepath.Join(k.root(), historyDir)})
	return h.(*history.History)
}

// canHaveHistory reports whether a home can keep snapshots at little cost.
func (h held) canHaveHistory(known Known) bool {
	k := h.disk()
	return known.Upgraded && !k.isPaired() && (k.sized() || k.isPooled() || h.n.owner.sharesBlocks())
}

// instant is the state of a home at one time.
type instant struct {
	mirror.Source
	at time.Time
	// snapshot is nil unless the files come from the history.
	snapshot *history.Reader
	pause    time.Duration
}

// instantUser reads an instant. It must return soon after its context ends, since the pods wait for the space.
type instantUser func(context.Context, instant) error

// withInstant calls use with the present state of a home. Each purpose may have one at a time. It fails rather than take space that
// the pods need.
func (s *Store) withInstant(ctx context.Context, h held, purpose string, use instantUser) error {
	k := h.disk()
	if err := h.n.mount(k); err != nil {
		return err
	}
	if !h.canHaveHistory(s.Known(ctx, h.Key)) {
		return s.withClone(ctx, h, purpose, use)
	}

	return s.borrowing(ctx, h, purpose, func(ctx context.Context) error {
		t := &take{held: h}
		s.takeAll(ctx, []*take{t}, history.Reason{Hidden: true})
		if t.err != nil {
			return fmt.Errorf("make a snapshot: %w", t.err)
		}
		defer t.taken.Close()
		return use(ctx, instant{t.taken.Source(), t.taken.Until, t.taken, t.pause})
	})
}

// withClone is withInstant for data without a history.
func (s *Store) withClone(ctx context.Context, h held, purpose string, use instantUser) error {
	k := h.disk()
	dir := k.snapshot(purpose)
	if _, err := os.Stat(dir); err != nil && !extents.Shares(k.root()) {
		if err := k.room(k.usage()); err != nil {
			return fmt.Errorf("make a snapshot: %w; see `peer explain volume.spec.snapshot`", err)
		}
	}

	return s.borrowing(ctx, h, purpose, func(ctx context.Context) error {
		if err := os.MkdirAll(dir, 0o700); err != nil {
			return err
		}
		h.n.mu.Lock()
		to := h.n.target(dir, h.Claim.Version(h.ID))
		h.n.mu.Unlock()

		files, at, err := s.cloneInstant(ctx, h, to)
		if err != nil {
			return err
		}
		return use(ctx, instant{Source: mirror.Source{Dir: dir, Files: files}, at: at})
	})
}

// cloneInstant makes a target equal to a home at one instant. The pods are paused for the files that changed during a first pass.
func (s *Store) cloneInstant(ctx context.Context, h held, to *mirror.Target) (files []mirror.File, at time.Time, err error) {
	h.n.cloning.Add(1)
	defer h.n.cloning.Add(-1)
	clone := func(ctx context.Context) (err error) {
		files, err = to.Clone(ctx, h.disk().data())
		at = time.Now()
		return err
	}

	err = clone(ctx)
	if err == nil && !h.Live {
		err = s.paused(ctx, []held{h}, clone)
	}
	if err != nil {
		return nil, at, fmt.Errorf("make a snapshot: %w", err)
	}
	return files, at, nil
}

// take is one volume's part in a snapshot.
type take struct {
	held
	draft *history.Draft

	// Afterwards, either taken is open, or err is set.
	taken *history.Reader
	err   error
	// work is the time for all its steps, and pause that of the last one in a pause.
	work, pause time.Duration
}

// step does some work, unless an earlier step has failed.
func (t *take) step(do func() error) time.Duration {
	began := time.Now()
	if t.err == nil {
		t.err = do()
	}
	t.work += time.Since(began)
	return time.Since(began)
}

func (t *take) update(ctx context.Context) time.Duration {
	t.n.cloning.Add(1)
	defer t.n.cloning.Add(-1)
	return t.step(func() error { return t.draft.Update(ctx) })
}

func (t *take) hasChanged() bool { return t.err == nil && t.draft.Changed() }

// briskPass is the time for a pass that leaves few changes to the pause.
const briskPass = 200 * time.Millisecond

// takeAll adds snapshots of one instant to the histories of some volumes, which must be sorted by their keys.
func (s *Store) takeAll(ctx context.Context, takes []*take, why history.Reason) {
	at := time.Now()
	for _, t := range takes {
		if t.err = t.n.drafting.take(ctx); t.err != nil {
			continue
		}
		defer t.n.drafting.release()
		t.step(t.begin)
		if t.err != nil {
			continue
		}
		defer t.draft.Close()
		if t.update(ctx) > briskPass && t.hasChanged() {
			t.update(ctx)
		}
	}

	// A volume that is unchanged before and after the pause needs no part in it.
	if busy := changedOf(takes); len(busy) > 0 {
		at = s.updatePaused(ctx, busy)
		quiet := slices.DeleteFunc(slices.Clone(takes), func(t *take) bool { return slices.Contains(busy, t) })
		for _, t := range quiet {
			t.update(ctx)
		}
		if len(changedOf(quiet)) > 0 {
			at = s.updatePaused(ctx, takes)
		}
	}

	for _, t := range takes {
		t.step(func() (err error) {
			t.taken, err = t.draft.Commit(at, why)
			if err == nil && t.draft.Changed() {
				t.taken.ReleaseLogs(ctx, func() bool { return !t.shelf().isBelow(roomToKeep + 1) })
			}
			return err
		})
	}
}

func changedOf(takes []*take) (changed []*take) {
	for _, t := range takes {
		if t.hasChanged() {
			changed = append(changed, t)
		}
	}
	return changed
}

// begin begins the draft. The first one since the peer's start removes the leftovers of a crash.
func (t *take) begin() (err error) {
	h := t.n.history(t.disk())
	if _, done := t.n.swept.LoadOrStore(t.disk(), true); !done {
		err = h.Sweep()
	}
	if err == nil {
		t.draft, err = h.Begin(t.disk().data())
	}
	if err != nil { // the next sweep removes a damaged snapshot
		t.n.swept.Delete(t.disk())
	}
	return err
}

// updatePaused updates some drafts in one pause, and returns a time within it. The pods of a volume with Live go on.
func (s *Store) updatePaused(ctx context.Context, takes []*take) (at time.Time) {
	var homes []held
	var pausing []*take
	for _, t := range takes {
		if t.err == nil && !t.Live {
			homes, pausing = append(homes, t.held), append(pausing, t)
		}
	}

	at = time.Now()
	err := s.paused(ctx, homes, func(ctx context.Context) error {
		for _, t := range pausing {
			t.pause = t.update(ctx)
		}
		at = time.Now()
		return nil
	})
	for _, t := range pausing {
		t.err = cmp.Or(err, t.err)
	}
	return at
}
