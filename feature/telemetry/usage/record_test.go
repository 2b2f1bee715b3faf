package usage

import (
	"fmt"
	"testing"
	"time"

	"starling.dev/starling/feature/telemetry/history"
)

func TestLateReadingFillsTheStepsThatItCovers(t *testing.T) {
	w := history.Window{Start: time.Unix(1500, 0), Step: history.FineStep, Points: 4}
	at := func(passed time.Duration, restarts int64) Reading {
		return Reading{At: w.Start.Add(passed), Pods: map[string]Pod{"a": podAt("a", "1", epoch, passed, restarts, 0)}}
	}

	for passed, want := range map[time.Duration]string{
		15010 * time.Millisecond: "[15 0 0 0] [1 0 0 0]",
		37 * time.Second:         "[15 15 7 0] [0 0 1 0]",
		45 * time.Second:         "[15 15 15 0] [0 0 1 0]",
	} {
		store, track := history.New(t.TempDir()), history.Track{Of: web, Part: history.Usage}
		record(store, at(0, 0), at(passed, 1))
		points, err := store.Read(t.Context(), w, track)

		var cpu, restarts []float64
		for _, p := range points[track] {
			cpu, restarts = append(cpu, p.Total(history.CPU)), append(restarts, p.Total(history.Restarts))
		}
		if got := fmt.Sprintf("%.2g %.2g", cpu, restarts); err != nil || got != want {
			t.Errorf("after %s, processor time and restarts are %s, want %s: %v", passed, got, want, err)
		}
	}
}
