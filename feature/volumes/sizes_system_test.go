//go:build system

package volumes

import (
	"context"
	"fmt"
	"os"
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/kinds/volume"
)

func TestAnExactListShowsWhatNewSmallFilesTake(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("mounting a file system needs root")
	}
	v := host.Volume{Key: volume.Key("default", "db"), ID: "id", Size: 200 << 20}
	s := &Store{Dir: t.TempDir(), Known: func(context.Context, api.Key) Known { return Known{Live: &volume.State{Volume: v}} }}
	defer Unmount(s.Dir)
	if _, err := s.Hold(t.Context(), v, host.Hold{Machine: "m1", From: host.FromEmpty}); err != nil {
		t.Fatal(err)
	}

	const files, block = 2000, 4 << 10
	for i := range files {
		if err := os.WriteFile(fmt.Sprint(disk(s.Dir+"/default.db/1").data(), "/", i), []byte("x"), 0o600); err != nil {
			t.Fatal(err)
		}
	}

	if used := s.List(t.Context(), nil, AllNamespaces)[0].Used; used < files*block || used > 2*files*block {
		t.Errorf("%d files take %d bytes, want between one and two blocks for each", files, used)
	}
}
