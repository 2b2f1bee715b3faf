//go:build system

package volumes

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"

	"starling.dev/starling/feature/volumes/pair"
	"starling.dev/starling/kinds/volume/record"
)

func TestTheImageOfAPairIsNeverMountedWithoutItsDevice(t *testing.T) {
	h := sizedHome(t, 20<<20)
	img := images{store: h.Store}.Image(h.volume.Key, h.data.Name)
	must(t, img.Save(pair.State{Founding: true}))
	must(t, img.Unmount())

	h.List(t.Context(), nil)
	if _, err := h.Use(t.Context(), "pod", h.volume.Key, h.volume.Claim.Version("id")); err == nil || h.disk.device() != "" {
		t.Fatalf("a pod can write past DRBD: %v", err)
	}

	must(t, img.Save(pair.State{}))
	_, err := h.Use(t.Context(), "pod", h.volume.Key, h.volume.Claim.Version("id"))
	must(t, err)
}

func TestAnImageWithAnOpenFileIsNotConverted(t *testing.T) {
	h := sizedHome(t, 20<<20)
	open, err := os.Create(filepath.Join(h.disk.data(), "log"))
	must(t, err)
	defer open.Close()

	img := images{store: h.Store}.Image(h.volume.Key, h.data.Name)
	must(t, img.Unmount())
	if err := img.Run(pair.Format); !errors.Is(err, unix.EBUSY) {
		t.Errorf("its file system could be mounted twice: %v", err)
	}
}

func TestADirectoryMovesIntoAnImageWithItsFiles(t *testing.T) {
	h := sizedHome(t, 0)
	must(t, os.WriteFile(filepath.Join(h.disk.data(), "rows"), make([]byte, 2<<20), 0o600))
	all := images{h.Store, SyncConfig{Check: func() error { return nil }}}

	h.volume.Size = 1 << 20
	if all.CanPair(h.volume) == nil {
		t.Error("its pods would stop for a size that is too small")
	}

	h.volume.Size = 20 << 20
	must(t, all.CanPair(h.volume))
	must(t, all.MakeImage(t.Context(), h.volume))
	r, err := all.Read(h.volume.Key)
	must(t, err)
	next := h.name(h.volume.Key).disk(r.Find("id", record.Home))
	if !next.sized() || next.length("fs/data/rows") != 2<<20 || r.Named(h.data.Name).Role != record.Aside {
		t.Errorf("the home is %s, with %d bytes of rows", next, next.length("fs/data/rows"))
	}
}

func TestASnapshotFailsIfItsSourceIsUnmounted(t *testing.T) {
	h := sizedHome(t, 20<<20)
	err := h.withInstant(t.Context(), h.held(h.volume, h.data), "keep", func(context.Context, instant) error {
		return images{store: h.Store}.Image(h.volume.Key, h.data.Name).Unmount()
	})
	if err == nil {
		t.Error("a snapshot without its files counts as complete")
	}
}
