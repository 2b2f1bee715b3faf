package daemon

import (
	"context"
	"log/slog"
	"time"

	"starling.dev/starling/internal/base/wake"
	"starling.dev/starling/store"
)

// A peer reads its whole log scrubAfter its start, and then every scrubEvery. A start from a checkpoint reads
// only a small part.
const (
	scrubAfter = 10 * time.Minute
	scrubEvery = 7 * 24 * time.Hour
)

// scrubber finds damage in the log on disk.
type scrubber struct {
	log *slog.Logger
	// store returns the current store. It fails while nothing can be written.
	store func(context.Context) (*store.Store, error)
}

// String returns the task's name.
func (s *scrubber) String() string { return "check of the log" }

// Run checks the log until the context ends.
func (s *scrubber) Run(ctx context.Context) error {
	for wait := scrubAfter; wake.After(ctx, wait); wait = scrubEvery {
		if st, err := s.store(ctx); err == nil {
			s.check(st)
		}
	}
	return nil
}

// check drops the checkpoint if the log is damaged. The next start then reads the whole log, and fetches what
// is missing from other machines.
func (s *scrubber) check(st *store.Store) {
	r, err := st.Check()
	if err == nil && r.Sound() {
		return
	}
	s.log.Warn("the log on disk is incomplete; restart this peer to fetch the missing entries from other machines",
		"error", err, "damaged", len(r.Damaged), "gaps", len(r.Gaps))
	if err := st.DropCheckpoint(); err != nil {
		s.log.Warn("can't delete the checkpoint", "error", err)
	}
}
