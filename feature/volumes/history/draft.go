package history

import (
	"cmp"
	"context"
	"os"
	"slices"
	"time"

	"starling.dev/starling/feature/volumes/extents"
	"starling.dev/starling/feature/volumes/mirror"
)

// Draft is a snapshot that is being taken. A history may have only one at a time.
type Draft struct {
	history *History
	dir     string
	// newest is the snapshot whose objects it inherits, or nil.
	newest *Reader
	listing
	// own has the objects that the draft has made. It may still change them.
	own  map[object]bool
	maps knownMaps
}

// Begin begins a snapshot of a directory. The caller must call [Draft.Update], and at last [Draft.Close].
func (h *History) Begin(dir string) (*Draft, error) {
	if err := os.MkdirAll(h.objectDir(), 0o700); err != nil {
		return nil, err
	}
	h.changing.Lock()
	defer h.changing.Unlock()

	d := &Draft{history: h, dir: dir, own: map[object]bool{}, maps: knownMaps{history: h, maps: map[part]extents.Map{}}}
	list, err := h.List()
	if err != nil || len(list) == 0 {
		return d, err
	}
	d.newest, err = h.Open(list[len(list)-1].ID)
	if err != nil {
		return nil, err
	}
	d.listing = d.newest.listing
	return d, nil
}

// Update makes the draft equal to the directory. It shows one instant if nothing writes meanwhile. That is quickest right after
// an earlier call. After an error, the draft can only be closed.
func (d *Draft) Update(ctx context.Context) error {
	earlier := d.byInode()
	files, err := mirror.Rescan(ctx, d.dir, earlier)
	if err != nil {
		return err
	}

	next := listing{Files: files[:0], Parts: make(map[string][]part, len(d.Parts))}
	vanished := map[string]bool{}
	for _, f := range files {
		var parts []part
		if f.HasContent() {
			was := earlier[f.Stamp.Inode]
			delete(earlier, f.Stamp.Inode) // no two files may change one object
			parts, err = d.capture(ctx, &f, was)
		}
		switch {
		case mirror.Vanished(err):
			vanished[f.Path], err = true, nil
		case err != nil:
			return err
		case f.IsHardLink() && vanished[f.Link]:
		default:
			next.Files = append(next.Files, f)
		}
		if len(parts) > 0 {
			next.Parts[f.Path] = parts
		}
	}
	d.listing = next
	return nil
}

// Changed reports whether the draft may differ from the newest snapshot.
func (d *Draft) Changed() bool {
	return d.newest == nil || !slices.EqualFunc(d.Files, d.newest.Files, isUnchanged)
}

func isUnchanged(a, b mirror.File) bool { return a.Path == b.Path && a.Stamp.Is(b.Stamp) }

// HasChanged reports whether a directory may differ from a snapshot. It writes nothing.
func (h *History) HasChanged(ctx context.Context, dir string, id int64) (bool, error) {
	l, err := h.load(id)
	if err != nil {
		return true, err
	}
	files, err := mirror.Rescan(ctx, dir, l.byInode())
	return !slices.EqualFunc(files, l.Files, isUnchanged), err
}

// Reason says why a snapshot is taken.
type Reason struct {
	// Hidden is that of [Snapshot]. Tag is added to its tags, unless it is empty.
	Hidden bool
	Tag    string
}

// Commit stores the draft durably as the state at some time, and opens that. Without changes, the newest snapshot serves instead.
func (d *Draft) Commit(at time.Time, why Reason) (*Reader, error) {
	h := d.history
	h.changing.Lock()
	defer h.changing.Unlock()
	list, err := h.List()
	if err != nil {
		return nil, err
	}

	changed := d.Changed()
	if changed {
		list, err = d.add(list, at)
		if err != nil {
			return nil, err
		}
	}

	s := &list[len(list)-1]
	isRevealed := s.Hidden && !why.Hidden
	isOverdue := !s.Until.Truncate(time.Hour).Equal(at.Truncate(time.Hour)) // the index learns of a quiet directory once an hour
	s.Until, s.Hidden = at, s.Hidden && why.Hidden
	if why.Tag != "" {
		s.Tags = append(s.Tags, why.Tag)
	}
	if changed || isRevealed || isOverdue || why.Tag != "" {
		err = h.store(list)
	}
	if changed && err == nil {
		d.keepObjects()
	}
	if err != nil {
		return nil, err
	}

	h.mu.Lock()
	defer h.mu.Unlock()
	h.seen = *s
	h.count(s.ID, 1)
	return &Reader{Snapshot: *s, history: h, listing: d.listing}, nil
}

// add stores the draft's list, and returns the index with it.
func (d *Draft) add(list []Snapshot, at time.Time) ([]Snapshot, error) {
	s := Snapshot{ID: at.Unix(), Time: at, Hidden: true, Used: d.used()}
	if d.newest != nil {
		s.ID = max(s.ID, d.newest.ID+1)
		own, err := notShared(d.newest.listing, d.listing, d.maps.of)
		if err != nil {
			return nil, err
		}
		list[len(list)-1].Own = own
	}

	// A file that had just changed gets a stamp that no scan returns, so that a copy can name its content.
	for i := range d.Files {
		if stamp := &d.Files[i].Stamp; stamp.Changed == 0 {
			stamp.Changed = -at.UnixNano()
		}
	}

	if err := cmp.Or(d.history.save(s.ID, d.listing), mirror.Sync(d.history.Dir)); err != nil {
		os.Remove(d.history.listFile(s.ID))
		return nil, err
	}
	return append(list, s), nil
}

// keepObjects gives up the objects that now belong to a snapshot.
func (d *Draft) keepObjects() {
	for _, parts := range d.Parts { // the order has no effect
		for _, p := range parts {
			delete(d.own, p.Object)
		}
	}
}

// Close removes the objects that no snapshot has got.
func (d *Draft) Close() {
	for o := range d.own { // the order has no effect
		_ = d.history.remove(o) // Sweep finds it otherwise
	}
	clear(d.own)
	if d.newest != nil {
		d.newest.Close()
		d.newest = nil
	}
}
