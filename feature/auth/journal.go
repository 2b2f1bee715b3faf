package auth

import (
	"log/slog"
	"sync"
	"time"
)

// At most this many refusals are logged in a period, so that they can't fill the machine's disk.
const (
	journalLines  = 20
	journalPeriod = time.Minute
)

// Journal logs refusals at a bounded rate. A nil Journal logs nothing.
type Journal struct {
	log *slog.Logger
	now func() time.Time

	mu      sync.Mutex // guards the fields below
	began   time.Time  // of the current period
	lines   int        // logged in this period
	skipped int        // since the last line
}

// NewJournal returns a journal that writes to log.
func NewJournal(log *slog.Logger, now func() time.Time) *Journal {
	return &Journal{log: log, now: now}
}

// Note logs the error of a call, if it is a refusal.
func (j *Journal) Note(caller Caller, call string, err error) {
	if j == nil || err == nil || !isRefusal(err) {
		return
	}

	j.mu.Lock()
	defer j.mu.Unlock()
	if now := j.now(); now.Sub(j.began) >= journalPeriod {
		j.began, j.lines = now, 0
	}
	if j.lines == journalLines {
		j.skipped++
		return
	}

	const maxText = 500 // the caller chooses parts of both texts
	reason := err.Error()
	j.log.Warn("refused a call", "user", caller.User.Name, "from", caller.From, "call", call[:min(len(call), maxText)],
		"reason", reason[:min(len(reason), maxText)], "unlogged", j.skipped)
	j.lines, j.skipped = j.lines+1, 0
}
