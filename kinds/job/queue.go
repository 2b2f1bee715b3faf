package job

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"starling.dev/starling/kinds/schedule"
)

const (
	maxQueued = 10
	// punctual is how late a run may begin without having been missed.
	punctual = 2 * time.Minute
)

// enqueue adds a run, unless it is known. It replaces the open runs that match.
func enqueue(runs []run, name string, replaces func(run) bool) []run {
	if slices.ContainsFunc(runs, func(r run) bool { return r.name == name }) {
		return runs
	}

	runs, added := slices.Clone(runs), run{name: name, state: Queued, number: 1}
	for i, r := range runs {
		added.number = r.number + 1
		if r.open() && replaces(r) {
			runs[i].state, runs[i].message = Replaced, ""
		}
	}
	return append(runs, added)
}

// queueRequested adds the runs for a new revision and for `peer job run`. They replace runs that have not started a pod.
func queueRequested(s state, runs []run, c *clock) []run {
	hasNotStarted := func(r run) bool { return !s.hasPod(r.name, podActive, podEnded) }
	if s.Revision > s.Last.Seen.Revision && !s.Spec.HasSchedule() && !s.Spec.Manual() {
		runs = enqueue(runs, fmt.Sprint("rev", s.Revision), hasNotStarted)
		if last := &runs[len(runs)-1]; s.Revision == s.Inherited && last.state == Queued {
			last.state, last.started, last.message = Succeeded, c.now, "its data has the result of an earlier run"
		}
	}
	if s.Requests > s.Last.Seen.Requests {
		runs = enqueue(runs, Requested(s.Requests), hasNotStarted)
	}
	return runs
}

// timetable is the part of the status that a schedule has. It is zero if the job follows none.
type timetable struct {
	schedule      string
	next, skipped time.Time
}

// queueScheduled adds one run for the scheduled times that have come, unless the spec says to skip them.
func queueScheduled(s state, runs []run, c *clock) ([]run, timetable) {
	if s.Paused {
		return dropScheduled(runs), timetable{}
	}

	times := scheduleOf(s.Spec)
	if s.Spec.Manual() || times.Next(c.now).IsZero() {
		return runs, timetable{}
	}

	t := timetable{schedule: s.Spec.Schedule() + " " + s.Spec.TimeZone(), next: s.Last.Next, skipped: s.Last.Skipped}
	if t.schedule != s.Last.Seen.Schedule || misdated(times, t.next, c.now) {
		t.next = times.Next(c.now)
	}

	if !t.next.After(c.now) {
		due := times.Last(t.next, c.now)
		t.next = times.Next(due)
		if skips(s, runs, c.now.Sub(due)) {
			t.skipped = due
		} else {
			runs = enqueue(runs, due.Format(scheduledName), func(run) bool { return s.Spec.Overlap() == "replace" })
		}
	}
	c.reached(t.next)
	return runs, t
}

// dropScheduled closes the scheduled runs that have not begun.
func dropScheduled(runs []run) []run {
	runs = slices.Clone(runs)
	for i, r := range runs {
		if _, err := time.Parse(scheduledName, r.name); err == nil && r.state == Queued {
			runs[i].state = Replaced
		}
	}
	return runs
}

// skips reports whether a scheduled time that is this late gets no run.
func skips(s state, runs []run, late time.Duration) bool {
	open := len(slices.DeleteFunc(slices.Clone(runs), func(r run) bool { return !r.open() }))
	return (s.Spec.Missed() == "skip" && late > punctual) || (s.Spec.Overlap() == "skip" && open > 0) || open > maxQueued
}

// misdated reports whether the next time comes from a clock that was far ahead.
func misdated(s schedule.Schedule, next, now time.Time) bool {
	return next.After(s.Next(now.Add(time.Hour)))
}

// queueOrphans adds the runs that have pods, but no record: another executor began them, and its result was overwritten.
// An outdated one is added as the oldest, and closed, so that its pods are deleted.
func queueOrphans(s state, runs []run) []run {
	names := map[string]bool{}
	for ticket, p := range s.Pods { // sorted below
		if p.Phase != podLeaving && p.Phase != podGone {
			names[runOf(ticket)] = true
		}
	}

	for _, name := range slices.Sorted(maps.Keys(names)) {
		if isOutdated(runs, name) {
			runs = slices.Insert(slices.Clone(runs), 0, run{name: name, state: Replaced})
		} else {
			runs = enqueue(runs, name, func(run) bool { return false })
		}
	}
	return runs
}

// isOutdated reports whether a scheduled time has no record, and is so old that its record would have been dropped.
func isOutdated(runs []run, name string) bool {
	due, err := time.Parse(scheduledName, name)
	if err != nil {
		return false
	}

	later := 0
	for _, r := range runs {
		if r.name == name {
			return false
		}
		if !r.open() && r.started.After(due) {
			later++
		}
	}
	return later >= keptRuns
}
