package checks

import (
	"os"
	"path/filepath"
	"testing"
	"time"
)

func TestDatabasesOutsideOfVolumes(t *testing.T) {
	for file, reported := range map[string]bool{
		"/var/tmp/appendonlydir/appendonly.aof.manifest": true,
		"/var/lib/postgresql/data/PG_VERSION":            true,
		"/app/shop.sqlite3":                              true,
		"/root/.cache/pip/index.db":                      false,
		"/etc/aliases.db":                                false,
		"/app/notes.txt":                                 false,
	} {
		b, layer := newBox(time.Hour), t.TempDir()
		b.LayerDir = func() string { return layer }
		if err := os.MkdirAll(filepath.Dir(layer+file), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(layer+file, []byte("data"), 0o644); err != nil {
			t.Fatal(err)
		}

		found := Databases([]Container{b.Container})
		if got := len(found) == 1 && found[0].GetFigures()["path"] == file; got != reported {
			t.Errorf("%s: got %v", file, found)
		}
		b.Batch = true
		reads(t, Databases([]Container{b.Container}))
	}
}
