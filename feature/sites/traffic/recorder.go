package traffic

import (
	"maps"
	"net/netip"
	"slices"
	"sync"
	"time"

	"starling.dev/starling/api"
)

// Memory is how long a [Recorder] keeps counts.
const Memory = time.Minute

// Series names some requests: those of a site's route, or the attempts at a pod.
type Series struct {
	// Of is the site, or the pod's parent.
	Of   api.Key
	Path string
	Pod  string
	// Revision is the revision of the parent that answered, or 0 if the pod was changing.
	Revision int64
}

// IsRoute reports whether the requests are those of a site's route.
func (s Series) IsRoute() bool { return s.Path != "" }

// Recorder turns the growing counters of one machine into the counts of the recent past. The zero value is ready for concurrent use.
type Recorder struct {
	mu       sync.Mutex
	at       time.Time // of the last reading; zero before the first one
	counters map[counterKey]reading
	periods  []period         // the oldest first
	totals   map[Series]total // without Pod and Revision
}

// total holds the requests of a route, or of all pods of a parent, since the first reading.
type total struct {
	counts Counts
	seen   time.Time // when it last had a counter
}

// counterKey identifies the counter of a [Sample].
type counterKey struct {
	site          api.Key
	path, service string
	pod           netip.AddrPort
}

type reading struct {
	series Series
	counts Counts
}

// period holds the requests between two readings.
type period struct {
	end    time.Time
	length time.Duration
	counts map[Series]Counts
}

// Record takes a reading of all counters. podOf returns the series of a pod's sample, and false if it has none.
func (r *Recorder) Record(now time.Time, samples []Sample, podOf func(Sample) (Series, bool)) {
	r.mu.Lock()
	defer r.mu.Unlock()

	counters, added := map[counterKey]reading{}, map[Series]Counts{}
	for _, s := range samples {
		series, known := Series{Of: s.Site, Path: s.Path}, true
		if s.Pod.IsValid() {
			series, known = podOf(s)
		}

		key := counterKey{s.Site, s.Path, s.Service, s.Pod}
		last, seen := r.counters[key]
		counters[key] = reading{series, s.Counts}
		if seen && last.series != series {
			series.Revision = 0 // either revision may have answered
		}
		if !known {
			continue
		}

		counts := s.Since(last.counts)
		r.addTotalLocked(now, series, counts)
		if counts != (Counts{}) {
			added[series] = added[series].Plus(counts)
		}
	}
	maps.DeleteFunc(r.totals, func(_ Series, t total) bool { return now.Sub(t.seen) >= Memory })

	if !r.at.IsZero() {
		r.periods = append(r.periods, period{end: now, length: now.Sub(r.at), counts: added})
	}
	r.periods = slices.DeleteFunc(r.periods, func(p period) bool { return now.Sub(p.end) >= Memory })
	r.at, r.counters = now, counters
}

func (r *Recorder) addTotalLocked(now time.Time, series Series, counts Counts) {
	if r.at.IsZero() {
		return
	}
	if r.totals == nil {
		r.totals = map[Series]total{}
	}
	key := Series{Of: series.Of, Path: series.Path}
	r.totals[key] = total{r.totals[key].counts.Plus(counts), now}
}

// Totals returns the growing counts of each route, and of each parent of pods. One that had no counter for a minute begins again.
func (r *Recorder) Totals() map[Series]Counts {
	r.mu.Lock()
	defer r.mu.Unlock()

	totals := make(map[Series]Counts, len(r.totals))
	for series, t := range r.totals {
		totals[series] = t.counts
	}
	return totals
}

// Reset forgets everything. The next reading only sets the counters' beginning.
func (r *Recorder) Reset() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.at, r.counters, r.periods, r.totals = time.Time{}, nil, nil, nil
}

// Recent returns the requests that were recorded after a time, and the length of the time in which they were made.
func (r *Recorder) Recent(after time.Time) (counts map[Series]Counts, covered time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()

	counts = map[Series]Counts{}
	for _, p := range r.periods {
		if !p.end.After(after) {
			continue
		}
		covered += p.length
		for series, c := range p.counts {
			counts[series] = counts[series].Plus(c)
		}
	}
	return counts, covered
}
