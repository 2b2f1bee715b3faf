package oci

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestKernelFileIsReadWhole(t *testing.T) {
	path, want := filepath.Join(t.TempDir(), "mountinfo"), strings.Repeat("a line\n", 5000)
	if _, err := readKernelFile(path); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("a missing file: got %v", err)
	}
	if _, err := readKernelFile(filepath.Dir(path)); err == nil {
		t.Error("a directory was read")
	}

	if err := os.WriteFile(path, []byte(want), 0o600); err != nil {
		t.Fatal(err)
	}
	if got, err := readKernelFile(path); err != nil || got != want {
		t.Errorf("got %d of %d bytes, and %v", len(got), len(want), err)
	}
}
