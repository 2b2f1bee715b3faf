package facts

import (
	"slices"
	"testing"
	"time"

	"starling.dev/starling/internal/diagnose/checks"
)

func TestTheChecksSeeOnlyTheOutputSinceAPodWoke(t *testing.T) {
	woke := time.Unix(100, 0)
	all := func(after checks.LogMark, each func(time.Time, string)) checks.LogMark {
		each(woke.Add(-time.Hour), "an earlier start")
		each(woke, "this start")
		return after
	}

	var got []string
	outputSince(woke, all)(checks.LogMark{}, func(_ time.Time, line string) { got = append(got, line) })
	if !slices.Equal(got, []string{"this start"}) {
		t.Errorf("the checks get %q", got)
	}
}
