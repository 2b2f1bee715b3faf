//go:build system

package mirror

import (
	"cmp"
	"os"
	"testing"

	"golang.org/x/sys/unix"
)

// A pod can replace a file with a device, and merely opening a watchdog reboots the machine. A pipe stands in for it.
func TestReplacedFileIsNotOpened(t *testing.T) {
	dir := t.TempDir()
	events, err := unix.InotifyInit1(unix.IN_NONBLOCK)
	defer unix.Close(events)
	err = cmp.Or(err, unix.Mkfifo(dir+"/f", 0o600))
	if _, failed := unix.InotifyAddWatch(events, dir+"/f", unix.IN_OPEN); err != nil || failed != nil {
		t.Fatal(err, failed)
	}
	opened := func() bool { n, _ := unix.Read(events, make([]byte, 4096)); return n > 0 }
	if f, _ := os.OpenFile(dir+"/f", unix.O_PATH, 0); f.Close() != nil || opened() {
		t.Skip("before Linux 6.10, inotify also reports O_PATH")
	}
	if _, err := OpenContent(dir, File{Path: "f"}, true); !Vanished(err) || opened() {
		t.Errorf("it was opened: %v", err)
	}
}

// A hole is not read, and it replaces the target's data.
func TestHugeHole(t *testing.T) {
	t.Setenv("TMPDIR", "/dev/shm") // syncing a disk would take most of the time
	from := t.TempDir()
	f, err := os.Create(from + "/f")
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if _, err := f.WriteAt([]byte("new"), 1<<42); cmp.Or(err, f.Truncate(1<<43)) != nil {
		t.Skip("the file system has no such files")
	}
	for _, journal := range []string{"clone", "", t.TempDir() + "/journal"} {
		to, got := &Target{Dir: t.TempDir()}, make([]byte, 6)
		old, _ := os.Create(to.Dir + "/f")
		defer old.Close()
		if old.WriteString("old"); journal == "clone" {
			_, err = to.Clone(t.Context(), from)
		} else if _, err = round(from, to, journal, whole); err == nil {
			err = to.Replay(journal)
		}
		if err = cmp.Or(err, readAt(old, got[:3], 0), readAt(old, got[3:], 1<<42)); err != nil || string(got) != "\x00\x00\x00new" {
			t.Errorf("%q: got %q, %v", journal, got, err)
		}
	}
}
