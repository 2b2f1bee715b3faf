//go:build system

package volumes

import (
	"cmp"
	"context"
	"os"
	"os/exec"
	"testing"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/volumes/restic"
	"starling.dev/starling/kinds/host"
)

func TestBackupNoticesAChangeThatKeepsSizeAndTime(t *testing.T) {
	s, k, dir := holding(t)
	s.Secret = func(context.Context, api.Key) (map[string]string, error) {
		return map[string]string{restic.Password: "open sesame"}, nil
	}
	b := host.Backup{Repository: t.TempDir() + "/r", Create: true}
	for _, content := range []string{"one", "two"} {
		os.WriteFile(dir+"/f", []byte(content), 0o600)
		os.Chtimes(dir+"/f", time.Unix(1, 0), time.Unix(1, 0))
		if _, err := s.Backup(t.Context(), k.Live.Volume, b); err != nil {
			t.Fatal(err)
		}
	}
	t.Setenv("RESTIC_PASSWORD", "open sesame")
	if got, err := exec.Command("restic", "--no-cache", "-r", b.Repository, "dump", "latest", "/data/f").Output(); string(got) != "two" {
		t.Errorf("the backup has %q, %v", got, err)
	}
}

func TestGrownVolumeKeepsItsRoomAfterAMount(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("mounting a file system needs root")
	}
	k := disk(t.TempDir() + "/1")
	defer k.unmount()
	if err := cmp.Or(k.create(20<<20), k.limit(600<<20, false), k.unmount(), k.open()); err != nil || k.used() > 1<<20 {
		t.Errorf("the empty volume uses %d bytes: %v", k.used(), err)
	}
}
