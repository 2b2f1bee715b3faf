package facts

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"starling.dev/starling/feature/diagnose/rules/storage"
	"starling.dev/starling/feature/volumes"
	"starling.dev/starling/lifecycle/finding"
)

func TestOnlyTheLossOfADatabaseWarns(t *testing.T) {
	for name, c := range map[string]struct {
		file     string
		uptime   time.Duration
		restarts int64
		want     finding.Severity
	}{
		"under its server":   {"PG_VERSION", time.Hour, 0, finding.Warning},
		"with a crash":       {"pg/PG_VERSION", 0, 1, finding.Warning},
		"at a planned start": {"PG_VERSION", 0, 0, finding.Notice},
		"a spool":            {"queue/mail", time.Hour, 0, finding.None},
	} {
		now, u := time.Unix(1e9, 0), volumes.Usage{Dir: t.TempDir()}
		v := heldVolume{Volume: storage.Volume{Mounts: []storage.Mount{{}}}, writers: []runningContainer{{}}}
		file := filepath.Join(u.Dir, c.file)
		if err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o700), os.WriteFile(file, nil, 0o600)); err != nil {
			t.Fatal(err)
		}
		look := readVolume(v, u, volumeLook{}, now)

		if err := errors.Join(os.RemoveAll(u.Dir), os.Mkdir(u.Dir, 0o700), os.Chtimes(u.Dir, now, now)); err != nil {
			t.Fatal(err)
		}
		v.writers[0].Age, v.writers[0].restarts = c.uptime, c.restarts
		for i, want := range []finding.Severity{c.want, c.want, finding.None} {
			look = readVolume(v, u, look, now.Add(time.Duration(i)*30*time.Minute))
			if found := storage.VolumeRules.Judge(look.Volume); finding.Worst(found) != want {
				t.Errorf("%s, look %d: got %v, want %q", name, i, found, want)
			}
		}
	}
}

func TestASnapshotDoesNotCountAsData(t *testing.T) {
	look := readVolume(heldVolume{}, volumes.Usage{Used: 500}, volumeLook{}, time.Time{})
	if got := readVolume(heldVolume{}, volumes.Usage{Used: 990, Snapshot: true}, look, time.Time{}).Used; got != 500 {
		t.Errorf("the data takes %d bytes", got)
	}
}

func TestADiskThatHangsKeepsItsFactsAndIsNotReadAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var reads diskReads[string, int]
		keys, count := []string{"good", "bad", "good"}, func(_ string, earlier int) int { return earlier + 1 }
		reads.run(t.Context(), keys, count)
		reads.run(t.Context(), keys, func(key string, earlier int) int {
			if key == "bad" {
				<-t.Context().Done()
			}
			return earlier + 1
		})

		<-time.After(diskHangsAfter)
		values, hung := reads.run(t.Context(), keys, count)
		if values["good"] != 3 || values["bad"] != 1 || !slices.Equal(hung, []string{"bad"}) {
			t.Errorf("got %v, and %v hang", values, hung)
		}
	})
}
