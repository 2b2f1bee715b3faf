package advisor

import (
	"cmp"
	"slices"
	"strings"
	"testing"
	"time"

	"starling.dev/starling/feature/sites/traffic"
	"starling.dev/starling/feature/telemetry"
	"starling.dev/starling/kinds/deployment"
)

func attempts(requests, failed int) (c traffic.Counts) {
	for i := range requests {
		c.Started++
		c.Record(i < failed, time.Millisecond)
	}
	return c
}

func TestVerdict(t *testing.T) {
	type round struct {
		comparison
		from, to sides
	}
	both, onlyNewest := sides{newestReady: true, previousReady: true}, sides{newestReady: true}
	times := func(n int, newest, previous traffic.Counts) []round {
		return slices.Repeat([]round{{comparison{newest: newest, previous: previous}, both, both}}, n)
	}
	alone := func(n int, newest traffic.Counts) []round {
		return slices.Repeat([]round{{comparison{newest: newest}, onlyNewest, onlyNewest}}, n)
	}
	healthy := times(50, attempts(10, 0), attempts(90, 0))

	for what, tt := range map[string]struct {
		rounds []round
		want   string
	}{
		"too few requests":             {times(19, attempts(10, 10), attempts(90, 0)), ""},
		"a fault of both":              {times(50, attempts(10, 10), attempts(90, 90)), ""},
		"a later one of both":          {slices.Concat(healthy, times(50, attempts(10, 9), attempts(90, 81))), ""},
		"one with few old pods":        {times(50, attempts(90, 90), attempts(10, 10)), ""},
		"one late in the rollout":      {slices.Concat(healthy, times(50, attempts(90, 90), attempts(10, 10))), ""},
		"one as the last old pod ends": {slices.Concat(healthy, times(1, attempts(90, 90), attempts(10, 10)), alone(9, attempts(100, 100))), ""},
		"an idle previous revision":    {times(50, attempts(100, 100), traffic.Counts{}), ""},
		"a visitor of a broken page":   {slices.Concat(healthy, alone(9, attempts(200, 100))), ""},
		"a flood of them":              {slices.Concat(healthy, alone(9, attempts(5000, 4900))), ""},
		"a flood in the last round":    {[]round{{comparison{newest: attempts(500, 400), previous: attempts(500, 0)}, both, onlyNewest}}, ""},
		"a failing canary": {
			times(20, attempts(10, 10), attempts(90, 0)),
			"its pods failed 200 of 200 requests (100.0%), and those of the previous revision 0 of 1800 requests (0.0%)",
		},
		"a canary that fails some": {
			times(20, attempts(10, 2), attempts(90, 0)),
			"its pods failed 40 of 200 requests (20.0%), and those of the previous revision 0 of 1800 requests (0.0%)",
		},
		"a quick rollout": {
			alone(2, attempts(100, 95)),
			"its pods failed 190 of 200 requests (95.0%), and those of the previous revision 0 of 5000 requests (0.0%)",
		},
	} {
		got, e := "", evidence{before: attempts(5000, 0)}
		for _, r := range tt.rounds {
			e.add(r.comparison, r.from, r.to)
			got = cmp.Or(got, e.failure())
		}
		if got != tt.want {
			t.Errorf("%s: %q", what, got)
		}
	}
}

func TestOnlyTrustedCountsOfTheTwoRevisionsAreCompared(t *testing.T) {
	s := subject{trial: deployment.Trial{Revision: 3}, sides: sides{previous: []int64{1}}}
	lie := telemetry.Requests{Series: traffic.Series{Revision: 3}, Counts: attempts(500, 500), Hearsay: true}
	rejected := telemetry.Requests{Series: traffic.Series{Revision: 2}, Counts: attempts(500, 500)}
	if got := compare([]telemetry.Requests{lie, rejected}, s); got != (comparison{hearsay: true}) {
		t.Errorf("got %v", got)
	}
}

func TestRevisionThatIsNotJudgedSaysWhy(t *testing.T) {
	shared := func(n int) []comparison { return []comparison{{newest: attempts(n, 0), previous: attempts(500, 0)}} }
	for says, tt := range map[string]struct {
		s subject
		e evidence
	}{
		"none leads to its pods": {subject{}, evidence{}},
		"rank member":            {subject{routed: true}, evidence{hearsay: true}},
		"30 of the 200 requests": {subject{routed: true}, evidence{shared: shared(30)}},
		"have failed 50 of 50":   {subject{routed: true}, evidence{alone: []traffic.Counts{attempts(50, 50)}}},
		"majority":               {subject{routed: true, isolated: true}, evidence{shared: shared(200)}},
		"":                       {subject{routed: true}, evidence{shared: shared(200), hearsay: true}},
	} {
		got := tt.e.problems(tt.s)
		if (len(got) == 0) != (says == "") || (len(got) > 0 && !strings.Contains(got[0].why, says)) {
			t.Errorf("want %q: %v", says, got)
		}
	}
}

func TestNoRollbackIsAdvisedToARevisionThatFailedToo(t *testing.T) {
	for failed, advised := range map[int]bool{0: true, 500: false} {
		e := evidence{before: attempts(500, failed), alone: []traffic.Counts{attempts(50, 50)}}
		if got := e.problems(subject{routed: true})[0].remedy; strings.Contains(got, "peer rollback") != advised {
			t.Errorf("after %d failures: %s", failed, got)
		}
	}
}
