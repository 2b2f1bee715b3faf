package home

import (
	"context"
	"log/slog"
	"time"

	"starling.dev/starling/internal/syncs"
	"starling.dev/starling/peer/store"
)

// A peer reads its whole log scrubAfter its start, and then every scrubEvery. A start from a checkpoint reads
// only a small part.
const (
	scrubAfter = 10 * time.Minute
	scrubEvery = 7 * 24 * time.Hour
)

// Scrubber finds damage in the log on disk.
type Scrubber struct {
	Log *slog.Logger
	// Store returns the current store. It fails while nothing can be written.
	Store func(context.Context) (*store.Store, error)
}

// String returns the task's name.
func (s *Scrubber) String() string { return "check of the log" }

// Run checks the log until the context ends.
func (s *Scrubber) Run(ctx context.Context) error {
	for wait := scrubAfter; syncs.After(ctx, wait); wait = scrubEvery {
		if st, err := s.Store(ctx); err == nil {
			s.check(st)
		}
	}
	return nil
}

// check drops the checkpoint if the log is damaged. The next start then reads the whole log, and fetches what
// is missing from other machines.
func (s *Scrubber) check(st *store.Store) {
	r, err := st.Check()
	if err == nil && r.Sound() {
		return
	}
	s.Log.Warn("the log on disk is incomplete; restart this peer to fetch the missing entries from other machines",
		"error", err, "damaged", len(r.Damaged), "gaps", len(r.Gaps))
	if err := st.DropCheckpoint(); err != nil {
		s.Log.Warn("can't delete the checkpoint", "error", err)
	}
}
