//go:build system

package rootfs

import (
	"os"
	"syscall"
	"testing"

	"starling.dev/starling/kinds/host"
)

func TestRootKeepsWhatAContainerHasSet(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("needs root, for trusted attributes")
	}

	m := host.Mount{Source: t.TempDir(), Exact: true}
	gets := func(asked, want os.FileMode) {
		t.Helper()
		m.Root.Mode = os.ModeDir | asked
		fills(t, m, "", nil)
		if info, _ := os.Stat(m.Source); info.Mode().Perm() != want {
			t.Errorf("asked for %o and got %o, want %o", asked, info.Mode().Perm(), want)
		}
	}

	gets(0o755, 0o755)
	gets(0o770, 0o770)
	os.Chmod(m.Source, 0o700)
	gets(0o775, 0o700)

	m.Source = put(t, t.TempDir(), map[string]string{"data": "from before"})
	os.Chmod(m.Source, 0o777)
	gets(0o755, 0o777)
}

func TestRootKeepsItsOwnerOnceAContainerHasWritten(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("needs root, for trusted attributes")
	}

	for written, want := range map[string]uint32{"": 501, "db": 1000, "sub/db": 1000, "sub/conf": 1000} {
		m := host.Mount{Source: t.TempDir(), Files: put(t, t.TempDir(), map[string]string{"sub/conf": "1"}), Exact: true}
		os.Mkdir(m.Files+"/empty", 0o755)
		m.Root = host.Attributes{Mode: os.ModeDir | 0o755, UID: 1000}
		fills(t, m, "", nil)
		if written != "" {
			put(t, m.Source, map[string]string{written: "own"})
		}

		m.Root.UID = 501
		fills(t, m, "", nil)
		if info, _ := os.Stat(m.Source); info.Sys().(*syscall.Stat_t).Uid != want {
			t.Errorf("after a write to %q, the owner is not %d", written, want)
		}
	}
}
