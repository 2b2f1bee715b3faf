package store

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"

	"github.com/dgraph-io/badger/v4"

	"starling.dev/starling/crdt"
	"starling.dev/starling/internal/fsync"
)

const highWaterName = "highwater"

// Probe returns [ErrDiskFailed] if the disk of a data directory has failed. It causes no I/O.
func Probe(dir string) error {
	if err := fsync.Probe(filepath.Join(dir, highWaterName)); err != nil {
		return fmt.Errorf("%w: %w", ErrDiskFailed, err)
	}
	return nil
}

// Store is an open data directory. All methods may be called concurrently. Commits run one
// after the other.
type Store struct {
	log  *slog.Logger
	db   *badger.DB
	lock *dirLock

	// gate keeps the database open while a read runs. It is locked before mu.
	gate sync.RWMutex
	// still means that the database was opened without compaction, because the disk has no
	// room for it. Written under gate and mu.
	still      atomic.Bool
	compactors compactors

	// saving is held while a checkpoint is written or dropped. It is locked before gate.
	saving sync.Mutex

	mu   sync.Mutex // guards the fields below
	last meta       // as of the last commit
	// firsts holds the first entry of each actor's last batch. It is nil until Recover has
	// read them. A batch that begins later is new and needs no lookup.
	firsts    map[crdt.ActorID]uint64
	wal       *walKeeper
	space     *space
	highWater *highWater
	broken    error   // why the store refuses commits
	verdict   Verdict // as found by Open
	metaErr   error   // why Open could not read the record of the last commit
	closed    bool
}

// Open opens the data directory, and creates it if it does not exist. It rolls back an
// unfinished commit. It returns [ErrInUse], [ErrFormat], [ErrOlder] or [ErrCopied] for a directory
// that it refuses and does not change, and [ErrDiskFull] if there is no room.
func Open(cfg Config) (_ *Store, err error) {
	if err := cfg.validate(); err != nil {
		return nil, err
	}
	cfg = cfg.withDefaults()
	if err := os.MkdirAll(cfg.Dir, 0o700); err != nil {
		return nil, fmt.Errorf("make data directory: %w", err)
	}
	if err := fsync.Dir(filepath.Dir(cfg.Dir)); err != nil {
		return nil, err
	}
	lock, err := lockDir(cfg.Dir)
	if err != nil {
		return nil, err
	}
	s := &Store{log: cfg.Logger, lock: lock, space: newSpace(cfg)}
	s.compactors.store = s
	if err := s.open(cfg); err != nil {
		if isFull(err) {
			err = fmt.Errorf("%w: %w", ErrDiskFull, err)
		}
		return nil, errors.Join(err, s.Close())
	}
	return s, nil
}

func (s *Store) open(cfg Config) error {
	if err := checkFormat(cfg); err != nil {
		return err
	}
	if err := s.space.prepareOpen(); err != nil {
		return err
	}
	if err := s.lock.sign(); err != nil {
		return err
	}
	if err := s.openDB(compactNow); err != nil {
		return err
	}
	if err := s.rollBack(); err != nil {
		return err
	}
	return s.openMarks(filepath.Join(cfg.Dir, highWaterName))
}

// openDB opens the database. It disables compaction if the disk has no room for it.
func (s *Store) openDB(when compaction) error {
	dir := filepath.Join(s.space.dir, "db")
	tables, err := tableBytes(dir)
	if err != nil {
		return err
	}
	free, err := s.space.free()
	if err != nil {
		return err
	}
	s.still.Store(free < normalRoom+tables)
	if err := dropUnbegun(dir); err != nil {
		return err
	}
	s.compactors.running = when == compactInBackground && !s.still.Load()
	if when == compactNow && !s.still.Load() {
		if err := compactIfDue(dir, s.log); err != nil {
			return fmt.Errorf("open database %s: %w", dir, err)
		}
	}
	db, err := badger.Open(badgerOptions(dir, s.log, s.compactors.running))
	if err != nil {
		return fmt.Errorf("open database %s: %w", dir, err)
	}
	s.db = db
	// This syncs the head of the value log once. The value log stays empty.
	if err := db.Sync(); err != nil {
		return fmt.Errorf("sync database %s: %w", dir, err)
	}
	s.wal, err = newWALKeeper(dir)
	return err
}

// reopenDB closes the database and opens it again, like openDB. The caller holds gate and mu, or is the
// only user of the store.
func (s *Store) reopenDB(when compaction) error {
	if err := errors.Join(s.wal.close(), s.db.Close()); err != nil {
		return fmt.Errorf("close database to open it again: %w", err)
	}
	return s.openDB(when)
}

