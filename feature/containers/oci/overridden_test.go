package oci

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"
)

func TestFilesOfAnImageThatAVolumeOverrides(t *testing.T) {
	type file struct {
		content string
		written int64
	}
	image, container := t.TempDir(), t.TempDir()
	for root, files := range map[string]map[string]file{
		image:     {"same": {"1", 5}, "rebuilt": {"v2", 9}, "reproducible": {"long", 5}, "edited": {"1", 5}, "deleted": {"1", 5}},
		container: {"same": {"1", 5}, "rebuilt": {"v1", 5}, "reproducible": {"1", 5}, "edited": {"long", 9}, "data": {"1", 9}},
	} {
		for name, f := range files {
			at, written := filepath.Join(root, name), time.Unix(f.written, 0)
			if err := errors.Join(os.WriteFile(at, []byte(f.content), 0o644), os.Chtimes(at, written, written)); err != nil {
				t.Fatal(err)
			}
		}
	}

	if got, want := overriddenNames(image, container, "/"), []string{"rebuilt", "reproducible"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
