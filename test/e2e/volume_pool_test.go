//go:build system

package e2e

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"starling.dev/starling/feature/containers/oci"
	"starling.dev/starling/internal/syncs"
)

// growUntilFull appends to a file, slowly enough for a rented machine, until the disk is full. No accepted write may be lost.
func growUntilFull(t *testing.T, file string, after func(mib int)) {
	t.Helper()
	f, err := os.OpenFile(file, os.O_WRONLY|os.O_CREATE, 0o600)
	check(t, err)
	defer f.Close()

	for mib := 0; err == nil && syncs.After(t.Context(), 4*time.Millisecond); mib++ {
		_, err = io.CopyN(f, rand.Reader, 1<<20)
		after(mib)
	}
	if lost := f.Sync(); lost != nil || !errors.Is(err, unix.ENOSPC) {
		t.Fatalf("writing %s ends with %v, and syncing it with %v", file, err, lost)
	}
}

// keepers returns the number of processes that keep the pool of a data directory in the place of its peer.
func keepers(t *testing.T, data string) string {
	return finish(t, exec.Command("pgrep", "-cf", "^[^ ]* deputy "+data)).out
}

// A full disk costs a database its history first, and no write that was accepted. That also holds while no peer runs.
func TestAFullDiskCostsTheHistoryAndNoWrite(t *testing.T) {
	c, dir := withExt4(t, 2<<30)
	c.apply(t, 1, "alice", postgres.spec("type: directory"))
	pg := c.writer(t, postgres, 1)
	c.moveTo(t, "pg-0-data", "m2")
	home, data, peer := c.data(t, 1, "pg-0-data", "home").GetDir(), dir+"/2/data", c.lab.PID(2)
	untilWithin(t, 3*time.Minute, "it has a history", func() bool {
		index, _ := filepath.Glob(home + "/../history/index.json")
		return len(index) > 0
	})

	growUntilFull(t, home+"/upload", func(int) {})
	if _, err := os.Stat(home + "/../history/index.json"); err == nil || c.lab.PID(2) != peer {
		t.Error("a write has failed before the history was gone, or the peer has ended")
	}
	check(t, os.Remove(home+"/upload"))
	pg.keepsAll(t, "a full pool")

	check(t, c.lab.KillPeer(2))
	until(t, "a deputy keeps the pool", func() bool { return keepers(t, data) == "1\n" })
	until(t, "the space is back", func() bool {
		var s unix.Statfs_t
		return unix.Statfs(data, &s) == nil && int64(s.Bavail)*s.Bsize > 1<<30
	})
	growUntilFull(t, data+"/other", func(mib int) {
		if mib == 100 {
			check(t, os.WriteFile(home+"/unsynced", make([]byte, 50<<20), 0o600))
		}
	})
	growUntilFull(t, home+"/unsynced", func(int) {})
	check(t, os.Remove(data+"/other"))
	check(t, os.Remove(home+"/unsynced"))

	check(t, c.lab.Start(t.Context(), 2))
	until(t, "the deputy has ended", func() bool { return keepers(t, data) == "0\n" })
	pg.keepsAll(t, "a full disk without a peer")
}

// The pods that a peer has paused for a snapshot go on if it is killed, also if no peer follows.
func TestAPauseEndsWithItsPeer(t *testing.T) {
	c := need(t)
	c.apply(t, 1, "alice", postgres.spec("type: directory"))
	pg := c.writer(t, postgres, 1)
	c.moveTo(t, "pg-0-data", "m2")
	pid := c.awaitReady(t, 1, c.podOf(t, "default", "pg")).number("containers.app.pid")
	cgroups := readFile(t, fmt.Sprintf("/proc/%d/cgroup", pid))
	pod := regexp.MustCompile(`(?m)^(?:\d+:freezer|0:):/([^/]+)/([^/]+)/`).FindStringSubmatch(string(cgroups))

	check(t, syscall.Kill(c.lab.PID(2), syscall.SIGSTOP))
	check(t, oci.Pause(t.Context(), pod[1], pod[2], true))
	check(t, c.lab.KillPeer(2))

	until(t, "the pod goes on", func() bool { return !isFrozen(pid) })
	check(t, c.lab.Start(t.Context(), 2))
	pg.keepsAll(t, "the end of its peer in a pause")
}

// A conversion gives a running database the size that it was created without, and keeps its rows, its copy and its history.
func TestADatabaseIsConverted(t *testing.T) {
	c := need(t)
	c.apply(t, 1, "alice", postgres.spec("copies: 1"))
	pg := c.writer(t, postgres, 1)
	untilWithin(t, 3*time.Minute, "it has a history", func() bool {
		return strings.Contains(c.must(t, 1, "volume", "history", "pg-0-data"), "timed snapshot")
	})
	says(t, c.must(t, 1, "volume", "convert", "pg-0-data"), "needs no conversion")
	before := time.Now()

	c.apply(t, 1, "alice", postgres.spec("copies: 1, size: 300Mi"))
	c.awaitSaid(t, 1, "peer volume convert", "why", "volume/pg-0-data")
	pg.keepsAll(t, "the new size")
	says(t, c.must(t, 2, "volume", "convert", "pg-0-data"), "is converted")

	pg.keepsAll(t, "the conversion")
	c.awaitReady(t, 1, "volume/pg-0-data")
	c.awaitCopy(t, "pg-0-data")
	says(t, c.must(t, 3, "volume", "history", "pg-0-data"), "timed snapshot")

	c.must(t, 1, "volume", "restore", "pg-0-data", "--at", before.Format(time.RFC3339))
	c.awaitReady(t, 1, "volume/pg-0-data")
	if restored := c.data(t, 1, "pg-0-data", "home"); restored.GetSize() != 300<<20 {
		t.Errorf("the data from before the conversion lacks the size: %v", restored)
	}
}
