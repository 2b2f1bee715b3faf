package checks

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

func TestAVolumeThatLosesItsFiles(t *testing.T) {
	for name, c := range map[string]struct {
		file, id, version string
		restarts          int64
		want              string
	}{
		"under its server":           {"PG_VERSION", "app-1", "", 0, "warning: container app has lost the database"},
		"with a crash":               {"pg/PG_VERSION", "app-2", "", 1, "warning: container app has lost the database"},
		"at a planned start":         {"PG_VERSION", "app-2", "", 0, "notice: container app has lost the database"},
		"by a restore":               {"PG_VERSION", "app-2", "2", 0, "!lost"},
		"uploads":                    {"uploads/a", "app-1", "", 0, "notice: container app no longer has"},
		"a file that is saved again": {"dump.rdb", "app-1", "", 0, "!no longer"},
	} {
		t.Run(name, func(t *testing.T) {
			b, u := newBox(time.Hour), &Usage{Dir: t.TempDir()}
			b.Mounts, b.program.OverridesModes = append(b.Mounts, dataMount), true
			check, volumes := &Volumes{Now: b.limits.Now}, volumeWith(0, u)
			writeSparse(t, filepath.Join(u.Dir, c.file), 1)
			reads(t, checkVolumes(t, check, volumes, b.Container))

			u.Dir = t.TempDir()
			if err := os.Chtimes(u.Dir, b.now, b.now); err != nil {
				t.Fatal(err)
			}
			b.ID, b.Restarts, volumes[0].Version = c.id, c.restarts, c.version
			mentions(t, checkVolumes(t, check, volumes, b.Container), c.want)

			writeSparse(t, filepath.Join(u.Dir, c.file), 1)
			mentions(t, checkVolumes(t, check, volumes, b.Container), c.want)
			b.pass(lossAge)
			reads(t, checkVolumes(t, check, volumes, b.Container))
		})
	}
}

func TestAFileWithAnotherBirthTimeIsAnotherFile(t *testing.T) {
	dir := t.TempDir()
	born, err := birthOf(dir)
	if err != nil || allGone(dir, map[string]unix.StatxTimestamp{".": born, "removed": born}) {
		t.Errorf("a file that has stayed counts as gone: %v", err)
	}
	born.Sec--
	if !allGone(dir, map[string]unix.StatxTimestamp{".": born}) {
		t.Error("a new file counts as the old one")
	}
}

func TestSuccessiveContentsOfAVolume(t *testing.T) {
	for name, c := range map[string]struct {
		age   time.Duration
		files []string
		want  string
	}{
		"a replica copies again at its start": {0, []string{"PG_VERSION", "copy/a"}, "notice"},
		"plain files go after the database":   {time.Hour, []string{"PG_VERSION", "old/a", "new/a"}, "warning"},
	} {
		t.Run(name, func(t *testing.T) {
			b, u := newBox(c.age), &Usage{}
			b.Mounts, b.program.OverridesModes = append(b.Mounts, dataMount), true
			check, volumes := &Volumes{Now: b.limits.Now}, volumeWith(0, u)
			for i, file := range c.files {
				b.pass(time.Minute)
				u.Dir = t.TempDir()
				writeSparse(t, filepath.Join(u.Dir, file), 1)
				if err := os.Chtimes(u.Dir, b.now, time.Now().Add(time.Duration(i)*time.Minute)); err != nil {
					t.Fatal(err)
				}
				checkVolumes(t, check, volumes, b.Container)
			}
			mentions(t, checkVolumes(t, check, volumes, b.Container), c.want+": container app has lost the database")
		})
	}
}
