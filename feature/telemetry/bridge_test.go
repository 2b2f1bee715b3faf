package telemetry

import (
	"strings"
	"testing"
	"time"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/feature/telemetry/history"
)

// answerLike returns a machine's answer with a step for each character: a digit for the cores that web has used, a dash if it was not
// there, and a space if the machine has measured nothing.
func answerLike(t *testing.T, w history.Window, steps string) *apiv1.Measurements {
	store := history.New(t.TempDir())
	for i, c := range steps {
		samples := []history.Sample{{Track: history.Track{Part: history.Usage}, Point: history.Point{Seconds: 1}}}
		if c >= '0' {
			used := history.Point{Seconds: 1, Totals: []float64{history.CPU: float64(c - '0')}}
			samples = append(samples, history.Sample{Track: history.Track{Of: web, Part: history.Usage}, Point: used})
		}
		if c != ' ' {
			store.Add(w.Start.Add(time.Duration(i)*w.Step), samples)
		}
	}

	share, err := Share(t.Context(), store, Query(web, w))
	if err != nil {
		t.Fatal(err)
	}
	return &apiv1.Measurements{History: share, HasHistory: true}
}

func TestShortGapOfOneMachineIsNoDrop(t *testing.T) {
	const long = int(maxBridged/history.FineStep) + 1
	off, on, alone := strings.Repeat(" ", long), strings.Repeat("1", long), strings.Repeat(" 1", long)

	for name, c := range map[string]struct {
		m1, m2, want string
		named        bool
	}{
		"missed steps":           {m1: "3  2", m2: "1111", want: "[4 3 3 3]"},
		"a clock a little ahead": {m1: "2   ", m2: "1111", want: "[3 3 3 3]"},
		"a clock far ahead":      {m1: "2" + off, m2: "1" + on, want: "[3" + alone + "]", named: true},
		"off for long":           {m1: "2" + off + "2", m2: "1" + on + "1", want: "[3" + alone + " 3]"},
		"moved away":             {m1: "2  -", m2: "1111", want: "[3 1 1 1]"},
		"moved away and back":    {m1: "2--2", m2: "1111", want: "[3 1 1 3]"},
		"not there before":       {m1: "  22", m2: "1111", want: "[1 1 3 3]"},
		"no machine measured":    {m1: "2  2", m2: "1 11", want: "[3 NaN 3 3]"},
	} {
		t.Run(name, func(t *testing.T) {
			w := history.Window{Start: threeSteps.Start, Step: history.FineStep, Points: len(c.m1)}
			answers := map[string]*apiv1.Measurements{"m1": answerLike(t, w, c.m1), "m2": answerLike(t, w, c.m2)}
			list, missing := Result{Answers: answers}.Series(Subject{Usage: true}, w)

			expectSeries(t, list, CPU, c.want)
			if (missing["m1"] != "") != c.named {
				t.Errorf("missing: %v", missing)
			}
		})
	}
}
