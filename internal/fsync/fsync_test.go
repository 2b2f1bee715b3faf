package fsync

import (
	"errors"
	"io"
	"os"
	"testing"
)

func TestCreateFollowsNoLink(t *testing.T) {
	t.Chdir(t.TempDir())
	err := errors.Join(Replace("victim", []byte("data")), os.Symlink("victim", "link"), Create("link", func(io.Writer) error { return nil }))
	if got, _ := os.ReadFile("victim"); err != nil || string(got) != "data" {
		t.Errorf("the link's target holds %q; error %v", got, err)
	}
}
