package grace

import (
	"testing"
	"time"

	"starling.dev/starling/lifecycle"
)

func TestAnEarlyVerdictShortensOnlyShortGraces(t *testing.T) {
	cut := time.Unix(1000, 0)
	usual := lifecycle.Member{Since: cut.Add(Usual)}
	early := lifecycle.Member{Since: cut.Add(Doubt + Knocking), Early: true}

	for _, d := range []time.Duration{5 * time.Second, 30 * time.Second} {
		if got, want := End(early, d, false), End(usual, d, false); !got.Equal(want) {
			t.Errorf("a default of %v ends after %v; want %v", d, got.Sub(cut), want.Sub(cut))
		}
	}
	if got, want := End(early, time.Second, true).Sub(cut), Wait(time.Second, true); got != want {
		t.Errorf("a written second ends after %v; want %v", got, want)
	}
}
