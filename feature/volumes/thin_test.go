//go:build system

package volumes

import (
	"cmp"
	"context"
	"os"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/volume"
)

func TestADeletedVolumeKeepsItsDataButNotItsSpace(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("mounting a file system needs root")
	}
	v := host.Volume{Key: volume.Key("default", "db"), ID: "id", Size: 200 << 20}
	successor := host.Volume{Key: v.Key, ID: "next", Size: v.Size}

	for name, tt := range map[string]struct {
		known        Known
		reboot, thin bool
	}{
		"deleted":                 {known: Known{Deleted: v.ID}, thin: true},
		"deleted before a reboot": {known: Known{Deleted: v.ID}, reboot: true, thin: true},
		"its name is used again":  {known: Known{Live: &volume.State{Volume: successor}}, thin: true},
		"its successor too":       {known: Known{Deleted: successor.ID}, thin: true},
		"live":                    {known: Known{Live: &volume.State{Volume: v}}},
		"unknown to the log":      {},
	} {
		t.Run(name, func(t *testing.T) {
			s := &Store{Dir: t.TempDir(), Known: func(context.Context, api.Key) Known { return tt.known }}
			defer Unmount(s.Dir)
			k := disk(s.Dir + "/default.db/1")
			_, err := s.Hold(t.Context(), v, host.Hold{Machine: "m1", From: host.FromEmpty})
			err = cmp.Or(err, os.WriteFile(k.data()+"/row", []byte("kept"), 0o600))
			if tt.reboot {
				err = cmp.Or(err, k.unmount())
			}

			if err := cmp.Or(err, s.Tidy(t.Context(), time.Minute)); err != nil {
				t.Fatal(err)
			}
			if k.isThin() != tt.thin {
				t.Fatalf("the image is thin: %t", k.isThin())
			}
			if tt.thin {
				awaitSmaller(t, k.at("image"), v.Size/2)
			}
			if row, err := os.ReadFile(k.data() + "/row"); string(row) != "kept" {
				t.Errorf("the data is %q: %v", row, err)
			}
		})
	}
}

// awaitSmaller waits until a file takes less than some bytes. XFS goes on discarding blocks after fstrim has ended.
func awaitSmaller(t *testing.T, file string, bytes int64) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()

	var stat unix.Stat_t
	for unix.Stat(file, &stat) != nil || stat.Blocks*512 >= bytes {
		if !syncs.After(ctx, 10*time.Millisecond) {
			t.Fatalf("%s still takes %dMi", file, stat.Blocks>>11)
		}
	}
}
