package volumes

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/volumes/history"
	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/kinds/volume"
)

// The snapshots of a history are automatic, so they go before a write fails. With a snapshot, even an overwrite needs space.
//
// An image lends all its space to a history. Its size is then no hard limit: once the data nears that, the history goes, and the
// limit returns.

const (
	// fastestWrites is the speed at which free space may shrink, in bytes per second.
	fastestWrites = 2 << 30
	// The space is checked when it could have become short, but within these intervals.
	soonestLook, latestLook = 20 * time.Millisecond, 250 * time.Millisecond
)

// watchSpace keeps the pool and the histories within their space, until the context ends.
func (s *Store) watchSpace(ctx context.Context) {
	var tasks sync.WaitGroup
	defer tasks.Wait()
	tasks.Go(func() { s.keepPool(ctx) })

	for {
		wait := time.Second
		for _, sh := range s.shelves() {
			s.yield(ctx, sh)
			free, unit := sh.room()
			wait = min(wait, latestLook, time.Duration(float64(free-roomToPause*unit)/fastestWrites*float64(time.Second)))
		}
		if !syncs.After(ctx, max(wait, soonestLook)) {
			return
		}
	}
}

// yield drops snapshots if a shelf is short of space. It pauses the pods if they are faster.
func (s *Store) yield(ctx context.Context, sh shelf) {
	if sh.image != "" {
		s.enforceSize(sh.holders[0])
	}
	if !sh.isBelow(roomToYield) {
		return
	}

	dropping, dropped := context.WithCancel(ctx)
	go func() {
		defer dropped()
		for sh.isBelow(roomToYield) && s.dropOldest(ctx, sh) {
		}
	}()
	for syncs.After(dropping, spaceLook) {
		if sh.isBelow(roomToPause) {
			_ = s.pause(dropping, s.writersOn(sh), func(ctx context.Context) error { // without a pause, the space has to last
				<-ctx.Done()
				return nil
			})
			<-dropping.Done()
		}
	}
}

// writersOn returns the pods that take space of a shelf.
func (s *Store) writersOn(sh shelf) (pods []string) {
	for _, key := range s.keys() {
		n := s.name(key)
		r, _ := n.read() // the volume's status has the error
		for _, d := range r.Data {
			if k := n.disk(d); k == sh.image || (sh.image == "" && !k.sized()) {
				pods = append(pods, d.Users...)
			}
		}
	}
	return pods
}

// dropOldest drops the oldest snapshot of the largest history, and reports whether there was one. Those of forks go first.
func (s *Store) dropOldest(ctx context.Context, sh shelf) bool {
	type candidate struct {
		holder
		rank, bytes int64
	}
	var list []candidate
	for _, h := range sh.holders {
		c := candidate{holder: h, bytes: h.bytes()}
		if h.n.isFork.Load() {
			c.rank = 1
		}
		list = append(list, c)
	}
	slices.SortFunc(list, func(a, b candidate) int { return cmp.Or(cmp.Compare(b.rank, a.rank), cmp.Compare(b.bytes, a.bytes)) })

	for _, c := range list {
		snapshots, _ := c.n.history(c.k).List() // thin reports the error
		for _, id := range inOrderOfYielding(snapshots) {
			if ctx.Err() == nil && c.n.drop(c.k, id) == nil {
				return true
			}
		}
	}
	return false
}

// inOrderOfYielding returns the IDs of some snapshots, oldest first. The one before the last update comes last.
func inOrderOfYielding(list []history.Snapshot) (ids []int64) {
	last := beforeLastUpdate(list)
	for _, s := range list {
		if s.ID != last {
			ids = append(ids, s.ID)
		}
	}
	if last != 0 {
		ids = append(ids, last)
	}
	return ids
}

// drop drops one snapshot of a history.
func (n *volumeDir) drop(k disk, id int64) error {
	defer n.besideData.Delete(k)
	return n.history(k).Drop(id)
}

// dropHistory drops all snapshots of some data that are not being read.
func (n *volumeDir) dropHistory(k disk) {
	list, _ := n.history(k).List() // thin reports the error
	for _, s := range list {
		_ = n.drop(k, s.ID) // likewise
	}
}

// enforceSize ends the history of a home whose data nears its size.
func (s *Store) enforceSize(h holder) {
	size := h.n.homeSize.Load()
	if size == nil || size.disk != h.k || !h.n.isNearlyFull(h.k, size.bytes) {
		return
	}
	h.n.dropHistory(h.k)
	if h.k.hasHistory() { // a copy still reads it
		return
	}
	h.k.settleSpace()

	h.n.mu.Lock()
	defer h.n.mu.Unlock()
	_ = h.n.limit(h.k, size.bytes) // the step limit reports errors
}

// homeSize is the size that a home was last limited to.
type homeSize struct {
	disk  disk
	bytes int64
}

// isNearlyFull reports whether the data in an image has less room left than a volume of some size needs. It counts the files only if
// the file system's figure, less the history's part at the last count, says so.
func (n *volumeDir) isNearlyFull(k disk, size int64) bool {
	limit := size - fullBelow(size)
	stored, _ := n.besideData.Load(k)
	beside, _ := stored.(int64)
	used := k.used()
	if size == 0 || used-beside <= limit {
		return false
	}
	if !k.hasHistory() {
		return true
	}

	data := k.usage()
	n.besideData.Store(k, used-data)
	return data > limit
}

// yieldTo frees the space that a volume lacks according to an error, if the histories on the machine's disk have as much.
// A fork gets none of it. It reports whether another attempt may succeed.
func (s *Store) yieldTo(ctx context.Context, key api.Key, err error) bool {
	lack, isShort := errors.AsType[*shortage](err)
	if !isShort || s.Known(ctx, key).isFork() {
		return false
	}
	for _, sh := range s.shelves() {
		if sh.image != "" || sh.bytes() < lack.bytes {
			continue
		}
		before, _ := sh.room()
		for free := before; free < before+lack.bytes && s.dropOldest(ctx, sh); {
			free, _ = sh.room()
		}
		if p := poolIn(s.Dir); p.device() != "" {
			_ = p.trim("0") // the next attempt fails otherwise
		}
		return true
	}
	return false
}

// yieldable returns the bytes that [Store.yieldTo] could free.
func (s *Store) yieldable() (bytes int64) {
	for _, sh := range s.shelves() {
		if sh.image == "" {
			bytes += sh.bytes()
		}
	}
	return bytes
}

// retrying calls do, and once more if histories have made the room that it lacked.
func (s *Store) retrying(ctx context.Context, key api.Key, do func() error) error {
	err := do()
	if s.yieldTo(ctx, key, err) {
		return do()
	}
	return err
}

func (k Known) isFork() bool { return k.Live != nil && k.Live.Fields.Bool(volume.FieldDisposable) }
