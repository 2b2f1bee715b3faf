package history

import (
	"context"
	"errors"
	"path/filepath"
	"sync"
	"time"
)

// Dir is the history's directory in a peer's data directory.
const Dir = "history"

// Store is the history of one machine. Only the points of the last minutes are in memory. It is safe for concurrent use, and only its
// methods with a context wait for the disk.
type Store struct {
	// disk has capacity 1. Its holder alone uses the tiers' files, and moves points into them. It is taken before mu.
	disk chan struct{}

	mu           sync.Mutex // guards the rest of the tiers, and is never held during I/O
	fine, coarse tier
	fault        error // of the last write
	busy         bool  // whether the disk was taken at the last Add
}

var errStalled = errors.New("the disk does not answer")

// New returns the store in a directory, which the first write creates. The files take at most 52 MiB.
func New(dir string) *Store {
	return &Store{
		disk: make(chan struct{}, 1),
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

// Add adds samples to the steps that hold a time. It keeps nothing of the list.
func (s *Store) Add(at time.Time, samples []Sample) {
	s.mu.Lock()
	defer s.mu.Unlock()

	wasBusy := s.busy // writes are also overdue after the peer was frozen, and the next one then catches up
	s.busy = len(s.disk) > 0

	for _, t := range []*tier{&s.fine, &s.coarse} {
		if wasBusy && s.busy && t.isOverdue(at) {
			t.reset(at)
			s.fault = errStalled
		}
		t.add(at, samples)
	}
}

// SaveDue writes the points that have waited for some minutes. [Store.Fault] reports a failure.
func (s *Store) SaveDue(ctx context.Context, now time.Time) {
	_ = s.save(ctx, now, func(t *tier) bool { return t.isDue(now) })
}

// Save writes all points that are only in memory.
func (s *Store) Save(ctx context.Context, now time.Time) error {
	return s.save(ctx, now, func(*tier) bool { return true })
}

func (s *Store) save(ctx context.Context, now time.Time, wanted func(*tier) bool) (fault error) {
	if err := s.takeDisk(ctx); err != nil {
		return err
	}
	defer func() { <-s.disk }()

	for _, t := range []*tier{&s.fine, &s.coarse} {
		var record []byte
		s.mu.Lock()
		if wanted(t) {
			record = t.takeRecord(now)
		}
		s.mu.Unlock()
		if record == nil {
			continue
		}

		fault = errors.Join(fault, t.files.append(now, record))
		s.mu.Lock()
		s.fault = fault
		s.mu.Unlock()
	}
	return fault
}

func (s *Store) takeDisk(ctx context.Context) error {
	select {
	case s.disk <- struct{}{}:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Fault returns the error of the last write, whose points are lost.
func (s *Store) Fault() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.fault
}

// Dropped returns how many tracks found no room in the last write, without the minor ones.
func (s *Store) Dropped() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return max(s.fine.dropped, s.coarse.dropped)
}

// Read returns a point for each step of a valid window, by track. Damaged files leave gaps. Callers take turns, and it fails only if
// the context ends.
func (s *Store) Read(ctx context.Context, w Window, tracks ...Track) (map[Track][]Point, error) {
	if err := s.takeDisk(ctx); err != nil {
		return nil, err
	}
	defer func() { <-s.disk }()

	t := &s.coarse
	if w.Step == FineStep {
		t = &s.fine
	}

	first := slotOf(w.Start, t.step)
	result, adders := map[Track][]Point{}, map[string]func(int64, Point){}
	for _, track := range tracks {
		points := make([]Point, w.Points)
		add := func(slot int64, p Point) {
			if i := slot - first; i >= 0 && i < int64(len(points)) {
				points[i].add(p)
			}
		}
		result[track], adders[track.name()] = points, add

		s.mu.Lock()
		t.eachUnsaved(track, add)
		s.mu.Unlock()
	}

	t.files.eachEntry(ctx, w.Start, func(name, points []byte) {
		if add := adders[string(name)]; add != nil {
			eachPoint(points, add)
		}
	})
	return result, ctx.Err()
}
