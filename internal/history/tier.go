package history

import (
	"time"
)

// maxTracks limits the tracks that wait to be written. Minor ones may take half of them.
const maxTracks = 8192

// tier holds all tracks at one length of step.
type tier struct {
	step time.Duration
	// writeEvery is the time between two records, and so the most that a crash loses. recordSize limits a record, in bytes.
	writeEvery time.Duration
	recordSize int
	files      files

	written time.Time // or when the first sample came; zero before that
	unsaved map[Track]*unsaved
}

// unsaved holds the points of a track that are in no file yet.
type unsaved struct {
	minor  bool
	closed []byte // encoded
	open   Point  // that of slot
	slot   int64
}

func (u *unsaved) close() {
	if u.open.Seconds > 0 {
		u.closed = appendPoint(u.closed, u.slot, u.open)
	}
	u.open = Point{Totals: u.open.Totals[:0]}
}

func (t *tier) add(at time.Time, samples []Sample) {
	if t.written.IsZero() {
		t.written, t.unsaved = at, map[Track]*unsaved{}
	}

	slot := slotOf(at, t.step)
	for _, s := range samples {
		u := t.unsaved[s.Track]
		if u == nil {
			if len(t.unsaved) >= maxTracks || (s.Minor && len(t.unsaved) >= maxTracks/2) {
				continue
			}
			u = &unsaved{minor: s.Minor}
			t.unsaved[s.Track] = u
		}

		if u.slot != slot {
			u.close()
			u.slot = slot
		}
		u.open.add(s.Point)
	}
}

func (t *tier) isDue(now time.Time) bool { return now.Sub(t.written) >= t.writeEvery }

// write appends the unsaved points as one record, as far as they fit. It forgets them also if that fails.
func (t *tier) write(now time.Time) error {
	if len(t.unsaved) == 0 {
		return nil
	}

	record := make([]byte, headerSize)
	put := func(wanted func(Track, *unsaved) bool) {
		for track, u := range t.unsaved {
			if !wanted(track, u) {
				continue
			}
			u.close()
			if longer := appendEntry(record, track.name(), u.closed); len(longer) <= t.recordSize {
				record = longer
			}
			delete(t.unsaved, track)
		}
	}
	put(func(track Track, _ *unsaved) bool { return track.Of.Name == "" })
	put(func(_ Track, u *unsaved) bool { return !u.minor })
	put(func(Track, *unsaved) bool { return true })

	seal(record)
	t.written = now
	return t.files.append(now, record)
}

func (t *tier) read(w Window, tracks []Track) map[Track][]Point {
	first := slotOf(w.Start, t.step)
	result, adders := map[Track][]Point{}, map[string]func(int64, Point){}
	for _, track := range tracks {
		points := make([]Point, w.Points)
		add := func(slot int64, p Point) {
			if i := slot - first; i >= 0 && i < int64(len(points)) {
				points[i].add(p)
			}
		}

		result[track], adders[track.name()] = points, add
		if u := t.unsaved[track]; u != nil {
			eachPoint(u.closed, add)
			add(u.slot, u.open)
		}
	}

	t.files.eachEntry(w.Start, func(name, points []byte) {
		if add := adders[string(name)]; add != nil {
			eachPoint(points, add)
		}
	})
	return result
}
