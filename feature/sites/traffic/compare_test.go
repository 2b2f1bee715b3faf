package traffic

import (
	"math"
	"math/rand/v2"
	"testing"
)

func TestFailsClearlyMore(t *testing.T) {
	for _, tt := range []struct {
		what        string
		c, baseline Counts
		want        bool
	}{
		{"all fail", Counts{Requests: 200, Failed: 200}, Counts{Requests: 200}, true},
		{"a tenth fail", Counts{Requests: 200, Failed: 20}, Counts{Requests: 200}, true},
		{"too few requests", Counts{Requests: 199, Failed: 199}, Counts{Requests: 9000}, false},
		{"too small a baseline", Counts{Requests: 9000, Failed: 9000}, Counts{Requests: 199}, false},
		{"possibly chance", Counts{Requests: 200, Failed: 10}, Counts{Requests: 200, Failed: 2}, false},
		{"both fail", Counts{Requests: 200, Failed: 200}, Counts{Requests: 1800, Failed: 1800}, false},
		{"worse than bad", Counts{Requests: 200, Failed: 200}, Counts{Requests: 200, Failed: 110}, true},
		{"better", Counts{Requests: 200}, Counts{Requests: 200, Failed: 200}, false},
		{"significant, but rare", Counts{Requests: 1e6, Failed: 900}, Counts{Requests: 1e6, Failed: 100}, false},
		{"significant, but similar", Counts{Requests: 1e6, Failed: 12e4}, Counts{Requests: 1e6, Failed: 1e5}, false},
	} {
		if got := FailsClearlyMore(tt.c, tt.baseline); got != tt.want {
			t.Errorf("%s: got %v", tt.what, got)
		}
	}
}

// Of the 70 ways to choose four of eight requests, 17 have at least three of a given four.
func TestFisherIsExact(t *testing.T) {
	if p := fisher(Counts{Requests: 4, Failed: 3}, Counts{Requests: 4, Failed: 1}); math.Abs(p-17.0/70) > 1e-9 {
		t.Errorf("got %v", p)
	}
}

func TestEqualRevisionsAreNotBlamed(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	draw := func(rate float64) (c Counts) {
		for range Enough {
			c.Record(random.Float64() < rate, 0)
		}
		return c
	}
	for range 10_000 {
		rate := math.Pow(random.Float64(), 2)
		if a, b := draw(rate), draw(rate); FailsClearlyMore(a, b) {
			t.Fatalf("at a rate of %v, %d failures are blamed beside %d", rate, a.Failed, b.Failed)
		}
	}
}
