package rootfs

import (
	"cmp"
	"os"
	"path/filepath"
	"testing"

	"starling.dev/starling/kinds/host"
)

func put(t *testing.T, dir string, files map[string]string) string {
	t.Helper()
	for name, content := range files {
		name = filepath.Join(dir, name)
		if err := cmp.Or(os.MkdirAll(filepath.Dir(name), 0o755), os.WriteFile(name, []byte(content), 0o644)); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

func fills(t *testing.T, m host.Mount, image string, want map[string]string) {
	t.Helper()
	if err := Seed(m, image, os.Getuid(), os.Getgid()); err != nil {
		t.Fatal(err)
	}
	for name, content := range want {
		if got, _ := os.ReadFile(filepath.Join(m.Source, name)); string(got) != content {
			t.Errorf("%s holds %q, want %q", name, got, content)
		}
	}
}

func TestImageIsCopiedOnceAndWhole(t *testing.T) {
	image := put(t, t.TempDir(), map[string]string{"data/sub/a": "image"})
	os.Symlink("/data", image+"/link")
	os.Chown(image+"/data", 999, 999)
	os.Chmod(image+"/data", 0o750)
	m := host.Mount{Source: t.TempDir(), Target: "/link", FromImage: true}
	fills(t, m, image, map[string]string{"sub/a": "image"})
	if info, _ := os.Stat(m.Source); info.Mode().Perm() != 0o750 {
		t.Errorf("the volume has mode %v", info.Mode())
	}
	put(t, m.Source, map[string]string{"sub/a": "im"})
	fills(t, m, image, map[string]string{"sub/a": "im"})
	os.Mkdir(filepath.Join(m.Source, unfinished), 0o700)
	fills(t, m, image, map[string]string{"sub/a": "image"})
}

func TestOnlyChangedFilesAreCopiedAgain(t *testing.T) {
	first := map[string]string{"same": "1", "sub/edited": "1", "gone": "1", "adopted": "1"}
	m := host.Mount{Source: t.TempDir(), Files: put(t, t.TempDir(), first)}
	fills(t, m, "", first)
	put(t, m.Source, map[string]string{"same": "own", "adopted": "own"})
	m.Files = put(t, t.TempDir(), map[string]string{"same": "1", "sub/edited": "2"})
	fills(t, m, "", map[string]string{"same": "own", "sub/edited": "2", "gone": "", "adopted": "own"})
}

// A container's links neither lead Fill out of the volume nor make it fail, which would keep the container from starting.
func TestLinksDoNotLeadOutside(t *testing.T) {
	outside := t.TempDir()
	for _, target := range []string{outside, "../..", "missing", "sub"} {
		m := host.Mount{Source: t.TempDir(), Files: put(t, t.TempDir(), map[string]string{"sub/a": "1"})}
		os.Symlink(target, m.Source+"/sub")
		os.Symlink(target, filepath.Join(m.Source, incoming))
		fills(t, m, "", map[string]string{incoming + "/sub/a": "1"})
		if now, _ := os.Readlink(m.Source + "/sub"); now != target {
			t.Errorf("the link to %s now leads to %q", target, now)
		}
	}
	if written, _ := os.ReadDir(outside); len(written) > 0 {
		t.Errorf("Fill wrote %v", written)
	}
}

func TestMountedFileCannotBecomeALink(t *testing.T) {
	m := host.Mount{Source: t.TempDir(), Files: put(t, t.TempDir(), map[string]string{"a": "1"}), File: "a"}
	fills(t, m, "", nil)
	os.WriteFile(SeedSource(m), []byte("2"), 0o644)
	fills(t, m, "", map[string]string{"a": "2"})
	os.Remove(m.Source + "/a")
	os.Symlink(put(t, t.TempDir(), map[string]string{"b": "outside"})+"/b", m.Source+"/a")
	if got, _ := os.ReadFile(SeedSource(m)); string(got) != "2" || Seed(m, "", os.Getuid(), os.Getgid()) == nil {
		t.Errorf("the container would get %q", got)
	}
}

func TestFilesThatAContainerWroteStay(t *testing.T) {
	m := host.Mount{Source: t.TempDir(), Files: put(t, t.TempDir(), map[string]string{"sub/db": "1", "conf": "1"})}
	fills(t, m, "", nil)

	put(t, m.Source, map[string]string{"sub/db": "orders", "created": "own"})
	os.Chmod(m.Source+"/conf", 0o600)
	for _, next := range []string{"2", "3"} {
		m.Files = put(t, t.TempDir(), map[string]string{"sub/db": next, "conf": next, "created": next})
		fills(t, m, "", map[string]string{
			"sub/db": "orders", "created": "own", "conf": next, incoming + "/sub/db": next, incoming + "/created": next,
		})
	}

	// Once a person has taken the project's version, the file follows the project again.
	put(t, m.Source, map[string]string{"sub/db": "3"})
	m.Files = put(t, t.TempDir(), map[string]string{"sub/db": "4"})
	fills(t, m, "", map[string]string{"sub/db": "4", incoming + "/sub/db": ""})
}

func TestLinksAndModesFollowTheirSource(t *testing.T) {
	m := host.Mount{Source: t.TempDir(), Files: put(t, t.TempDir(), map[string]string{"a": "1", "b": "2", "written": "3"}), Exact: true}
	os.Symlink("a", m.Files+"/current")
	os.Symlink("a", m.Files+"/gone")
	fills(t, m, "", map[string]string{"current": "1", "gone": "1"})

	put(t, m.Source, map[string]string{"written": "own"})
	os.Remove(m.Files + "/gone")
	os.Remove(m.Files + "/current")
	os.Symlink("b", m.Files+"/current")
	os.Chmod(m.Files+"/a", 0o600)
	os.Chmod(m.Files+"/written", 0o600) // no conflict
	fills(t, m, "", map[string]string{"current": "2", "gone": "", "written": "own", incoming + "/written": ""})

	if info, _ := os.Stat(m.Source + "/a"); info.Mode() != 0o600 {
		t.Errorf("the file has mode %v", info.Mode())
	}
}

func TestLinkOrFileBecomesADirectory(t *testing.T) {
	m := host.Mount{Source: t.TempDir(), Files: put(t, t.TempDir(), map[string]string{"v1/a": "1", "file": "1", "written": "1"})}
	os.Symlink("v1", m.Files+"/relative")
	os.Symlink("/etc", m.Files+"/absolute")
	fills(t, m, "", nil)
	put(t, m.Source, map[string]string{"written": "own"})

	for _, next := range []string{"2", "3"} {
		files := map[string]string{"v1/a": "1", "relative/a": next, "absolute/a": next, "file/a": next, "written/sub/a": next}
		m.Files = put(t, t.TempDir(), files)
		delete(files, "written/sub/a")
		files["written"], files[incoming+"/written/sub/a"] = "own", next
		fills(t, m, "", files)
	}
}

func TestDirectoryBecomesALinkOrFile(t *testing.T) {
	m := host.Mount{Source: t.TempDir(), Files: put(t, t.TempDir(), map[string]string{"link/a": "1", "file/sub/a": "1", "written/a": "1"})}
	fills(t, m, "", nil)
	put(t, m.Source, map[string]string{"written/own": "own"})

	m.Files = put(t, t.TempDir(), map[string]string{"v2/a": "1", "file": "2", "written": "2"})
	os.Symlink("v2", m.Files+"/link")
	for range 2 {
		fills(t, m, "", map[string]string{"link/a": "1", "file": "2", "written/own": "own", incoming + "/written": "2"})
	}
}
