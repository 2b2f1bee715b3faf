package history

import (
	"cmp"
	"maps"
	"slices"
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
	lost    map[int64]bool // the slots of the unsaved points of the part Lost
	dropped int            // the tracks that the last record lacks, without minor ones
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

// reset forgets the unsaved points.
func (t *tier) reset(now time.Time) {
	t.written, t.unsaved, t.lost = now, map[Track]*unsaved{}, map[int64]bool{}
}

func (t *tier) add(at time.Time, samples []Sample) {
	if t.written.IsZero() {
		t.reset(at)
	}

	slot := slotOf(at, t.step)
	for _, s := range samples {
		u := t.unsaved[s.Track]
		if u == nil {
			if len(t.unsaved) >= maxTracks || (s.Minor && len(t.unsaved) >= maxTracks/2) {
				if s.Part == Requests {
					t.lost[slot] = true
				}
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

// isOverdue reports whether several writes are overdue. The unsaved points would grow without a limit.
func (t *tier) isOverdue(now time.Time) bool {
	return len(t.unsaved) > 0 && now.Sub(t.written) > 3*t.writeEvery
}

// takeRecord returns the unsaved points as one record, as far as they fit, and forgets them. It returns nil if there are none.
func (t *tier) takeRecord(now time.Time) []byte {
	const roomForLost = 1 << 10
	defer t.reset(now)
	if len(t.unsaved) == 0 {
		return nil
	}

	record := make([]byte, headerSize)
	t.dropped = 0
	for _, track := range slices.SortedFunc(maps.Keys(t.unsaved), t.byImportance) {
		u := t.unsaved[track]
		u.close()
		if longer := appendEntry(record, track.name(), u.closed); len(longer) <= t.recordSize-roomForLost {
			record = longer
			continue
		}

		if !u.minor {
			t.dropped++
		}
		if track.Part == Requests {
			eachPoint(u.closed, func(slot int64, _ Point) { t.lost[slot] = true })
		}
	}

	var lost []byte
	t.eachUnsaved(Track{Part: Lost}, func(slot int64, p Point) { lost = appendPoint(lost, slot, p) })
	if longer := appendEntry(record, Track{Part: Lost}.name(), lost); lost != nil && len(longer) <= t.recordSize {
		record = longer
	}
	seal(record)
	return record
}

// byImportance orders unsaved tracks, so that a full record lacks the same ones each time.
func (t *tier) byImportance(a, b Track) int {
	rank := func(track Track) int {
		switch {
		case track.Of.Name == "":
			return 0
		case t.unsaved[track].minor:
			return 3
		case track.Part == Requests: // the loss of one makes gaps in all that are idle
			return 1
		}
		return 2
	}
	return cmp.Or(cmp.Compare(rank(a), rank(b)), a.Of.Compare(b.Of), cmp.Compare(a.Part, b.Part))
}

// eachUnsaved visits the points of a track that are in no file yet.
func (t *tier) eachUnsaved(track Track, visit func(slot int64, p Point)) {
	if track == (Track{Part: Lost}) {
		for slot := range t.lost {
			visit(slot, Point{Seconds: t.step.Seconds()})
		}
	}
	if u := t.unsaved[track]; u != nil {
		eachPoint(u.closed, visit)
		visit(u.slot, u.open)
	}
}
