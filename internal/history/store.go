package history

import (
	"errors"
	"path/filepath"
	"sync"
	"time"
)

// Dir is the history's directory in a peer's data directory.
const Dir = "history"

// Store is the history of one machine. Only the points of the last minutes are in memory. It is safe for concurrent use.
type Store struct {
	mu           sync.Mutex // guards the tiers and their files
	fine, coarse tier
	fault        error // of the last write
}

// New returns the store in a directory, which the first write creates. The files take at most 52 MiB.
func New(dir string) *Store {
	return &Store{
		fine: tier{
			step: FineStep, writeEvery: 5 * time.Minute, recordSize: maxRecord,
			files: files{dir: filepath.Join(dir, "fine"), span: 15 * time.Minute, kept: fineKept, limit: 4 << 20},
		},
		coarse: tier{
			step: CoarseStep, writeEvery: CoarseStep, recordSize: 64 << 10,
			files: files{dir: filepath.Join(dir, "coarse"), span: 12 * time.Hour, kept: coarseKept, limit: 48 << 20},
		},
	}
}

// Add adds samples to the steps that hold a time. It keeps nothing of the list, and writes to the disk only every few minutes.
func (s *Store) Add(at time.Time, samples []Sample) {
	s.mu.Lock()
	defer s.mu.Unlock()

	for _, t := range []*tier{&s.fine, &s.coarse} {
		t.add(at, samples)
		if t.isDue(at) {
			s.fault = t.write(at)
		}
	}
}

// Save writes all points that are only in memory.
func (s *Store) Save(now time.Time) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.fault = errors.Join(s.fine.write(now), s.coarse.write(now))
	return s.fault
}

// Fault returns the error of the last write, whose points are lost.
func (s *Store) Fault() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.fault
}

// Read returns a point for each step of a valid window, by track. Damaged files leave gaps.
func (s *Store) Read(w Window, tracks ...Track) map[Track][]Point {
	s.mu.Lock()
	defer s.mu.Unlock()

	if w.Step == FineStep {
		return s.fine.read(w, tracks)
	}
	return s.coarse.read(w, tracks)
}
