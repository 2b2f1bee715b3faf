package oci

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"golang.org/x/sys/unix"
)

func TestFilesOfAnImageThatAVolumeOverrides(t *testing.T) {
	image, container := t.TempDir(), t.TempDir()
	for root, files := range map[string]map[string]string{
		image:     {"same": "1", "changed": "v2", "added": "1", "pipe": "1", "empty": ""},
		container: {"same": "1", "changed": "v1", "data": "1"},
	} {
		for name, content := range files {
			if err := os.WriteFile(filepath.Join(root, name), []byte(content), 0o644); err != nil {
				t.Fatal(err)
			}
		}
	}
	if err := unix.Mkfifo(filepath.Join(container, "pipe"), 0o644); err != nil {
		t.Fatal(err)
	}

	if got, want := overriddenNames(image, container, "/"), []string{"added", "changed", "pipe"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
