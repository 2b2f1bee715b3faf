package store

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// Badger needs free space of its own. After a commit this is normalRoom, for the next
// write-ahead log and for the table made from the full memtable. Compactions need more,
// because they write their tables before they delete their inputs. That is at most the
// size of all tables, since no two compactions share an input.
const (
	openRoom   = 2 * memTableSize // replaying the logs writes them out as tables
	normalRoom = 4 * memTableSize
)

// space manages the disk's free space. The store's lock guards its fields.
type space struct {
	dir     string
	reserve string
	size    int64 // of the reserve file
	held    bool  // the reserve has its full size
	log     *slog.Logger
}

func newSpace(cfg Config) *space {
	return &space{
		dir:     cfg.Dir,
		reserve: filepath.Join(cfg.Dir, "reserve"),
		size:    cfg.ReserveBytes,
		log:     cfg.Logger,
	}
}

// prepareOpen checks that the disk has room for opening the database. If necessary it
// releases the reserve.
func (s *space) prepareOpen() error {
	fi, err := os.Stat(s.reserve)
	s.held = err == nil && fi.Size() == s.size
	free, err := s.makeRoom(openRoom)
	if err != nil {
		return err
	}
	return s.restore(free)
}

// makeRoom releases the reserve if less than need bytes are free. It fails if that is not enough.
// The blocks that a file system keeps for root count here, since a peer that can't start can't help to free any.
func (s *space) makeRoom(need int64) (free int64, err error) {
	free, kept, err := s.measure()
	if err != nil || free+kept >= need {
		return free, err
	}
	if !s.held {
		return free, s.full(need, free)
	}
	if err := s.release(); err != nil {
		return free, err
	}
	return s.makeRoom(need)
}

// prepareClose checks that the disk has room for the table made from the last memtable. If
// necessary it releases the reserve.
func (s *space) prepareClose(memtable int64) error {
	_, err := s.makeRoom(memtable*5/4 + 1<<20)
	return err
}

// afterClose allocates the reserve again if closing released it, since the next start may
// need it. There is room, because the log that became a table is gone.
func (s *space) afterClose() {
	if s.held {
		return
	}
	if err := s.allocate(); err != nil {
		_ = os.Remove(s.reserve)
		s.log.Warn("the disk is too full for the reserve", "dir", s.dir, "err", err)
	}
}

// admit checks, before anything is written, that the disk has room for a commit of this
// size and for everything that it can cause. Compactions write at most as much as tables.
func (s *space) admit(size int, tables int64) error {
	free, err := s.free()
	if err != nil {
		return err
	}
	if !s.held {
		if err := s.restore(free); err != nil {
			return err
		}
		if free, err = s.free(); err != nil {
			return err
		}
	}
	// A commit is written to the write-ahead log first and to a table later.
	need := normalRoom + tables + 2*int64(size)
	if free < need {
		return s.full(need, free)
	}
	return nil
}

// restore allocates the reserve again once there is ample room.
func (s *space) restore(free int64) error {
	if s.held || free < normalRoom+s.size {
		return nil
	}
	if err := s.allocate(); err != nil {
		_ = os.Remove(s.reserve)
		if isFull(err) {
			return nil // another program took the space; the next commit tries again
		}
		return fmt.Errorf("reserve disk space in %s: %w", s.reserve, err)
	}
	s.held = true
	return nil
}

func (s *space) allocate() error {
	f, err := os.OpenFile(s.reserve, os.O_CREATE|os.O_TRUNC|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	err = unix.Fallocate(int(f.Fd()), 0, 0, s.size)
	if errors.Is(err, unix.EOPNOTSUPP) {
		// A sparse file reserves nothing, and zeros may be compressed away. Such a file
		// system has no reserve.
		s.log.Warn("file system can't reserve disk space", "dir", s.dir)
		err = f.Truncate(s.size)
	}
	return errors.Join(err, f.Close())
}

func (s *space) release() error {
	s.held = false
	if err := os.Remove(s.reserve); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("release disk reserve: %w", err)
	}
	return nil
}

func (s *space) free() (int64, error) {
	free, _, err := s.measure()
	return free, err
}

// measure returns the bytes that are free for all users, and those that this process can use beyond them.
func (s *space) measure() (free, kept int64, err error) {
	var st unix.Statfs_t
	if err := unix.Statfs(s.dir, &st); err != nil {
		return 0, 0, fmt.Errorf("read free space of %s: %w", s.dir, err)
	}
	if own := min(st.Blocks/50, 4096); os.Geteuid() == 0 && st.Bfree > st.Bavail+own { // ext4 keeps these for itself
		kept = int64(st.Bfree-st.Bavail-own) * st.Bsize
	}
	return int64(st.Bavail) * st.Bsize, kept, nil
}

func (s *space) full(need, free int64) error {
	return fmt.Errorf("%w: %s has %d MiB free, %d MiB are needed; free some space there",
		ErrDiskFull, s.dir, free>>20, (need+1<<20-1)>>20)
}

func isFull(err error) bool {
	return errors.Is(err, unix.ENOSPC) || errors.Is(err, unix.EDQUOT)
}
