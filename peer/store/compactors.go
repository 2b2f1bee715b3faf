package store

import (
	"slices"
	"sync/atomic"
	"time"

	"github.com/dgraph-io/badger/v4"
)

// compaction says when a database that is being opened compacts its tables.
type compaction int

const (
	compactNow          compaction = iota // if it is due, and before the database is open
	compactInBackground                   // by Badger's compactors
	compactLater                          // after the next reopening
)

// restAfter is how long the compactors keep running after the last memtable was filled.
const restAfter = time.Minute

// compactors runs Badger's compactors only while they have work, since they wake the process 40 times a second. Badger
// starts them only when it opens a database, so each switch reopens it. The store's mu guards the fields, except due.
type compactors struct {
	store   *Store
	due     atomic.Bool // they don't run, and a level needs them
	running bool
	// timer calls rest while they run. nextLog is the number of the next write-ahead log as of its last reset.
	timer   *time.Timer
	nextLog int
}

// look notes whether the compactors are needed. The caller holds mu.
func (c *compactors) look() { c.due.Store(!c.running && c.haveWork()) }

func (c *compactors) haveWork() bool {
	return slices.ContainsFunc(c.store.db.Levels(), func(level badger.LevelInfo) bool { return level.Score >= 1 })
}

// startIfDue starts the compactors if they are needed. It does not wait for a read to end, since a later commit can start them too.
func (c *compactors) startIfDue() error {
	s := c.store
	if !c.due.Load() || !s.gate.TryLock() {
		return nil
	}
	defer s.gate.Unlock()
	s.mu.Lock()
	defer s.mu.Unlock()

	if c.running || !c.canReopen() {
		return nil
	}
	if err := s.reopenDB(compactInBackground); err != nil {
		return s.fail(err)
	}
	c.due.Store(false)
	c.restLater()
	return nil
}

// restLater makes rest run after restAfter. The caller holds mu.
func (c *compactors) restLater() {
	c.close()
	c.timer, c.nextLog = time.AfterFunc(restAfter, c.rest), c.store.wal.next
}

// rest stops the compactors, or tries again later if the store is busy.
func (c *compactors) rest() {
	s := c.store
	unread := s.gate.TryLock()
	if unread {
		defer s.gate.Unlock()
	}
	s.mu.Lock()
	defer s.mu.Unlock()

	switch {
	case !c.running || s.usable() != nil:
	case !unread || s.wal.next != c.nextLog || c.haveWork() || !c.canReopen():
		c.restLater()
	default:
		if err := s.reopenDB(compactLater); err != nil {
			_ = s.fail(err) // the next commit returns it
		}
	}
}

// canReopen reports whether the disk works, and has room for the memtable and for a compaction. The caller holds mu.
func (c *compactors) canReopen() bool {
	s := c.store
	if s.usable() != nil || Probe(s.space.dir) != nil {
		return false
	}
	free, err := s.space.free()
	return err == nil && free >= normalRoom+s.tables()+s.memtable()
}

// close stops the timer. The caller holds mu.
func (c *compactors) close() {
	if c.timer != nil {
		c.timer.Stop()
	}
}
