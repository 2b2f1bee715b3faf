//go:build system

package volumes

import (
	"cmp"
	"context"
	"os"
	"testing"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/volumes/restic"
	"starling.dev/starling/kinds/host"
)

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
