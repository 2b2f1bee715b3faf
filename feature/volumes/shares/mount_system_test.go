//go:build system

package shares

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"
)

// A tmpfs stands for the share: these rules are the same for all file systems, and the virtual machines test real servers.
func TestOnlyAMountedDirectoryIsUsedAndItsFilesStay(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("mounting a file system needs root")
	}
	m := in(t.TempDir())
	dir := filepath.Join(m.dir, "pod", "id")
	if err := os.MkdirAll(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	if _, err := m.Dir("pod", "id"); err == nil || m.Check(t.Context(), dir) == nil {
		t.Error("an empty directory passes for the share")
	}

	if err := errors.Join(unix.Mount("tmpfs", dir, "tmpfs", 0, ""), os.WriteFile(dir+"/file", nil, 0o600)); err != nil {
		t.Fatal(err)
	}
	server, err := os.OpenRoot(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer server.Close()
	if got, err := m.Dir("pod", "id"); got != dir || m.Check(t.Context(), dir) != nil {
		t.Errorf("got %q, %v", got, err)
	}

	err = m.Sweep(func(string) bool { return false })
	if _, gone := server.Stat("file"); err != nil || gone != nil || len(names(m.dir)) > 0 {
		t.Errorf("the sweep: %v; the file: %v; left: %v", err, gone, names(m.dir))
	}
}
