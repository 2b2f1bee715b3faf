package job

import (
	"fmt"
	"slices"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/fields"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/lifecycle/finding"
)

const (
	runFailed       = "EarlierRunFailed"
	runLate         = "RunLate"
	runSkipped      = "RunSkipped"
	runsReplaced    = "RunsReplaced"
	scheduleIgnored = "ScheduleIgnored"
)

func explainer() lifecycle.Explainer {
	return lifecycle.Explainer{
		Codes: append([]finding.Doc{
			{Code: runFailed, Means: "A run is in progress or was canceled, and the one before it has failed. It alerts as `JobFailed`, " +
				"and is critical after two failures in a row."},
			{Code: runLate, Means: "A scheduled time is more than two minutes past and has no run, or its run began that late."},
			{Code: runSkipped, Means: "The last scheduled time got no run. It is a warning if a run without a deadline has held up a time, " +
				"and has lasted 10 minutes and three times as long as the longest recent successful run, or 2 hours if there is none."},
			{Code: runsReplaced, Means: "The last two runs did not finish, because the next run replaced each of them."},
			{Code: scheduleIgnored, Means: "The job has a schedule, but manual is set, or `peer stop` has paused it."},
		}, finding.Retired("`peer logs` shows a run's output.", "WorkInBackground")...),
		Findings: func(s *lifecycle.Scene, of lifecycle.Subject) []finding.Finding {
			o := of.Object
			return slices.Concat(volume.OfUser(s, of), unkeptSchedule(s, of), neverFinished(s, o), failedBefore(s, o))
		},
		Supports: lastPods,
		Cause:    cause,
		Phase:    phase,
		Describe: describe,
		Batch:    true,
	}
}

// describe implements [lifecycle.Explainer.Describe].
func describe(s *lifecycle.Scene, of lifecycle.Subject) (clauses []string) {
	spec, status := specOf(of.Object), statusOf(of.Object)
	runs := slices.DeleteFunc(runsIn(status), func(r run) bool { return r.started.IsZero() })
	if len(runs) == 0 {
		clauses = append(clauses, "it has not run yet")
	} else {
		last := runs[len(runs)-1]
		clauses = append(clauses, fmt.Sprintf("its last run began %s ago (%s)", s.Ago(last.started), last.state))
	}

	if n := spec.Completions(); n > 1 {
		clauses = append(clauses, fmt.Sprintf("each run has %d pods, %d at a time, which do the same work unless the program reads %s",
			n, min(n, max(spec.Parallel(), 1)), indexVariable))
	}

	switch next := status.Next(); {
	case spec.Manual():
		return append(clauses, "it runs only when a person starts it")
	case !spec.HasSchedule():
		return append(clauses, "it has no schedule, so it runs again only when its spec changes or a person starts it")
	case !next.IsZero():
		return append(clauses, fmt.Sprintf("its schedule %q is in the time zone %s, so the next run is on %s, %s",
			spec.Schedule(), spec.TimeZone(), next.UTC().Weekday(), stamp(next)))
	}
	return clauses
}

// isPaused reports whether a job has a schedule that a person has paused.
func isPaused(o *lifecycle.Object) bool { return specOf(o).HasSchedule() && o.Fields.Bool(FieldPaused) }

func phase(of lifecycle.Subject) string {
	if of.Eval.Verdict == lifecycle.Converged && isPaused(of.Object) {
		return api.TargetStopped
	}
	if of.Eval.Verdict == lifecycle.Converged && Completed(of.Object) {
		return "completed"
	}
	if of.Eval.Trouble().Code == api.NoMajority && hasNoRunLeft(of.Object) {
		return "completed"
	}
	if trouble := of.Eval.Trouble(); trouble.State == lifecycle.StateBlocked && trouble.Code == api.JobFailed {
		return "failed"
	}
	return ""
}

// hasNoRunLeft reports whether a job has succeeded, and has no schedule, edit or request for another run.
func hasNoRunLeft(o *lifecycle.Object) bool {
	if !Completed(o) || o.Deleted || specOf(o).HasSchedule() {
		return false
	}
	seen := statusOf(o).Seen()
	return seen.Revision() >= int64(o.Revisions.Newest) && seen.Run() >= fields.JobLifecycle(o.Fields).Run()
}

func cause(s *lifecycle.Scene, of lifecycle.Subject, step lifecycle.StepState, f finding.Finding) finding.Finding {
	o, key := of.Object, of.Object.Key.String()
	if step.Code == api.JobFailed {
		f.Since = failedAt(statusOf(o))
		if failed := latestFailures(o); len(failed) > 0 {
			f.Remedy, f.Intended = afterFailure(s, o, failed[0]), failed[0].isCanceled()
			f.Remedy.Text += " Then `peer job run " + key + "` starts it again."
		}
		return f
	}

	runs := runsIn(statusOf(o))
	i := slices.IndexFunc(runs, func(r run) bool { return r.state == Running })
	if step.State != lifecycle.StateRunning || i < 0 {
		return f
	}

	limit := "and has no deadline"
	if specOf(o).HasDeadline() {
		limit = "and fails after " + api.FormatDuration(specOf(o).Deadline())
	}
	f.Sentence = fmt.Sprintf("%s: %s: %s; its run %s has lasted %s, %s",
		key, step.Step, step.Message, runs[i].name, s.Ago(runs[i].started), limit)
	f.Remedy = finding.Run("%s shows its progress. If it hangs, end it with `peer job cancel "+key+"`.", "peer logs "+key)
	if len(neverFinished(s, o)) > 0 {
		f.Remedy = finding.Remedy{} // that finding has the right one
	}
	return f
}

// lastPods implements [lifecycle.Explainer.Supports].
func lastPods(s *lifecycle.Scene, of lifecycle.Subject) []lifecycle.Support {
	var keys []api.Key
	for _, child := range s.Cluster.Children(of.Object, loop) {
		keys = append(keys, child.Object.Key)
	}
	return []lifecycle.Support{{Keys: keys}}
}

func stamp(t time.Time) string { return t.UTC().Format("2006-01-02 15:04 MST") }
