package files

import (
	"errors"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

func write(t *testing.T, file, text string) {
	t.Helper()
	if err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o700), os.WriteFile(file, []byte(text), 0o600)); err != nil {
		t.Fatal(err)
	}
}

func TestOnlyWholeLinesOfRecentLogsAreRead(t *testing.T) {
	for _, c := range []struct{ file, text, want string }{
		{"var/log/app.log", "a\nb\nunfinished", "a b"},
		{"app.log", strings.Repeat("cut", tailBytes) + "\nb\n", "b"},
		{"notes.txt", "a\n", ""},
		{"000003.log", "a\n", ""},
		{"wal.log", "\x00a\n", ""},
	} {
		layer := t.TempDir()
		write(t, filepath.Join(layer, c.file), c.text)
		if got := maps.Collect(Logs(layer, time.Time{}))[c.file]; strings.Join(got, " ") != c.want {
			t.Errorf("%s: got %q, want %q", c.file, got, c.want)
		}
		for name := range Logs(layer, time.Now().Add(time.Hour)) {
			t.Errorf("the old file %s is read", name)
		}
	}
}

func TestLogFileThatWasReplacedIsNotRead(t *testing.T) {
	layer := t.TempDir()
	root, err := os.OpenRoot(layer)
	if err != nil {
		t.Fatal(err)
	}
	defer root.Close()

	outside := filepath.Join(t.TempDir(), "private")
	for _, err := range []error{
		os.WriteFile(outside, []byte("ERROR private\n"), 0o600), root.Symlink(outside, "link.log"), unix.Mkfifo(layer+"/pipe.log", 0o600),
	} {
		if err != nil {
			t.Fatal(err)
		}
	}
	for _, name := range []string{"link.log", "pipe.log"} {
		if lines := tailOf(root, name); lines != nil {
			t.Errorf("%s: got %q", name, lines)
		}
	}
}

func TestTheLargestPartIsNamedByItsDiskSpace(t *testing.T) {
	dir := t.TempDir()
	for _, name := range []string{"sparse", "pg/wal/1", "pg/wal/2", "pg/wal/3"} {
		write(t, filepath.Join(dir, name), strings.Repeat("x", 1<<20))
	}
	if err := os.Truncate(dir+"/sparse", 1<<30); err != nil {
		t.Fatal(err)
	}
	if got := Measure(dir); got.Bytes>>20 != 4 || got.Largest != "pg/wal" || got.LargestBytes>>20 != 3 {
		t.Errorf("got %+v", got)
	}

	write(t, dir+"/1/2/3/4/5/6/7/8/9", "")
	if got := Measure(dir); got.Bytes != 0 {
		t.Errorf("a part counts as the whole: %+v", got)
	}
}

func TestAMarkerWithAnotherBirthTimeIsAnotherDatabase(t *testing.T) {
	top := Top{path: t.TempDir()}
	write(t, top.path+"/PG_VERSION", "17")
	born := top.Databases()["PG_VERSION"]
	if top.HasLost(Databases{"PG_VERSION": born, "removed": born}) {
		t.Error("a database that has stayed counts as gone")
	}

	born.Sec--
	if !top.HasLost(Databases{"PG_VERSION": born}) {
		t.Error("a new database counts as the old one")
	}
}

func TestOnlyADirectoryWithoutEntriesIsEmpty(t *testing.T) {
	dir := t.TempDir()
	write(t, dir+"/file", "")
	for name, want := range map[string]bool{t.TempDir(): true, dir: false, dir + "/file": false, dir + "/missing": false} {
		if IsEmptyDir(name) != want {
			t.Errorf("%s: want %t", name, want)
		}
	}
}
