//go:build system

package store

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"

	"starling.dev/starling/crdt"
	"starling.dev/starling/peer/store/storetest"
)

// smallDisk mounts a small file system that a test can fill up.
func smallDisk(t *testing.T, mib int) string {
	t.Helper()
	if os.Getuid() != 0 {
		t.Skip("mounting a small file system needs root")
	}
	dir := t.TempDir()
	if err := unix.Mount("tmpfs", dir, "tmpfs", 0, fmt.Sprintf("size=%dm", mib)); err != nil {
		t.Fatalf("mount: %v", err)
	}
	t.Cleanup(func() {
		if err := unix.Unmount(dir, unix.MNT_DETACH); err != nil {
			t.Errorf("unmount: %v", err)
		}
	})
	return dir
}

func fullConfig(disk string) Config {
	cfg := testConfig(filepath.Join(disk, "store"))
	cfg.ReserveBytes = defaultReserve
	return cfg
}

// fillDisk takes all free space except left bytes, as another program might.
func fillDisk(t *testing.T, disk string, left int64) (free func()) {
	t.Helper()
	avail := freeBytes(t, disk)
	path := filepath.Join(disk, "filler")
	f, err := os.OpenFile(path, os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	fi, err := f.Stat()
	if err != nil {
		t.Fatal(err)
	}
	if err := unix.Fallocate(int(f.Fd()), 0, fi.Size(), avail-left); err != nil {
		t.Fatalf("fill: %v", err)
	}
	return func() {
		if err := os.Remove(path); err != nil {
			t.Fatal(err)
		}
	}
}

func freeBytes(t *testing.T, disk string) int64 {
	t.Helper()
	n, err := (&space{dir: disk}).free()
	if err != nil {
		t.Fatal(err)
	}
	return n
}

// If other programs fill the disk, the store still takes small commits while its log has
// room. Then it refuses commits until there is space, and resumes by itself.
func TestFullDiskStopsWritesAndResumes(t *testing.T) {
	disk := smallDisk(t, 128)
	s := mustOpen(t, fullConfig(disk))
	free := fillDisk(t, disk, 0)
	mustCommit(t, s, one(1))
	last := commitUntilFull(t, s, 1)
	if last < 10 {
		t.Fatalf("the log took %d entries on a full disk", last)
	}
	for ; s.Ready() == nil; last++ {
		mustCommit(t, s, one(last+1))
	}
	if err := s.Ready(); !errors.Is(err, ErrDiskFull) || errors.Is(err, ErrBroken) {
		t.Fatalf("ready on a full disk: %v", err)
	}
	if got, err := s.Batches(storetest.Actor(1), 1, 1); err != nil || len(got) != 1 {
		t.Fatalf("read on a full disk: %d batches, %v", len(got), err)
	}
	free()
	mustCommit(t, s, one(last+1))
	if r, all := mustRecover(t, s); !r.Sound() || r.Entries != int(last)+1 {
		t.Fatalf("%+v, %d batches", r, len(all))
	}
}

// A store that has no room to close can be closed later, and the same process can reopen
// it.
func TestCloseWaitsForRoom(t *testing.T) {
	disk := smallDisk(t, 128)
	cfg := fullConfig(disk)
	s := mustOpen(t, cfg)
	mustCommit(t, s, one(1))
	if err := os.Remove(filepath.Join(cfg.Dir, "reserve")); err != nil {
		t.Fatal(err)
	}
	free := fillDisk(t, disk, 0)
	if err := s.Close(); !errors.Is(err, ErrDiskFull) {
		t.Fatalf("close without room: %v", err)
	}
	free()
	mustClose(t, s)
	s = mustOpen(t, cfg)
	if r, all := mustRecover(t, s); !r.Sound() || len(all) != 1 {
		t.Fatalf("%+v, %d batches", r, len(all))
	}
}

// A process that ended while the disk was full can start again with the help of the
// reserve, and read the store.
func TestOpenOnAFullDisk(t *testing.T) {
	disk := smallDisk(t, 128)
	cfg := fullConfig(disk)
	s := mustOpen(t, cfg)
	mustCommit(t, s, one(1))
	fillDisk(t, disk, 0)
	mustClose(t, s)
	fillDisk(t, disk, 0)

	s = mustOpen(t, cfg)
	if r, all := mustRecover(t, s); !r.Sound() || len(all) != 1 {
		t.Fatalf("%+v, %d batches", r, len(all))
	}
	mustCommit(t, s, one(2))
	mustClose(t, s)
	fillDisk(t, disk, 0)
	if _, err := Open(cfg); !errors.Is(err, ErrDiskFull) {
		t.Fatalf("open without room and without reserve: %v", err)
	}
}

func TestNoRoomForNewStore(t *testing.T) {
	disk := smallDisk(t, 8)
	if _, err := Open(fullConfig(disk)); !errors.Is(err, ErrDiskFull) {
		t.Fatalf("open: %v", err)
	}
}

// When the store refuses the last commit, Badger's writes in progress must still find room,
// or the process would end with SIGBUS. A larger disk has more tables when it is full, and
// larger compactions.
func TestStoreFillsTheDiskItself(t *testing.T) {
	for _, mib := range []int{128, 224, 352} {
		t.Run(fmt.Sprintf("%d MiB", mib), func(t *testing.T) {
			cfg := fullConfig(smallDisk(t, mib))
			s := mustOpen(t, cfg)
			seq := commitUntilFull(t, s, 0)
			mustClose(t, s)
			s = mustOpen(t, cfg)
			seq = commitUntilFull(t, s, seq)
			if r, all := mustRecover(t, s); !r.Sound() || uint64(2*len(all)) != seq {
				t.Fatalf("%+v, %d batches for %d entries", r, len(all), seq)
			}
		})
	}
}

// commitUntilFull commits until the disk is full, and returns the last stored entry.
func commitUntilFull(t *testing.T, s *Store, seq uint64) uint64 {
	t.Helper()
	for {
		batch := storetest.Batch(storetest.Actor(1), seq+1, 2, 100_000)
		err := s.Commit(crdt.Commit{Batches: []crdt.Batch{batch}})
		if errors.Is(err, ErrDiskFull) && !errors.Is(err, ErrBroken) {
			return seq
		}
		if err != nil {
			t.Fatalf("after %d entries: %v", seq, err)
		}
		seq += 2
	}
}

// Opening the database on a full disk must not start a compaction. Once there is room, the
// store compacts again.
func TestNothingIsCompactedWithoutRoom(t *testing.T) {
	disk := smallDisk(t, 352)
	cfg := fullConfig(disk)
	s := mustOpen(t, cfg)
	seq := commitUntilFull(t, s, 0)
	mustClose(t, s)
	free := fillDisk(t, disk, openRoom+1<<20)

	s = mustOpen(t, cfg)
	if !s.still.Load() {
		t.Fatal("the database compacts on a full disk")
	}
	for range 3 {
		mustCommit(t, s, crdt.Commit{Batches: []crdt.Batch{storetest.Batch(storetest.Actor(1), seq+1, 2, 1000)}})
		seq += 2
	}
	if !s.still.Load() {
		t.Fatal("the database compacts on a full disk that is being mended")
	}
	free()
	if err := unix.Mount("", disk, "", unix.MS_REMOUNT, "size=1g"); err != nil {
		t.Fatal(err)
	}
	mustCommit(t, s, crdt.Commit{Batches: []crdt.Batch{storetest.Batch(storetest.Actor(1), seq+1, 2, 1000)}})
	if s.still.Load() {
		t.Fatal("there is room, and the database does not compact")
	}
	if r, all := mustRecover(t, s); !r.Sound() || uint64(2*len(all)) != seq+2 {
		t.Fatalf("%+v, %d batches for %d entries", r, len(all), seq)
	}
}

func TestOpenUsesTheBlocksOfRoot(t *testing.T) {
	base := smallDisk(t, 300)
	image, disk := base+"/image", base+"/mnt"
	run(t, "truncate", "--size=256M", image)
	run(t, "mkfs.ext4", "-q", "-m", "30", image)
	mountImage(t, image, disk)
	cfg := fullConfig(disk)
	mustClose(t, mustOpen(t, cfg))
	fillDisk(t, disk, -2*defaultReserve)
	mustClose(t, mustOpen(t, cfg))
}

// Each start leaves a table, so some start finds a compaction due. Badger would run it up to a second
// later, and die of SIGBUS if the disk had filled up by then.
func TestNoCompactionIsLeftForAfterTheStart(t *testing.T) {
	disk := smallDisk(t, 128)
	cfg := fullConfig(disk)
	for seq := uint64(1); seq <= 8; seq++ {
		s := mustOpen(t, cfg)
		if n := s.db.Levels()[0].NumTables; n >= compactAt {
			t.Fatalf("start %d leaves %d tables to compact", seq, n)
		}
		free := fillDisk(t, disk, 0)
		mustCommit(t, s, one(seq))
		free()
		mustClose(t, s)
	}
	if r, all := mustRecover(t, mustOpen(t, cfg)); !r.Sound() || len(all) != 8 {
		t.Fatalf("%+v, %d batches", r, len(all))
	}
}
