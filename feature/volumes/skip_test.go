package volumes

import (
	"testing"
	"time"
)

func TestOnlyRoundsThatStayExpensiveDelayTheNext(t *testing.T) {
	const every = 15 * time.Second
	type cost struct{ took, pause time.Duration }
	for name, tt := range map[string]struct {
		rounds  []cost
		isLater bool
	}{
		"a busy database":    {rounds: []cost{{7 * time.Second, 400 * time.Millisecond}, {7 * time.Second, 400 * time.Millisecond}}},
		"one large round":    {rounds: []cost{{time.Second, 0}, {time.Minute, time.Second}}},
		"large rounds":       {rounds: []cost{{8 * time.Second, 0}, {8 * time.Second, 0}}, isLater: true},
		"rounds with pauses": {rounds: []cost{{time.Second, 600 * time.Millisecond}, {time.Second, 600 * time.Millisecond}}, isLater: true},
	} {
		var last base
		began := time.Now()
		for _, round := range tt.rounds {
			last.noteCost(last, began, round.took, round.pause)
		}

		if rest := last.restsUntil.Sub(began); (rest > every) != tt.isLater {
			t.Errorf("%s: the next round is due after %s", name, rest)
		}
	}
}
