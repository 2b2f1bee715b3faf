package updater

import (
	"time"

	"starling.dev/starling/kinds/project/update"
	"starling.dev/starling/kinds/schedule"
)

const (
	// windowLength is how long after its scheduled time an update may begin.
	windowLength = time.Hour
	// retryAfter is the pause after a failure of the registry or of a snapshot.
	retryAfter = 10 * time.Minute
)

// window says when a deployment's tags are checked.
type window struct {
	settings string    // from which next was computed
	next     time.Time // of the schedule
	opened   time.Time // the last scheduled time; zero once there is nothing left to do
	retry    time.Time // no attempt begins before it
}

// advance opens the window if a time of the schedule has come.
func (w *window) advance(s *subject, now time.Time) {
	settings := s.fields[update.FieldSchedule] + s.fields[update.FieldTimeZone] + s.fields[update.FieldMode]
	if settings == w.settings && now.Before(w.next) {
		return
	}

	times, opened := schedule.Of(s.fields, update.Settings), time.Time{}
	switch {
	case s.onlyReports():
		opened = now
	case settings == w.settings:
		opened = times.Last(w.next, now)
	}
	*w = window{settings: settings, next: times.Next(now), opened: opened}
}

func (w *window) isDue(now time.Time) bool {
	return now.Before(w.opened.Add(windowLength)) && !now.Before(w.retry)
}

func (w *window) close() { w.opened = time.Time{} }
