package shares

import (
	"context"
	"errors"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/netstack/linux"
)

// Unblock implements [host.Shares].
func (m *Mounter) Unblock(podID string, spared []string, delay time.Duration) (stop func()) {
	return m.unblock(m.points(podID, spared), delay)
}

// sweepPatience is how long containers may wait for a server while all of a machine's pods are removed or stopped.
const sweepPatience = 5 * time.Second

// UnblockAll is like Unblock, for all pods that are not kept.
func (m *Mounter) UnblockAll(kept func(podID string) bool) (stop func()) {
	var dirs []string
	for _, podID := range names(m.dir) {
		if !kept(podID) {
			dirs = append(dirs, m.points(podID, nil)...)
		}
	}
	return m.unblock(dirs, sweepPatience)
}

func (m *Mounter) unblock(dirs []string, delay time.Duration) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var all sync.WaitGroup
	for _, dir := range dirs {
		all.Go(func() {
			for wait := delay; syncs.After(ctx, wait); wait = answerTime {
				if errors.Is(m.ask(ctx, dir, answerTime), errNoAnswer) {
					m.abortWhileDown(ctx, dir)
				}
			}
		})
	}
	return func() {
		cancel()
		all.Wait()
	}
}

// abortEvery is the time between two aborts. Each further call of a dying process may block again.
const abortEvery = 200 * time.Millisecond

func (m *Mounter) abortWhileDown(ctx context.Context, dir string) {
	for syncs.After(ctx, abortEvery) && m.ask(ctx, dir, abortEvery) != nil {
		abortCalls(dir)
	}
}

// abortCalls fails the calls that wait for the server of a mount. A forced unmount does that even if the mount is busy and stays.
func abortCalls(dir string) {
	_ = linux.InMachineMounts(func() error { // the caller tries again
		busy, err := unix.Open(dir, unix.O_PATH|unix.O_CLOEXEC, 0)
		if err != nil {
			return err
		}
		defer unix.Close(busy)
		return unix.Unmount(dir, unix.MNT_FORCE|unix.UMOUNT_NOFOLLOW)
	})
}
