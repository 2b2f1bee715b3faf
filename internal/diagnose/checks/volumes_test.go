package checks

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/internal/diagnose/finding"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/kinds/volume"
)

var dataMount = pod.VolumeMount{Field: "spec.containers.app.mounts.data", Path: "/data", Volume: volume.Key("default", "db")}

func volumeWith(size int64, u *Usage) []Volume {
	return []Volume{{Key: dataMount.Volume, Size: size, Usage: func() (Usage, error) { return *u, nil }}}
}

func checkVolumes(t *testing.T, c *Volumes, volumes []Volume, containers ...Container) []*apiv1.Finding {
	t.Helper()
	found, err := c.Check(t.Context(), volumes, containers)
	if err != nil {
		t.Fatal(err)
	}
	return found
}

const nearlyFull = "warning: volume/db: it is almost full: its data takes at least 90 % of its size of 1Gi. " +
	"Delete some data, or raise spec.size with `peer edit volume/db`."

func TestVolumeIsAlmostFullByItsDataAlone(t *testing.T) {
	c, u := &Volumes{Now: time.Now}, Usage{Used: 900 << 20, FullBelow: 32 << 20}
	volumes := volumeWith(1<<30, &u)
	reads(t, checkVolumes(t, c, volumes))

	u.Used, u.Snapshot = 930<<20, true
	reads(t, checkVolumes(t, c, volumes))
	u.Snapshot = false
	reads(t, checkVolumes(t, c, volumes), nearlyFull)
	u.Snapshot = true
	reads(t, checkVolumes(t, c, volumes), nearlyFull)

	volumes[0].Full = true
	reads(t, checkVolumes(t, c, volumes))
}

func TestDiskThatHangsDoesNotHangTheCheck(t *testing.T) {
	b := newBox(0)
	c, volumes := &Volumes{Now: b.limits.Now}, volumeWith(1<<30, &Usage{Used: 1000 << 20})
	reads(t, checkVolumes(t, c, volumes), nearlyFull)

	volumes[0].Usage = func() (Usage, error) {
		<-t.Context().Done()
		return Usage{}, fs.ErrClosed
	}
	impatient, cancel := context.WithCancel(t.Context())
	cancel()
	found, _ := c.Check(impatient, volumes, nil)
	reads(t, found, nearlyFull)

	b.pass(hungAfter)
	if _, err := c.Check(t.Context(), volumes, nil); err == nil || err.Error() != "the disk of volume/db does not answer" {
		t.Errorf("got the error %v", err)
	}
}

