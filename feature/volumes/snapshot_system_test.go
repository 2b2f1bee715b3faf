//go:build system

package volumes

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/lifecycle"
)

// continueFrom lets the volume continue from other data, and returns its directory.
func (h *home) continueFrom(t *testing.T, from string) string {
	t.Helper()
	var err error
	h.volume.Claim, err = h.Hold(t.Context(), h.volume, host.Hold{Machine: "m1", From: from})
	must(t, err)
	dir, err := h.Use(t.Context(), "pod", h.volume.Key, h.volume.Claim.Version(h.volume.ID))
	must(t, err)
	must(t, h.Release("pod", nil))
	return dir
}

func wantFile(t *testing.T, file, want string) {
	t.Helper()
	if got, err := os.ReadFile(file); string(got) != want {
		t.Errorf("%s has %q, %v; want %q", file, got, err, want)
	}
}

func allocated(t *testing.T, file string) int64 {
	t.Helper()
	var stat unix.Stat_t
	must(t, unix.Stat(file, &stat))
	return stat.Blocks * 512
}

func TestSnapshotOutlivesAMigrationThatRewritesAllData(t *testing.T) {
	for name, size := range map[string]int64{"with a size": 200 << 20, "without": 0} {
		t.Run(name, func(t *testing.T) {
			h := sizedHome(t, size)
			must(t, h.overwrite(150, func() {}))
			must(t, os.WriteFile(h.disk.data()+"/schema", []byte("old"), 0o600))
			_, err := TakeSnapshot(t.Context(), h.Store, h.volume.Key, "tag")
			must(t, err)

			must(t, h.overwrite(190, func() {}))
			must(t, os.WriteFile(h.disk.data()+"/schema", []byte("new"), 0o600))
			newer := host.FromVersion + h.volume.Claim.Version(h.volume.ID)
			wantFile(t, h.continueFrom(t, host.FromSnapshot+"tag")+"/schema", "old")
			wantFile(t, h.continueFrom(t, newer)+"/schema", "new")

			if _, err := h.Hold(t.Context(), h.volume, host.Hold{Machine: "m1", From: host.FromSnapshot + "tag"}); err == nil {
				t.Error("data that pods have used again passes for the snapshot")
			}
		})
	}
}

func TestSnapshotTakesTheSpaceOfItsFilesUntilItIsRestored(t *testing.T) {
	h := sizedHome(t, 300<<20)
	must(t, h.overwrite(20, func() {}))
	cost, err := SnapshotCost(t.Context(), h.Store, h.volume.Key)
	must(t, err)
	kept, err := TakeSnapshot(t.Context(), h.Store, h.volume.Key, "tag")
	must(t, err)

	image := h.name(h.volume.Key).disk(&kept).at("image")
	if took := allocated(t, image); took > cost.Needs || cost.Needs > 120<<20 {
		t.Errorf("it takes %dMi, and was said to need %dMi", took>>20, cost.Needs>>20)
	}
	h.continueFrom(t, kept.From())
	must(t, h.Tidy(t.Context(), time.Minute))
	must(t, h.Limit(t.Context(), h.volume))
	if got := allocated(t, image); got < imageSize(h.volume.Size) {
		t.Errorf("the restored volume has reserved only %dMi", got>>20)
	}
}

func TestSnapshotThatDoesNotFitLeavesNothing(t *testing.T) {
	h := sizedHome(t, 700<<20)
	must(t, h.overwrite(300, func() {}))
	if cost, err := SnapshotCost(t.Context(), h.Store, h.volume.Key); err != nil || cost.Needs <= cost.Spare {
		t.Errorf("the cost is %+v, %v", cost, err)
	}

	_, err := TakeSnapshot(t.Context(), h.Store, h.volume.Key, "tag")
	if failure, ok := errors.AsType[*lifecycle.Error](err); !ok || failure.Code != api.DiskFull {
		t.Errorf("got %v", err)
	}
	if left, _ := filepath.Glob(h.Dir + "/*/*/image"); len(left) != 1 {
		t.Errorf("the images are %v", left)
	}
}

func TestSnapshotOfAVolumeWhoseSizeWasRemovedHasNoLimit(t *testing.T) {
	h := sizedHome(t, 100<<20)
	n := h.name(h.volume.Key)
	d, size, err := n.addBeside(h.disk, 0, 0)
	if err != nil || size != 0 || n.disk(d).sized() {
		t.Errorf("it has the size %d, %v", size, err)
	}
}

func TestCopyEndsBeforeItFillsTheDisk(t *testing.T) {
	h := sizedHome(t, 100<<20)
	guarded, done := h.disk.whileRoom(t.Context())
	defer done()
	must(t, allocate(h.Dir+"/other", h.disk.spare()+1<<20))

	<-guarded.Done()
	if failure, ok := context.Cause(guarded).(*lifecycle.Error); !ok || failure.Code != api.DiskFull {
		t.Errorf("got %v", context.Cause(guarded))
	}
}
