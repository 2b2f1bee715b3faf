package job

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/lifecycle/finding"
)

// This file watches the promise that a schedule gets its runs.

const (
	// minHang is how long a run may always hold up its schedule.
	minHang = 10 * time.Minute
	// firstHang replaces minHang if no recent run has succeeded.
	firstHang = 2 * time.Hour
)

// unkeptSchedule reports a job that has not run at its last scheduled time. That is a notice if the spec asks for it.
func unkeptSchedule(s *lifecycle.Scene, of lifecycle.Subject) []finding.Finding {
	o := of.Object
	if !specOf(o).HasSchedule() || o.Deleted {
		return nil
	}

	status, hanging := statusOf(o), hangingRun(s, o)
	next, skipped := status.Next(), status.Skipped()
	f := finding.Finding{Severity: finding.Warning, Effect: fmt.Sprintf("%s misses its schedule", o.Key)}
	switch {
	case isPaused(o):
		f.Code, f.Severity, f.Intended = scheduleIgnored, finding.Notice, true
		f.Sentence = fmt.Sprintf("%s does not follow its schedule, because it is stopped", o.Key)
		f.Remedy = finding.Run("Resume the schedule with %s.", "peer start "+o.Key.String())
	case specOf(o).Manual():
		f.Code, f.Severity, f.Intended = scheduleIgnored, finding.Notice, true
		f.Sentence = fmt.Sprintf("%s does not follow its schedule, because spec.manual is set", o.Key)
		f.Remedy = finding.Run("Remove spec.manual, or start each run with %s.", "peer job run "+o.Key.String())
	case !next.IsZero() && s.Now.Sub(next) > punctual:
		f.Code, f.Since = runLate, next
		f.Sentence = fmt.Sprintf("%s has missed its run of %s, which has not begun yet", o.Key, stamp(next))
		if of.Eval.Trouble().Code == api.NoMajority {
			f.Continues = api.NoMajority
		}
	case hanging != nil:
		f.Code, f.Since = runSkipped, scheduleOf(specOf(o)).Next(hanging.started)
		f.Sentence = fmt.Sprintf("%s: its run %s has not ended after %s, so no other begins", o.Key, hanging.name, s.Ago(hanging.started))
		f.Remedy = finding.Run("End it with %s. spec.deadline says how long a run may take.", "peer job cancel "+o.Key.String())
	case !skipped.IsZero() && scheduleOf(specOf(o)).Next(skipped).Equal(next):
		f.Code, f.Severity, f.Intended, f.Since = runSkipped, finding.Notice, true, skipped
		f.Sentence = fmt.Sprintf("%s skipped its run of %s; %s", o.Key, stamp(skipped), whySkipped(o))
	default:
		return lateRun(o)
	}
	return []finding.Finding{f}
}

// hangingRun returns the run that has held up a job's schedule for far longer than earlier ones, or nil. It leaves out a run with a
// deadline, which fails in the end, and one whose pod can't start, which is a problem of its own.
func hangingRun(s *lifecycle.Scene, o *lifecycle.Object) *run {
	runs := runsIn(statusOf(o))
	i := slices.IndexFunc(runs, func(r run) bool { return r.state == Running })
	if i < 0 || specOf(o).HasDeadline() {
		return nil
	}

	started, pods := runs[i].started, s.Cluster.Children(o, loop)
	if s.Now.Sub(scheduleOf(specOf(o)).Next(started)) <= punctual || s.Now.Sub(started) < hangsAfter(runs[:i+1], pods) {
		return nil
	}
	if slices.ContainsFunc(pods, func(c lifecycle.ChildState) bool { return c.Trouble.Code != "" }) {
		return nil
	}
	return &runs[i]
}

// hangsAfter returns how long the last of some runs may take, judged by the successful ones before it.
func hangsAfter(runs []run, pods []lifecycle.ChildState) time.Duration {
	var limit time.Duration
	for i, r := range runs[:len(runs)-1] {
		if r.state == Succeeded {
			limit = max(limit, minHang, 3*endOf(r, runs[i+1], pods).Sub(r.started))
		}
	}
	return cmp.Or(limit, firstHang)
}

// endOf returns when the last pod of a run ended. If the pods are gone, it returns the start of the next run.
func endOf(r, next run, pods []lifecycle.ChildState) (end time.Time) {
	for _, p := range pods {
		if at := p.Object.Results["container"].Finished; r.owns(p.Object) && at.After(end) {
			end = at
		}
	}
	if end.IsZero() {
		return next.started
	}
	return end
}

func whySkipped(o *lifecycle.Object) string {
	if open := Open(o.Results[stepRuns].Outputs); len(open) > 0 {
		return fmt.Sprintf("the run %s has not ended", open[0])
	}
	if specOf(o).Missed() == "skip" {
		return "the cluster missed that time, or an earlier run still lasted"
	}
	return "an earlier run still lasted"
}

// neverFinished reports a job whose runs last longer than the time between two of them, and replace each other.
func neverFinished(s *lifecycle.Scene, o *lifecycle.Object) []finding.Finding {
	const enough = 2
	closed := slices.DeleteFunc(runsIn(statusOf(o)), run.open)
	if len(closed) < enough || specOf(o).Overlap() != "replace" || !specOf(o).HasSchedule() || isPaused(o) {
		return nil
	}
	latest := closed[len(closed)-enough:]
	_, edited := s.Edited(o.Key, "spec")
	if slices.ContainsFunc(latest, func(r run) bool { return r.state != Replaced || !r.started.After(edited) }) {
		return nil
	}

	return []finding.Finding{{
		Code: runsReplaced, Severity: finding.Warning, Since: latest[0].started,
		Symptom: finding.Slow, Effect: fmt.Sprintf("runs of %s don't finish", o.Key),
		Sentence: fmt.Sprintf("the runs of %s don't finish; each lasts until the next is due, and spec.overlap: replace then ends it", o.Key),
		Remedy:   finding.Run("Choose a longer period or another spec.overlap with %s, or make the runs faster.", "peer edit "+o.Key.String()),
	}}
}

// lateRun reports that the last scheduled run made up for a missed time.
func lateRun(o *lifecycle.Object) []finding.Finding {
	for _, r := range slices.Backward(runsIn(statusOf(o))) {
		due, err := time.Parse(scheduledName, r.name)
		if err != nil {
			continue // a person asked for it
		}
		if r.started.Sub(due) <= punctual {
			return nil
		}
		return []finding.Finding{{
			Code: runLate, Severity: finding.Notice, Since: due,
			Sentence: fmt.Sprintf("%s missed its time %s, and made up for it %s later", o.Key, stamp(due), r.started.Sub(due)),
		}}
	}
	return nil
}
