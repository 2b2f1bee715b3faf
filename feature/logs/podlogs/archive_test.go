package podlogs_test

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"starling.dev/starling/feature/logs"
	"starling.dev/starling/feature/logs/logtest"
)

func TestEndedLogsStayForADay(t *testing.T) {
	m := logtest.New(t, 1<<30)
	m.Say("web-0", "first stay")
	m.Remove("web-0")
	m.Ahead.Store(int64(23 * time.Hour))
	m.Say("web-0", "second stay")
	m.Remove("web-0")

	m.Restart()
	m.Expire()
	want(t, read(t, logs.Query{Key: shop}, m), "first stay", "second stay")

	m.Ahead.Store(int64(25 * time.Hour))
	m.Expire()
	want(t, read(t, logs.Query{Key: shop}, m), "second stay")
}

func TestEndedLogsGiveWayToAShortDisk(t *testing.T) {
	m := logtest.New(t, 1<<30)
	m.Say("web-0", "ended")
	m.Say("web-1", "running")
	m.Remove("web-0")

	m.Short.Store(true)
	m.Expire()
	want(t, read(t, logs.Query{Key: shop}, m), "running")
	if left, _ := os.ReadDir(filepath.Join(m.Config.StateDir, "ended")); len(left) > 0 {
		t.Errorf("%v is left", left)
	}
}

func TestTheLimitRemovesTheOldestAndCutsTheLargest(t *testing.T) {
	m := logtest.New(t, 16<<10) // four small files
	for _, pod := range []string{"web-0", "web-1", "web-2", "web-3"} {
		m.Say(pod, pod)
		m.Remove(pod)
	}
	for part := 1; part <= 9; part++ {
		m.Write("db-0", 1, part, logtest.Line(time.Now(), strings.Repeat("x", part)))
	}
	m.Remove("db-0")

	want(t, read(t, logs.Query{Key: shop}, m), "web-1", "web-2", "web-3", "xxxxxxxxx")
}

func FuzzDamagedEntriesOfTheArchive(f *testing.F) {
	f.Add([]byte(`{"Pod":{"Namespace":"shop","Name":"a"},"Bytes":-1}`), []byte("2026-03-14T15:00:00.000000000Z o p a\n\n"))
	f.Add([]byte(`{"Pod`), []byte("x"))
	f.Fuzz(func(t *testing.T, entry, segment []byte) {
		m := logtest.New(t, 1<<20)
		m.Say("web-0", "fine")
		m.Write("db-0", 1, 1, string(segment))
		m.Remove("db-0")
		files, _ := filepath.Glob(filepath.Join(m.Config.StateDir, "ended/*/pod.json"))
		for _, file := range files {
			if err := os.WriteFile(file, entry, 0o600); err != nil {
				t.Fatal(err)
			}
		}

		m.Restart()
		if got := read(t, logs.Query{Key: shop, Tail: 1 << 20}, m); !strings.Contains(strings.Join(got, "\n"), "fine") {
			t.Errorf("got %q", got)
		}
	})
}

func TestAMachineThatLeavesErasesEndedLogs(t *testing.T) {
	m := logtest.New(t, 1<<30)
	m.Say("web-0", "ended")
	m.Remove("web-0")

	m.Restart()
	m.Erase()
	m.Restart()
	want(t, read(t, logs.Query{Key: shop}, m))
}

func TestAPassingErrorErasesNoEndedLogs(t *testing.T) {
	m := logtest.New(t, 1<<30)
	m.Say("web-0", "ended")
	m.Remove("web-0")
	files, _ := filepath.Glob(filepath.Join(m.Config.StateDir, "ended/*/pod.json"))
	if err := errors.Join(os.Rename(files[0], files[0]+".aside"), os.Mkdir(files[0], 0o700)); err != nil {
		t.Fatal(err)
	}

	m.Restart()
	m.Expire()
	if err := errors.Join(os.Remove(files[0]), os.Rename(files[0]+".aside", files[0])); err != nil {
		t.Fatal(err)
	}
	want(t, read(t, logs.Query{Key: shop}, m), "ended")
}

func TestALastingErrorDoesNotRereadTheArchive(t *testing.T) {
	m := logtest.New(t, 1<<30)
	for _, pod := range []string{"web-0", "web-1"} {
		m.Say(pod, pod)
		m.Remove(pod)
	}
	files, _ := filepath.Glob(filepath.Join(m.Config.StateDir, "ended/*/pod.json"))
	if err := errors.Join(os.Rename(files[0], files[0]+".aside"), os.Mkdir(files[0], 0o700)); err != nil {
		t.Fatal(err)
	}
	m.Restart()
	m.Expire()
	m.Expire()

	// Reading either description now would change the result.
	if err := errors.Join(os.Remove(files[0]), os.Rename(files[0]+".aside", files[0]), os.Remove(files[1])); err != nil {
		t.Fatal(err)
	}
	want(t, read(t, logs.Query{Key: shop}, m), "web-1")

	m.Ahead.Store(int64(time.Hour))
	want(t, read(t, logs.Query{Key: shop}, m), "web-0", "web-1")
}