// stir reopens a still database once the disk has room.
func (s *Store) stir() error {
	s.gate.Lock()
	defer s.gate.Unlock()
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.usable(); err != nil || !s.still.Load() {
		return err
	}
	free, err := s.space.free()
	if err != nil || free < normalRoom+s.tables() {
		return err
	}
	if err := s.reopenDB(compactNow); err != nil {
		return s.fail(err)
	}
	return nil
}

// tables returns the size of all tables, which is the most that compactions write.
func (s *Store) tables() int64 {
	n := int64(0)
	for _, level := range s.db.Levels() {
		n += level.Size
	}
	return n
}

// openMarks reads the record of the last commit and the high-water file, and compares them.
func (s *Store) openMarks(path string) error {
	s.last, s.metaErr = s.readMeta()
	h, found, missing, err := openHighWater(path)
	if err != nil {
		return err
	}
	s.highWater = h
	have := s.last.mark
	s.verdict = judge(have, found, missing)
	if s.verdict.State == Clean && have.commit > found.commit {
		// The next commit may tear the last one, which the file must contain by then.
		return h.write(have)
	}
	// The next commit's number must be above both, or the older of the two slots would win.
	s.last.mark.commit = max(have.commit, found.commit)
	return nil
}

// readMeta reads the record of the last commit. A new database has none. If the record
// can't be read, the high-water file still shows that there was one.
func (s *Store) readMeta() (m meta, err error) {
	err = s.db.View(func(txn *badger.Txn) error {
		value, err := readValue(txn, metaKey())
		if value != nil {
			m, err = parseMeta(value)
		}
		return err
	})
	if err != nil {
		return meta{}, fmt.Errorf("%w: read the record of the last commit: %w", ErrDamaged, err)
	}
	return m, nil
}

// trimAbove is the number of bytes that Recover may read without reopening the database.
const trimAbove = 16 << 20

// trim reopens a database that was read in full. Each table that was read stays mapped, and
// would otherwise add to the memory of this process. Reopening takes some tens of
// milliseconds. If the disk has no room, trim does nothing.
func (s *Store) trim() error {
	if free, err := s.space.free(); err != nil || free < normalRoom {
		return err
	}
	return s.reopenDB(compactNow)
}

// Close waits for running reads and closes the store. It may be called more than once.
//
// If the disk has no room for the last table, Close returns [ErrDiskFull] and the store
// stays open. The caller may close it once there is room. The same goes for a disk that has
// failed, with the error of [Probe]: Badger would try to write the table for ever. A process that ends without
// closing the store loses nothing.
func (s *Store) Close() error {
	s.gate.Lock()
	defer s.gate.Unlock()
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return nil
	}
	if s.db != nil {
		if err := Probe(s.space.dir); err != nil {
			return fmt.Errorf("close database: %w", err)
		}
		if err := s.space.prepareClose(s.memtable()); err != nil {
			return fmt.Errorf("close database: %w", err)
		}
	}
	s.closed = true
	s.compactors.close()
	var errs []error
	if s.db != nil {
		errs = append(errs, s.wal.close(), s.db.Close())
		s.space.afterClose()
	}
	if s.highWater != nil {
		errs = append(errs, s.highWater.close())
	}
	if err := errors.Join(append(errs, s.lock.release())...); err != nil {
		return fmt.Errorf("close store: %w", err)
	}
	return nil
}

// memtable returns the most that closing the database writes.
func (s *Store) memtable() int64 {
	if s.wal == nil {
		return 0
	}
	return s.wal.used
}

// Use [errors.Is] to test for these errors. The returned errors wrap them in a sentence
// that says what is wrong, where, and what to do.
var (
	// ErrInUse means that another process has the directory open.
	ErrInUse = errors.New("data directory is in use")
	// ErrFormat means that a newer version of the program wrote the directory, or that it
	// is not a data directory. Nothing in it was changed.
	ErrFormat = errors.New("data directory has an unknown format")
	// ErrOlder means that an older version of the program wrote the directory, which this one
	// can't read. Nothing in it was changed.
	ErrOlder = errors.New("data directory has an older format")
	// ErrCopied means that the directory belongs to another machine. Nothing was changed.
	ErrCopied = errors.New("data directory belongs to another machine")
	// ErrDiskFull means that the disk has no room. Unless the error is also ErrBroken,
	// nothing was written, and the caller may retry the commit later.
	ErrDiskFull = errors.New("disk is full")
	// ErrDiskFailed means that the file system has stopped, or has become read-only.
	ErrDiskFailed = errors.New("disk has failed")
	// ErrBroken means that a commit failed midway. Only reopening shows what is on disk.
	ErrBroken = errors.New("store is broken until it is reopened")
	// ErrClosed means that the store was closed.
	ErrClosed = errors.New("store is closed")
	// ErrDamaged means that stored bytes do not match their checksum.
	ErrDamaged = errors.New("stored bytes are damaged")
	// ErrInvalid means that the commit is malformed. Nothing was written.
	ErrInvalid = errors.New("commit is invalid")
)
