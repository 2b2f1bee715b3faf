//go:build system

package volumes

import (
	"context"
	"errors"
	"os"
	"testing"

	"golang.org/x/sys/unix"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/volume/record"
)

// tick takes the snapshots of one minute.
func (m *machine) tick() {
	for _, homes := range m.dueHomes(m.t.Context()) {
		m.takeTimed(m.t.Context(), homes)
	}
	for _, n := range m.names.Range {
		n.(*volumeDir).pace = pace{} // the tests don't wait, and their computer may be slow
	}
}

func (m *machine) snapshots(key api.Key) []Timed {
	return m.History(func(other api.Key) bool { return other == key })
}

// settle waits until the volumes' files are old enough to count as unchanged.
func (m *machine) settle(key api.Key) {
	m.await("a look finds no change", func() bool {
		before := m.pauses
		m.tick()
		return m.pauses == before && len(m.snapshots(key)) > 0
	})
}

func forEachLayout(t *testing.T, size int64, test func(t *testing.T, size int64)) {
	t.Run("in the pool", func(t *testing.T) { test(t, 0) })
	t.Run("with a size", func(t *testing.T) { test(t, size) })
}

func TestVolumeGoesBackToATimedSnapshot(t *testing.T) {
	forEachLayout(t, 100<<20, func(t *testing.T, size int64) {
		m := newMachine(t, "2G")
		key, dir := m.add("db", size)
		must(t, os.WriteFile(dir+"/rows", []byte("all"), 0o600))
		m.tick()
		must(t, os.WriteFile(dir+"/rows", []byte("none"), 0o600))
		m.tick()
		m.restart()

		name, err := Duplicate(t.Context(), m.Store, key, m.snapshots(key)[0].Name, key)
		must(t, err)

		k := m.name(key).disk(&record.Data{Name: name})
		must(t, k.open())
		earlier, _ := os.ReadFile(k.data() + "/rows")
		if live, _ := os.ReadFile(dir + "/rows"); string(earlier) != "all" || string(live) != "none" {
			t.Errorf("the copy has %q, and the volume %q", earlier, live)
		}
	})
}

func TestOnePauseCoversAProjectAndAQuietOneHasNone(t *testing.T) {
	m := newMachine(t, "2G")
	db, rows := m.add("db", 0)
	uploads, files := m.add("uploads", 100<<20)
	must(t, m.write(rows+"/table", 1))
	must(t, m.write(files+"/photo", 1))

	m.tick()
	if m.pauses != 1 || !m.snapshots(db)[0].Time.Equal(m.snapshots(uploads)[0].Time) {
		t.Errorf("%d pauses gave %+v and %+v", m.pauses, m.snapshots(db), m.snapshots(uploads))
	}

	m.settle(db)
	before := len(m.snapshots(uploads))
	must(t, m.write(rows+"/table", 1))
	m.tick()
	ofDB, ofUploads := m.snapshots(db), m.snapshots(uploads)
	if len(ofUploads) != before || !ofUploads[before-1].Until.Equal(ofDB[len(ofDB)-1].Time) {
		t.Errorf("after a change of only the first, the volumes have %+v and %+v", ofDB, ofUploads)
	}
}

func TestNoWriteFailsBeforeTheTimedSnapshotsAreGone(t *testing.T) {
	forEachLayout(t, 500<<20, func(t *testing.T, size int64) {
		m := newMachine(t, "1500M")
		key, dir := m.add("db", size)
		m.watch()
		for range 4 {
			must(t, m.write(dir+"/table", 100))
			m.tick()
		}
		if len(m.snapshots(key)) != 4 {
			t.Fatalf("the history is %+v", m.snapshots(key))
		}

		err := m.write(dir+"/table", 2000)

		info, _ := os.Stat(dir + "/table")
		if !errors.Is(err, unix.ENOSPC) || len(m.snapshots(key)) > 0 || info.Size() < 480<<20 {
			t.Errorf("after %dMi, the write ends with %v, and %d snapshots are left", info.Size()>>20, err, len(m.snapshots(key)))
		}
	})
}

func TestSizeLimitsAVolumeWithAHistory(t *testing.T) {
	m := newMachine(t, "2G")
	key, dir := m.add("db", 100<<20)
	must(t, m.write(dir+"/table", 10))
	m.tick()
	must(t, m.write(dir+"/table", 95))

	m.yield(t.Context(), m.shelves()[0])

	if err := m.write(dir+"/more", 10); !errors.Is(err, unix.ENOSPC) || len(m.snapshots(key)) > 0 {
		t.Errorf("writing beyond the size: %v, with %d snapshots", err, len(m.snapshots(key)))
	}
}

func TestHistoryYieldsToAnotherVolumeButNotToAFork(t *testing.T) {
	m := newMachine(t, "2G")
	key, dir := m.add("db", 0)
	for range 4 {
		must(t, m.write(dir+"/table", 100))
		m.tick()
	}
	size := sizeOfImage(disk(m.Dir).spare() + 100<<20)

	if _, err := m.copyPast(t.Context(), key, m.snapshots(key)[0].Name, api.Key{Namespace: "fork", Name: "db"}, 0, markAside); err != nil {
		t.Fatal(err)
	}
	kept := len(m.snapshots(key))
	m.add("large", size)

	if left := len(m.snapshots(key)); kept != 4 || left == 4 || left == 0 {
		t.Errorf("%d snapshots are left after the fork, and %d after the new volume", kept, left)
	}
}

func TestFieldTurnsAHistoryOff(t *testing.T) {
	m := newMachine(t, "2G")
	key, dir := m.add("db", 0)
	must(t, m.write(dir+"/table", 1))
	m.tick()

	m.states[key].Fields = api.Fields{"spec.history": api.Str("0s")}
	m.thinAll(t.Context())
	m.tick()

	if list := m.snapshots(key); len(list) > 0 {
		t.Errorf("the history is %+v", list)
	}
}

func TestAFormerHomeKeepsItsHistoryUnlessTheNamespaceRulesItOut(t *testing.T) {
	for _, ruledOut := range []bool{false, true} {
		m := newMachine(t, "16G")
		key, dir := m.add("db", 0)
		must(t, m.write(dir+"/table", 1))
		m.tick()
		must(t, m.name(key).update(0, func(r *record.Record) error {
			r.Data[0].Role, r.Data[0].Users = record.Copy, nil
			return nil
		}))
		m.Known = func(ctx context.Context, key api.Key) Known {
			known := m.known(ctx, key)
			known.Surplus, known.RuledOut = true, ruledOut
			return known
		}

		must(t, m.Tidy(t.Context(), surplusKept))

		if _, gone := os.Stat(dir + "/table"); (gone != nil) != ruledOut || (len(m.snapshots(key)) == 0) != ruledOut {
			t.Errorf("ruled out: %t; the file: %v; the history: %v", ruledOut, gone, m.snapshots(key))
		}
	}
}

func TestPodsGoOnWhenAPauseEndsAlthoughItsWorkDoesNot(t *testing.T) {
	m := newMachine(t, "1G")
	ctx, end := context.WithCancel(t.Context())

	err := m.Store.pause(ctx, []string{"pod"}, func(context.Context) error {
		end()
		return m.write(m.root+"/file", 1) // it waits for the pods
	})

	if err == nil {
		t.Error("the work counts as done in the pause")
	}
}
