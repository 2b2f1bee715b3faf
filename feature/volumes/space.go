package volumes

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"time"

	"starling.dev/starling/feature/volumes/extents"
	"starling.dev/starling/internal/syncs"
)

// A snapshot keeps the old content of each block that a pod overwrites, so it can grow to the size of the data. A file
// system lends it that much if it can. If not, the snapshot is dropped before the pods run out of space.

// spaceLook is how often the free space is checked while a snapshot exists. Pods can't write the margin in that time.
const spaceLook = 10 * time.Millisecond

// cloneDip is how long a shortage must last while files are cloned. XFS briefly reserves the length of each extent for that.
const cloneDip = 20 * spaceLook

var errSqueezed = errors.New("the snapshot was dropped, because the pods changed more data meanwhile than there is free space; " +
	"if that recurs, increase the volume's size, or free some space on its disk if it has none")

// snapshot returns the directory of the snapshot for a purpose.
func (k disk) snapshot(purpose string) string { return filepath.Join(k.root(), purpose, "data") }

func (k disk) hasClone(purpose string) bool {
	_, err := os.Lstat(k.snapshot(purpose))
	return !errors.Is(err, fs.ErrNotExist)
}

// dropSnapshot removes the snapshot for a purpose, if there is one, and waits until its space is free.
func (k disk) dropSnapshot(purpose string) error {
	if !k.hasClone(purpose) {
		return nil
	}

	if err := os.RemoveAll(k.snapshot(purpose)); err != nil {
		return err
	}
	if k.sized() {
		k.settleSpace()
	}
	return nil
}

// settleSpace frees the blocks that XFS would free only later: those of removed files, and those that it keeps for later writes.
func (k disk) settleSpace() {
	// Without an option, the command does nothing and succeeds. -m 0 means files of any size.
	_ = run("xfs_spaceman", "-c", "prealloc -m 0", k.at("fs"))
}

// limit makes a home offer its size, and the space for its snapshots. The caller holds mu.
func (n *volumeDir) limit(k disk, size int64) error {
	if !k.sized() {
		return nil
	}
	if err := k.mount(); err != nil {
		return err
	}
	n.homeSize.Store(&homeSize{k, size})
	bytes := size
	if n.snapshots > 0 {
		bytes = lent(size) + n.loan
	}
	if k.hasHistory() {
		bytes = math.MaxInt64
	}
	if n.snapshots > 0 {
		return k.offer(size, bytes)
	}

	// The snapshots that a crash has left would count against the size.
	return cmp.Or(k.dropSnapshot("copy"), k.dropSnapshot("backup"), k.dropSnapshot("keep"), k.offer(size, bytes))
}

// borrowing calls do with the space for a snapshot. Its context ends if the pods need that space.
func (s *Store) borrowing(ctx context.Context, h held, purpose string, do func(context.Context) error) (err error) {
	n, k := h.n, h.disk()
	var loan int64
	if k.sized() {
		loan = k.used()
	}
	count := func(more int) {
		n.mu.Lock()
		defer n.mu.Unlock()
		n.snapshots += more
		n.loan += int64(more) * loan
		_ = n.limit(k, h.Size) // the step limit reports errors
	}

	count(1)
	ctx, dropped := s.guardSpace(ctx, h)
	defer func() {
		squeezed := errors.Is(context.Cause(ctx), errSqueezed)
		if squeezed && err != nil {
			err = errSqueezed
		}
		if squeezed || (k.hasClone(purpose) && extents.Shares(k.root())) { // otherwise it saves most of the next one's work
			err = cmp.Or(err, k.dropSnapshot(purpose))
		}
		if squeezed {
			n.dropHistory(k)
		}
		dropped()
		count(-1)
	}()
	return n.whileMounted(k, func() error { return do(ctx) })
}

// margin returns the free space that a new snapshot must leave: half of the space that is kept beyond the needs of the pods.
func (k disk) margin(size int64) int64 {
	total, free := space(k.at("fs"))
	kept := spared(total)
	if k.sized() && size > 0 {
		// Nothing is beyond a size to which the file system could not grow.
		if beyond := free + k.length("fs/reserve") + k.used() - size; beyond > 0 {
			kept = beyond
		}
	}
	if k.sized() && k.hasHistory() { // that goes first, at [roomToPause]
		kept /= 4
	}
	return min(kept, free) / 2
}

// guardSpace returns a context that ends with errSqueezed when a snapshot has to go. The pods are then paused until the
// caller has removed it. The caller must call dropped in any case.
func (s *Store) guardSpace(ctx context.Context, h held) (guarded context.Context, dropped func()) {
	n, k := h.n, h.disk()
	margin := k.margin(h.Size)
	guarded, squeeze := context.WithCancelCause(ctx)
	exists, drop := context.WithCancel(context.WithoutCancel(ctx))
	ended := make(chan struct{})

	go func() {
		defer close(ended)
		if !n.awaitShortage(exists, k, margin) {
			return
		}
		squeeze(errSqueezed)
		_ = s.paused(exists, []held{h}, func(ctx context.Context) error { // without a pause, the margin has to last
			<-ctx.Done()
			return nil
		})
	}()

	return guarded, func() {
		drop()
		<-ended
		squeeze(nil)
	}
}

// awaitShortage returns true once less than a margin is free, or false when ctx ends. While a reserve is left, the
// snapshots have got all the space that they can take.
func (n *volumeDir) awaitShortage(ctx context.Context, k disk, margin int64) bool {
	var lasted time.Duration
	for syncs.After(ctx, spaceLook) {
		cloning := n.cloning.Load() > 0
		total, free := space(k.at("fs"))
		cloning = cloning || n.cloning.Load() > 0
		if total == 0 || free >= margin || k.length("fs/reserve") > 0 {
			lasted = 0
			continue
		}

		lasted += spaceLook
		if !cloning || lasted >= cloneDip {
			return true
		}
	}
	return false
}
