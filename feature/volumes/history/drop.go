package history

import (
	"cmp"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"

	"starling.dev/starling/internal/fsync"
)

// ErrInUse means that a snapshot is open.
var ErrInUse = errors.New("the snapshot is being read; try again later")

// Drop removes a snapshot, and waits until its space is free. It works on a full disk. One that does not exist is no error.
func (h *History) Drop(id int64) error {
	h.changing.Lock()
	defer h.changing.Unlock()
	if !h.condemn(id) {
		return ErrInUse
	}
	defer h.pardon(id)

	list, err := h.List()
	i := indexOf(list, id)
	if i < 0 {
		return err
	}

	// An object passes only from one snapshot to the next. So only the neighbours can have those of this one.
	before, err := h.loadAt(list, i-1)
	after, failed := h.loadAt(list, i+1)
	dropped, unread := h.loadAt(list, i)
	unread = cmp.Or(err, failed, unread) // a damaged list must not keep a snapshot forever; Sweep finds the objects
	if err := cmp.Or(os.Remove(h.listFile(id)), fsync.Dir(h.Dir)); err != nil || unread != nil {
		return cmp.Or(err, unread)
	}

	unused, needed := map[object]bool{}, map[object]bool{}
	dropped.addObjects(unused)
	before.addObjects(needed)
	after.addObjects(needed)
	for o := range unused { // the order has no effect
		if !needed[o] {
			err = cmp.Or(err, h.remove(o))
		}
	}

	list = slices.Delete(list, i, i+1)
	if i > 0 {
		list[i-1].Own = 0
	}
	if i > 0 && i < len(list) {
		list[i-1].Own, _ = notShared(before, after, h.mapOf) // it is only a figure
	}
	_ = h.store(list) // List skips the snapshot anyway
	return err
}

// loadAt returns the list of the snapshot at a position of the index. Beyond its ends, that is empty.
func (h *History) loadAt(list []Snapshot, i int) (listing, error) {
	if i < 0 || i >= len(list) {
		return listing{}, nil
	}
	return h.load(list[i].ID)
}

// condemn keeps a snapshot from being opened until pardon, unless it is open.
func (h *History) condemn(id int64) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.readers[id] > 0 {
		return false
	}
	h.count(id, -1)
	return true
}

func (h *History) pardon(id int64) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.count(id, 1)
}

// remove removes an object. XFS frees the blocks of a removed file only later, and those of a truncated one at once.
func (h *History) remove(o object) error {
	err := cmp.Or(os.Truncate(h.objectFile(o), 0), os.Remove(h.objectFile(o)))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

// Sweep removes the files that a crash has left, and the snapshots that are damaged. No draft may exist meanwhile.
func (h *History) Sweep() error {
	h.changing.Lock()
	defer h.changing.Unlock()
	list, err := h.List()
	if err != nil && !errors.Is(err, errDamaged) {
		return err
	}
	if len(list) == 0 {
		return os.RemoveAll(h.Dir)
	}

	needed, kept := map[object]bool{}, []string{h.indexFile(), h.objectDir()}
	for _, s := range list {
		l, err := h.load(s.ID)
		if errors.Is(err, errDamaged) {
			continue
		} else if err != nil {
			return err
		}
		l.addObjects(needed)
		kept = append(kept, h.listFile(s.ID))
	}

	isListed := func(name string) bool { return slices.Contains(kept, filepath.Join(h.Dir, name)) }
	isNeeded := func(name string) bool {
		o, _ := strconv.ParseUint(name, 16, 64) // no object has the name 0
		return needed[object(o)]
	}
	return cmp.Or(removeAllBut(h.Dir, isListed), removeAllBut(h.objectDir(), isNeeded))
}

func removeAllBut(dir string, stays func(name string) bool) error {
	entries, err := os.ReadDir(dir)
	for _, e := range entries {
		if !stays(e.Name()) {
			err = cmp.Or(err, os.Remove(filepath.Join(dir, e.Name())))
		}
	}
	return err
}