func TestWhoCanWriteToAVolume(t *testing.T) {
	user := Program{UID: 1000, Groups: []uint32{1000, 50}}
	open, closed := file{mode: fs.ModeDir | 0o777}, file{mode: fs.ModeDir | 0o755}
	roots, own := file{name: "rows", mode: 0o644}, file{name: "pid", mode: 0o644, uid: 1000}
	for name, c := range map[string]struct {
		program Program
		top     file
		entries []file
		want    string
	}{
		"new volume":                {user, open, nil, ""},
		"directory of root":         {user, closed, nil, "warning /data"},
		"own file in that":          {user, closed, []file{own}, ""},
		"unreachable own file":      {user, file{mode: fs.ModeDir | 0o700}, []file{own}, "warning /data"},
		"further group":             {user, file{mode: fs.ModeDir | 0o770, gid: 50}, nil, ""},
		"group that may not":        {user, file{mode: fs.ModeDir | 0o757, gid: 50}, nil, "warning /data"},
		"access control list":       {user, file{mode: fs.ModeDir | 0o750, hasACL: true}, nil, ""},
		"files of an earlier user":  {user, open, []file{roots}, "warning /data/rows"},
		"those and an own one":      {user, open, []file{own, roots}, "notice /data/rows"},
		"mostly own files":          {user, open, []file{own, own, roots}, ""},
		"own read-only file":        {user, open, []file{{name: "key", mode: 0o400, uid: 1000}}, ""},
		"root":                      {Program{OverridesModes: true}, open, []file{own}, ""},
		"root without capabilities": {Program{}, open, []file{own}, "warning /data/pid"},
	} {
		got := ""
		for _, f := range notWritable(mount{VolumeMount: dataMount}, c.program, c.top, c.entries) {
			got = f.Severity.String() + " " + f.Figures["path"]
		}
		if got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestFileOfAnotherUserIsNamed(t *testing.T) {
	b := newBox(0)
	top, entries := file{mode: fs.ModeDir | 0o777}, []file{{name: "rows", mode: 0o644}}
	found := notWritable(mount{dataMount, b.Container}, Program{UID: 1000}, top, entries)
	reads(t, []*apiv1.Finding{b.report(found[0])},
		`warning: pod/web-0: container app runs as user 1000 and can't write to "/data/rows" in volume/db, which has the owner 0:0 and `+
			"the mode 0644. Run `chown -R 1000` on the volume's files as root, or change spec.containers.app.user with "+
			"`peer edit deployment/web`. If it only reads, set spec.containers.app.mounts.data.readonly.")
}

func writeSparse(t *testing.T, path string, size int64) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.Truncate(path, size); err != nil {
		t.Fatal(err)
	}
}

func TestEmptyVolumeBesideDataInTheLayer(t *testing.T) {
	b, layer, data := newBox(0), t.TempDir(), t.TempDir()
	b.Mounts, b.LayerDir, b.program.OverridesModes = []pod.VolumeMount{dataMount}, func() string { return layer }, true
	c, volumes := &Volumes{Now: time.Now}, volumeWith(0, &Usage{Dir: data})

	writeSparse(t, layer+"/tmp/download", 100<<20)
	writeSparse(t, layer+"/etc/settings", 100)
	if found := checkVolumes(t, c, volumes, b.Container); len(found) != 1 || found[0].GetFigures()[finding.FigureEvidence] != finding.ForWhy {
		t.Errorf("without data, want only a hint for why: %v", found)
	}

	writeSparse(t, layer+"/var/lib/db/version", 1000)
	if found := checkVolumes(t, c, volumes, b.Container); len(found) != 1 || found[0].GetFigures()["directory"] != "/var/lib/db" {
		t.Errorf("after a small file: %v", found)
	}

	writeSparse(t, layer+"/var/lib/db/base/1", 3<<20)
	writeSparse(t, layer+"/var/lib/db/wal/1", 3<<20)
	reads(t, checkVolumes(t, c, volumes, b.Container),
		`notice: pod/web-0: container app has written nothing to volume/db at "/data", but more than 4Mi to "/var/lib/db", which a `+
			"restart loses. If that is its data, save it with `peer cp`, and then correct spec.containers.app.mounts.data.path with "+
			"`peer edit deployment/web`.")

	writeSparse(t, data+"/rows", 1)
	reads(t, checkVolumes(t, c, volumes, b.Container))
}

func TestReplicasOnOneDatabase(t *testing.T) {
	first, second, backup := newBox(time.Hour).Container, newBox(time.Hour).Container, newBox(time.Hour).Container
	second.Pod.Name, backup.Pod.Name, backup.Owner = "web-1", "backup-0", "job/backup"
	for name, tt := range map[string]struct {
		files []string
		other Container
		want  bool
	}{
		"at the top":        {[]string{"PG_VERSION"}, second, true},
		"in a directory":    {[]string{"pgdata/PG_VERSION"}, second, true},
		"one for each":      {[]string{"0/PG_VERSION", "1/PG_VERSION"}, second, false},
		"uploads":           {[]string{"a/b.png"}, second, false},
		"beside its backup": {[]string{"PG_VERSION"}, backup, false},
	} {
		dir := t.TempDir()
		for _, file := range tt.files {
			file = filepath.Join(dir, file)
			if err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o755), os.WriteFile(file, nil, 0o644)); err != nil {
				t.Fatal(err)
			}
		}

		found := inspectMounts(dir, []mount{{dataMount, first}, {dataMount, tt.other}}, new(contents), time.Now())
		if slices.ContainsFunc(found, func(f mountFinding) bool { return f.Code == pod.DatabaseShared }) != tt.want {
			t.Errorf("%s: got %v", name, found)
		}
	}
}

func TestVolumeSizeNamesTheLargestPartByItsDiskSpace(t *testing.T) {
	dir := t.TempDir()
	err := errors.Join(os.MkdirAll(dir+"/pg/wal", 0o700), os.WriteFile(dir+"/sparse", nil, 0o600), os.Truncate(dir+"/sparse", 1<<30))
	for _, name := range []string{"pg/table", "pg/wal/1", "pg/wal/2", "pg/wal/3"} {
		err = errors.Join(err, os.WriteFile(filepath.Join(dir, name), make([]byte, 4<<20), 0o600))
	}
	if err != nil {
		t.Fatal(err)
	}

	volumes := volumeWith(0, &Usage{Dir: dir})
	reads(t, checkVolumes(t, VolumeSizes(time.Now), volumes), `notice: volume/db: its files take 16Mi, and "pg/wal" has 12Mi of that. `)

	if err := os.MkdirAll(dir+"/1/2/3/4/5/6/7/8/9", 0o700); err != nil {
		t.Fatal(err)
	}
	reads(t, checkVolumes(t, VolumeSizes(time.Now), volumes))
}
