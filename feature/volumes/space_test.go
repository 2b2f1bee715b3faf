//go:build system

package volumes

import (
	"context"
	"errors"
	"os"
	"testing"

	"golang.org/x/sys/unix"
)

// overwrite writes the first MiB of a volume's table in place, as a database does. It calls between before each one.
func (h *home) overwrite(mib int, between func()) error {
	f, err := os.OpenFile(h.disk.data()+"/table", os.O_WRONLY|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	defer f.Close()

	page := make([]byte, 1<<20)
	for range mib {
		between()
		if _, err := f.Write(page); err != nil {
			return err
		}
	}
	return f.Sync()
}

func TestSmallVolumeCanBeOverwrittenDuringASnapshot(t *testing.T) {
	h := sizedHome(t, 100<<20)
	must(t, h.overwrite(80, func() {}))

	must(t, h.withInstant(t.Context(), h.held(h.volume, h.data), "copy", func(context.Context, instant) error {
		return h.overwrite(80, func() {})
	}))

	must(t, h.Limit(t.Context(), h.volume))
	if err := h.overwrite(105, func() {}); !errors.Is(err, unix.ENOSPC) {
		t.Errorf("writing beyond the size afterwards: %v", err)
	}
}

func TestSnapshotGivesWayToThePod(t *testing.T) {
	t.Run("of its size", func(t *testing.T) { checkSnapshotGivesWay(t, 500<<20) })
	t.Run("that could not grow", func(t *testing.T) { checkSnapshotGivesWay(t, 1<<50) })
}

func checkSnapshotGivesWay(t *testing.T, size int64) {
	h := sizedHome(t, 500<<20)
	h.volume.Size = size
	must(t, h.overwrite(450, func() {}))
	_, err := h.Use(t.Context(), "pod", h.volume.Key, h.volume.Claim.Version(h.volume.ID))
	must(t, err)
	var running semaphore // taken while the pod is paused
	h.Pause = func(_ context.Context, _ string, paused bool) error {
		if paused {
			return running.take(t.Context())
		}
		running.release()
		return nil
	}

	began, wrote := false, make(chan error, 1)
	err = h.withInstant(t.Context(), h.held(h.volume, h.data), "copy", func(ctx context.Context, _ instant) error {
		began = true
		written := make(chan struct{})
		go func() {
			defer close(written)
			wrote <- h.overwrite(450, func() {
				_ = running.take(t.Context())
				running.release()
			})
		}()
		select { // a link that sends nothing
		case <-ctx.Done():
		case <-written:
		}
		return ctx.Err()
	})

	if !began || !errors.Is(err, errSqueezed) {
		t.Fatalf("the round ended with %v; it had begun: %v", err, began)
	}
	must(t, <-wrote)
}

func TestSnapshotOfACrashedPeerIsRemoved(t *testing.T) {
	h := sizedHome(t, 20<<20)
	must(t, os.MkdirAll(h.disk.snapshot("backup"), 0o700))
	must(t, allocate(h.disk.snapshot("backup")+"/table", 15<<20))

	must(t, h.Limit(t.Context(), h.volume))

	must(t, h.overwrite(15, func() {}))
}

func TestSpaceOfADroppedSnapshotIsFreeAtOnce(t *testing.T) {
	h := sizedHome(t, 100<<20)
	must(t, os.MkdirAll(h.disk.snapshot("copy"), 0o700))
	table, err := os.Create(h.disk.snapshot("copy") + "/table")
	must(t, err)

	// XFS frees a deleted file in the background, which takes long if it has many extents.
	const block = 4096
	for extent := range int64(15000) {
		must(t, unix.Fallocate(int(table.Fd()), 0, 2*block*extent, block))
	}
	must(t, table.Close())

	must(t, h.disk.dropSnapshot("copy"))

	if used := h.disk.used(); used > 1<<20 {
		t.Errorf("%d bytes are still in use, want at most 1 MiB", used)
	}
}
