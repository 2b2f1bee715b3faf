package engine

import (
	"fmt"
	"testing"
	"time"

	"starling.dev/starling/crdt"
	"starling.dev/starling/lifecycle"
)

func TestOnlyCountsWithASpentBudgetAreKept(t *testing.T) {
	var counts entryCounts
	busy, now := crdt.Ref{Name: "busy"}, time.Unix(1, 0)
	var want lifecycle.Entries
	for i := range 10 * fewCounts {
		now = now.Add(lifecycle.EntryEvery / 2)
		counts.note(crdt.Ref{Name: fmt.Sprint(i)}, "loop", 0, now)
		counts.note(busy, "loop", 0, now)
		want = want.Note(now)
	}

	if got := counts.of[ledgerKey{busy, "loop"}]; got != want || len(counts.of) > fewCounts {
		t.Errorf("%d counts; the busy object has %v, want %v", len(counts.of), got, want)
	}
}
