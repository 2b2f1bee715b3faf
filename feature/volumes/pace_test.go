package volumes

import (
	"testing"
	"time"
)

func TestOnlyACostThatRecursDelaysTheNextSnapshot(t *testing.T) {
	quick, slow := take{work: time.Second, pause: 100 * time.Millisecond}, take{work: 30 * time.Second, pause: 500 * time.Millisecond}
	long, quiet := take{work: 5 * time.Second, pause: 2 * time.Second}, take{work: 500 * time.Millisecond}
	for name, c := range map[string]struct {
		takes []take
		want  time.Duration
	}{
		"quick ones":                   {[]take{quick, quick}, 0},
		"a slow first one":             {[]take{slow}, 0},
		"one long pause":               {[]take{quick, long}, 0},
		"slow ones":                    {[]take{slow, slow}, 750 * time.Second},
		"long pauses":                  {[]take{long, long}, 20 * time.Minute},
		"long pauses, and a quiet one": {[]take{long, quiet, long}, 20 * time.Minute},
	} {
		var p pace
		for _, taken := range c.takes {
			p.note(&taken)
		}
		if got := p.get().Rest; got != c.want || p.isDue() != (c.want == 0) {
			t.Errorf("after %s, it rests for %s; want %s", name, got, c.want)
		}
	}
}
