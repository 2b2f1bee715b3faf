package store

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"

	"starling.dev/starling/internal/fsync"
)

// walKeeper tracks and syncs Badger's write-ahead logs. Badger creates each log as a sparse
// file, writes to it through a memory map, and does not sync its directory. So the keeper
// allocates the blocks of a new log in advance, because a full disk would otherwise end the
// process with SIGBUS. It also syncs the directory before the first commit in a new log is
// acknowledged.
//
// Known limit: if another program takes the last free space during a compaction, the process still
// ends with SIGBUS. Nothing acknowledged is lost.
//
// Badger's own sync would include the value log at each commit, which is empty here.
type walKeeper struct {
	dir  string
	log  *os.File // the newest log; nil before the first one
	next int      // number of the next log
	used int64    // at most this much was written to the newest log
	// allocated means that the newest log has all its blocks, even if the disk fills up.
	allocated bool
}

// walBytes is the most that Badger can write to one log. A log is full at memTableSize, and
// one more transaction of at most 15% of that may follow.
const walBytes = memTableSize + memTableSize/4

// dropUnbegun removes empty logs that a crash left behind. Badger creates a log before it
// sets its size, and refuses to open a database if it was stopped between the two. An empty
// log contains no commits, because a commit is acknowledged only after its log is synced,
// size included.
func dropUnbegun(dir string) error {
	entries, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil // a new database
	}
	if err != nil {
		return fmt.Errorf("list logs: %w", err)
	}
	for _, e := range entries {
		if ext := filepath.Ext(e.Name()); ext != ".mem" && ext != ".vlog" {
			continue
		}
		info, err := e.Info()
		if err == nil && info.Size() == 0 {
			err = os.Remove(filepath.Join(dir, e.Name()))
		}
		if err != nil {
			return fmt.Errorf("remove empty log: %w", err)
		}
	}
	return nil
}

func newWALKeeper(dir string) (*walKeeper, error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, fmt.Errorf("list write-ahead logs: %w", err)
	}
	k := &walKeeper{dir: dir, next: 1}
	for _, e := range entries {
		name, ok := strings.CutSuffix(e.Name(), ".mem")
		if n, err := strconv.Atoi(name); ok && err == nil {
			k.next = max(k.next, n)
		}
	}
	return k, k.follow()
}

// sync makes the last transaction durable. All of it is in the newest log, since Badger
// begins a new log only before a transaction.
func (k *walKeeper) sync() error {
	if err := k.follow(); err != nil {
		return err
	}
	if err := unix.Fdatasync(int(k.log.Fd())); err != nil {
		return fmt.Errorf("sync write-ahead log: %w", err)
	}
	return nil
}

func (k *walKeeper) close() error {
	if k == nil || k.log == nil {
		return nil
	}
	return k.log.Close()
}

// follow prepares the logs that Badger began since the last call. It costs one failed stat
// if there are none.
func (k *walKeeper) follow() error {
	began := false
	for {
		err := k.open(filepath.Join(k.dir, fmt.Sprintf("%05d.mem", k.next)))
		if errors.Is(err, fs.ErrNotExist) {
			break
		}
		if err != nil {
			return fmt.Errorf("prepare write-ahead log: %w", err)
		}
		began = true
		k.used = 0
		k.next++
	}
	if !began {
		return nil
	}
	return fsync.Dir(k.dir)
}

// open replaces the current log with the one at path, and allocates its blocks.
func (k *walKeeper) open(path string) error {
	f, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		return err
	}
	err = k.close()
	k.log = f
	lacking := unix.Fallocate(int(f.Fd()), unix.FALLOC_FL_KEEP_SIZE, 0, walBytes)
	k.allocated = lacking == nil
	if errors.Is(lacking, unix.EOPNOTSUPP) || isFull(lacking) {
		return err // only the check of the disk before each commit remains
	}
	return errors.Join(err, lacking)
}

// holds reports whether a transaction of this size fits into the allocated blocks of the
// newest log, so that Badger doesn't begin a new one.
func (k *walKeeper) holds(size int64) bool { return k.allocated && k.used+size < memTableSize }
