package datadir

import (
	"cmp"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"starling.dev/starling/kinds/host"
)

var id = host.DataID{PodID: "pod", Container: "app", Version: "1"}

func tempDir(t *testing.T) Dir {
	t.Helper()
	if !inMemory("/dev/shm") {
		t.Skip("/dev/shm is no tmpfs")
	}
	dir, err := os.MkdirTemp("/dev/shm", "datadir")
	must(t, err)
	t.Cleanup(func() { os.RemoveAll(dir) })
	return Dir(dir)
}

func must(t *testing.T, errs ...error) {
	t.Helper()
	if err := cmp.Or(errs...); err != nil {
		t.Fatal(err)
	}
}

func TestPlantedDirectoryIsLeftAlone(t *testing.T) {
	open, link := tempDir(t), tempDir(t)+"/link"
	must(t, os.Chmod(string(open), 0o777), os.Symlink(string(tempDir(t)), string(link)))
	for _, d := range []Dir{open, link} {
		other := filepath.Join(string(d), "other")
		must(t, os.Mkdir(other, 0o700), d.Sweep(func(string) bool { return false }), os.Remove(other))
		if d.Write(id, host.Content{}) == nil {
			t.Errorf("%s was written", d)
		}
	}
}

func TestFilesStayInTheirMountAndAreRemoved(t *testing.T) {
	d := tempDir(t)
	for _, name := range []string{"old", "../../../out", "new"} {
		must(t, d.Write(id, host.Content{Mounts: map[string]map[string]string{"../../m": {name: "hunter2"}}}))
	}
	if files, _ := os.ReadDir(d.MountDir(id, "m")); len(files) != 1 || files[0].Name() != "new" {
		t.Errorf("the mount has %v", files)
	}
	must(t, d.Prune(id.PodID, nil), os.Remove(string(d)))
}

func TestVariablesStayOutOfTheBundle(t *testing.T) {
	d := tempDir(t)
	t.Chdir(t.TempDir())
	must(t, d.Write(id, host.Content{Env: map[string]string{"A": "hunter2\nB=1"}}),
		os.WriteFile("config.json", []byte(`{"process":{}}`), 0o600), CompleteBundleAt(".", d.EnvFile(id)))
	if target, _ := os.Readlink("config.json"); !strings.HasPrefix(target, string(d)) {
		t.Errorf("the spec is at %q", target)
	}
	// An image can't name the file of another container.
	got, err := Expand([]string{"A=image", Placeholder("/other"), Placeholder(d.EnvFile(id))}, d.EnvFile(id))
	if !slices.Equal(got, []string{Placeholder("/other"), "A=hunter2\nB=1"}) {
		t.Errorf("got %q, %v", got, err)
	}
}

func TestTheBundleInMemoryHasTheValuesOfTheCommand(t *testing.T) {
	d := tempDir(t)
	t.Chdir(t.TempDir())
	must(t, d.Write(id, host.Content{Words: map[string]string{"-p${secret/db:password}": "-phunter2"}}),
		os.WriteFile("config.json", []byte(`{"process":{"args":["mysql","-p${secret/db:password}"]}}`), 0o600),
		CompleteBundleAt(".", d.EnvFile(id)))
	if spec, _ := os.ReadFile("config.json"); !strings.Contains(string(spec), `["mysql","-phunter2"]`) {
		t.Errorf("the spec is %s", spec)
	}
}

func TestNothingIsWrittenThroughALink(t *testing.T) {
	d, outside := tempDir(t), t.TempDir()
	link := map[string]map[string]host.Attributes{"m": {"sub": {Mode: os.ModeSymlink, UID: os.Getuid(), GID: os.Getgid(), Link: outside}}}

	must(t, d.Write(id, host.Content{Mounts: map[string]map[string]string{"m": nil}, Attributes: link}))
	if target, _ := os.Readlink(d.MountDir(id, "m") + "/sub"); target != outside {
		t.Fatalf("the link leads to %q", target)
	}

	must(t, d.Write(id, host.Content{Mounts: map[string]map[string]string{"m": {"sub/a": "1"}}, Attributes: link}))
	content, _ := os.ReadFile(d.MountDir(id, "m") + "/sub/a")
	if written, _ := os.ReadDir(outside); len(written) > 0 || string(content) != "1" {
		t.Errorf("wrote %v outside, and %q inside", written, content)
	}
}
