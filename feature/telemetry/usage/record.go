package usage

import (
	"slices"
	"time"

	"starling.dev/starling/feature/telemetry/history"
)

const (
	// maxSpread is how far back a late reading reaches. After a longer pause, the whole machine has probably stood still.
	maxSpread = 10 * time.Minute
	// sliver is the least part of a step that gets a share of its own. A reading is always a little late.
	sliver = time.Second
)

// record adds the time between two readings to the history, and gives each step that it covers its share.
func record(store *history.Store, last, now Reading) {
	all, span := samples(last, now), min(now.At.Sub(last.At), maxSpread)
	end := now.At.Round(0) // steps follow the wall clock, which may have been set since the last reading

	for from := end.Add(-span); from.Before(end); {
		to := from.Add(sliver).Truncate(history.FineStep).Add(history.FineStep)
		if end.Sub(to) < sliver {
			to = end
		}

		length := to.Sub(from)
		store.Add(from.Add(length/2), portion(all, length.Seconds()/span.Seconds(), to.Equal(end)))
		from = to
	}
}

// portion returns a fraction of some samples. Restarts can't be divided, so the last portion has them all.
func portion(all []history.Sample, fraction float64, isLast bool) []history.Sample {
	if fraction == 1 {
		return all
	}

	list := slices.Clone(all)
	for i := range list {
		s := &list[i]
		s.Seconds, s.Totals = s.Seconds*fraction, slices.Clone(s.Totals)
		for j := range s.Totals {
			switch {
			case s.Part != history.Usage || j != history.Restarts:
				s.Totals[j] *= fraction
			case !isLast:
				s.Totals[j] = 0
			}
		}
	}
	return list
}
