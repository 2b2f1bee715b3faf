package deployment

import (
	"fmt"
	"maps"
	"slices"
	"testing"
)

func TestWhichPodsMayMove(t *testing.T) {
	surge, noSurge := bounds{replicas: 3, surge: 1}, bounds{replicas: 3, unavailable: 1}

	for _, tt := range []struct {
		name, pods string
		bounds     bounds
		overdue    bool
		want       string
	}{
		{"its stand-in starts", "A drained, A, A, A starting", surge, false, "[]"},
		{"it has just started", "A drained, A, A, A new", surge, false, "[]"},
		{"it serves", "A drained, A drained, A, A", surge, false, "[0]"},
		{"the first has yet to arrive", "A starting turn, A drained, A, A", surge, false, "[0]"},
		{"it has arrived", "A turn, A drained, A, A", surge, false, "[1]"},
		{"no surge: one at a time", "A drained, A drained, A", noSurge, false, "[0]"},
		{"the stand-in has no room", "A drained, A, A, A unplaced", surge, false, "[0]"},
		{"another revision fails", "A drained, B failing, A, A", surge, false, "[0]"},
		{"its own fails", "A drained, A failing, A", noSurge, false, "[], stuck"},
		{"for too long", "A drained, A failing, A", noSurge, true, "[0]"},
	} {
		turns := giveTurns(podsOf(tt.pods), tt.bounds, tt.overdue)
		if got := fmt.Sprint(slices.Sorted(maps.Keys(listTurns(turns.Slots)))) + when(turns.Stuck, ", stuck"); got != tt.want {
			t.Errorf("%s: %s, want %s", tt.name, got, tt.want)
		}
	}
}
