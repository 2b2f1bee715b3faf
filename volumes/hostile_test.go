package volumes

import (
	"cmp"
	"context"
	"os"
	"path/filepath"
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/host"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/volumes/mirror"
	"starling.dev/starling/volumes/record"
	"starling.dev/starling/volumes/restic"
)

func TestDiscardStaysInItsVolume(t *testing.T) {
	for _, name := range []string{"", "."} {
		s, _, dir := holding(t)
		_ = s.Discard(t.Context(), volume.Key("", name), "default.db")
		_ = s.Discard(t.Context(), volume.Key("", name), filepath.Base(s.Dir))
		if _, err := os.Stat(dir); err != nil {
			t.Errorf("with the name %q: %v", name, err)
		}
	}
}

// Without a snapshot, a pod can replace a directory with a link while restic is in it.
func TestBackupFollowsNoLink(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("mounting needs root")
	}
	s, k, dir := holding(t)
	outside := t.TempDir()
	t.Setenv("PATH", outside)
	k.Live.Live, s.Secret = true, func(context.Context, api.Key) (map[string]string, error) {
		return map[string]string{restic.Password: "p"}, nil
	}
	err := cmp.Or(os.Symlink(outside, dir+"/link"), os.WriteFile(outside+"/restic", []byte("#!/bin/sh\necho {}; test ! -e data/link/restic"), 0o700))
	_, followed := s.Backup(t.Context(), k.Live.Volume, host.Backup{Repository: outside})
	if _, after := os.Stat(dir + "/link/restic"); cmp.Or(err, followed, after) != nil {
		t.Error(err, followed, after)
	}
}

// A copy whose journal can't be applied stops counting as a copy, and the next round repairs it.
func TestTornCopyIsRepaired(t *testing.T) {
	home, k, _ := holding(t)
	s := &Store{Dir: t.TempDir(), Known: home.Known}
	for i := range int64(2) {
		err := s.receive(t.Context(), round{Volume: k.Live.Volume, Number: i + 1}, func(*mirror.Target, string) error {
			if role := s.List(t.Context())[0].Role; role != record.Partial {
				t.Errorf("its role is %s", role)
			}
			return nil
		})
		if list := s.List(t.Context()); err != nil || len(list) != 1 || list[0].Role != record.Copy {
			t.Fatal(list, err)
		}
		os.WriteFile(s.Dir+"/default.db/1/journal", []byte("damaged"), 0o600)
	}
}
