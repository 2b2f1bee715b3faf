package job

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/internal/diagnose/finding"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/kinds/schedule"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/lifecycle"
)

const (
	runFailed        = "EarlierRunFailed"
	runLate          = "RunLate"
	runSkipped       = "RunSkipped"
	runsReplaced     = "RunsReplaced"
	scheduleIgnored  = "ScheduleIgnored"
	workInBackground = "WorkInBackground"
)

func explainer() lifecycle.Explainer {
	return lifecycle.Explainer{
		Codes: []finding.Doc{
			{Code: runFailed, Means: "A run is in progress, and the one before it has failed."},
			{Code: runLate, Means: "A scheduled time is more than two minutes past and has no run, or its run began that late."},
			{Code: runSkipped, Means: "The last scheduled time got no run: an earlier run lasted, or the time was missed."},
			{Code: runsReplaced, Means: "The last two runs did not finish, because the next run replaced each of them."},
			{Code: scheduleIgnored, Means: "The job has a schedule, but manual is set."},
			{Code: workInBackground, Means: "A shell line of the job ends with &, so the run ends before its work. Only `why` shows that."},
		},
		Findings: func(s *lifecycle.Scene, of lifecycle.Subject) []finding.Finding {
			o := of.Object
			return slices.Concat(volume.OfUser(s, of), unkeptSchedule(s, o), neverFinished(s, o), failedBefore(o), inBackground(o))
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
	f, status := of.Object.Fields, of.Object.Results["runs"].Outputs
	runs := slices.DeleteFunc(runsIn(status), func(r *run) bool { return r.started.IsZero() })
	if len(runs) == 0 {
		clauses = append(clauses, "it has not run yet")
	} else {
		last := runs[len(runs)-1]
		clauses = append(clauses, fmt.Sprintf("its last run began %s ago (%s)", s.Ago(last.started), last.state))
	}

	if n := f.Int("spec.completions"); n > 1 {
		clauses = append(clauses, fmt.Sprintf("each run has %d pods, %d at a time, which do the same work unless the program reads %s",
			n, min(n, max(f.Int("spec.parallel"), 1)), indexVariable))
	}

	switch next := status.Time("status.next"); {
	case f.Bool("spec.manual"):
		return append(clauses, "it runs only when a person starts it")
	case !f.Has("spec.schedule"):
		return append(clauses, "it has no schedule, so it runs again only when its spec changes or a person starts it")
	case !next.IsZero():
		return append(clauses, fmt.Sprintf("its schedule %q is in the time zone %s, so the next run is on %s, %s",
			f.String("spec.schedule"), f.String("spec.timeZone"), next.UTC().Weekday(), stamp(next)))
	}
	return clauses
}

func phase(of lifecycle.Subject) string {
	if of.Eval.Verdict == lifecycle.Converged && Completed(of.Object) {
		return "completed"
	}
	if trouble := of.Eval.Trouble(); trouble.State == lifecycle.StateBlocked && trouble.Code == api.JobFailed {
		return "failed"
	}
	return ""
}

func cause(s *lifecycle.Scene, of lifecycle.Subject, step lifecycle.StepState, f finding.Finding) finding.Finding {
	o, key := of.Object, of.Object.Key.String()
	if step.Code == api.JobFailed {
		f.Since = failedAt(o.Results["runs"].Outputs)
		f.Remedy = finding.Run("Fix the cause; %s shows the output. Then `peer job run "+key+"` starts it again.", "peer logs "+key)
		f.Remedy.Text += deadlineAdvice(o)
		return f
	}

	runs := runsIn(o.Results["runs"].Outputs)
	i := slices.IndexFunc(runs, func(r *run) bool { return r.state == Running })
	if step.State != lifecycle.StateRunning || i < 0 {
		return f
	}

	limit := "and has no deadline"
	if o.Fields.Has("spec.deadline") {
		limit = "and fails after " + o.Fields.String("spec.deadline")
	}
	f.Sentence = fmt.Sprintf("%s: %s: %s; its run %s has lasted %s, %s",
		key, step.Step, step.Message, runs[i].name, s.Ago(runs[i].started), limit)
	f.Remedy = finding.Run("%s shows its progress. If it hangs, end it with `peer job cancel "+key+"`.", "peer logs "+key)
	if len(neverFinished(s, o)) > 0 {
		f.Remedy = finding.Remedy{} // that finding has the right one
	}
	return f
}

// inBackground reports a container whose shell line ends with "&". The shell then exits with success, without waiting.
func inBackground(o *lifecycle.Object) []finding.Finding {
	for _, name := range o.Fields.Keys("spec.containers") {
		words := pod.CommandWords(o.Fields, name)
		if n := len(words); n >= 3 && words[n-2] == "-c" && strings.HasSuffix(strings.TrimSpace(words[n-1]), "&") {
			return []finding.Finding{finding.Hint(workInBackground,
				fmt.Sprintf("%s: the command of container %s ends with &, so the shell exits, and its last command is killed", o.Key, name),
				finding.Run("Remove the & with %s.", "peer edit "+o.Key.String()))}
		}
	}
	return nil
}

// deadlineAdvice returns a sentence after a space if a job's deadline may have ended its last failed run, or else "".
func deadlineAdvice(o *lifecycle.Object) string {
	if o.Fields.Has("spec.deadline") && lastFailedWithoutExit(o.Results["runs"].Outputs) {
		return " If it only needs more time, raise spec.deadline first."
	}
	return ""
}

// failedBefore reports the failure of a job's last run while the next one lasts. That is likely to fail too.
func failedBefore(o *lifecycle.Object) []finding.Finding {
	status := o.Results["runs"].Outputs
	closed := slices.DeleteFunc(runsIn(status), (*run).open)
	if len(closed) == 0 || len(Open(status)) == 0 || closed[len(closed)-1].state != Failed {
		return nil
	}

	last := closed[len(closed)-1]
	return []finding.Finding{{
		Code: runFailed, Severity: finding.Notice, Since: last.started,
		Sentence: fmt.Sprintf("the previous run of %s, %s, has failed: %s", o.Key, last.name, last.message),
		Remedy:   finding.Advise("Unless the cause is fixed, this run will fail too.%s", deadlineAdvice(o)),
	}}
}

// failedAt returns when a job's last run failed. If an earlier release has judged that run, only its start is known.
func failedAt(status api.Fields) time.Time {
	started, _ := Latest(status)
	if at := status.Time(fieldFailed); at.After(started) {
		return at
	}
	return started
}

// lastFailedWithoutExit reports whether the last run that has failed did so although none of its pods exited with an error.
func lastFailedWithoutExit(status api.Fields) bool {
	for _, r := range slices.Backward(runsIn(status)) {
		if r.state == Failed {
			return r.exit == 0
		}
	}
	return false
}

// lastPods implements [lifecycle.Explainer.Supports].
func lastPods(s *lifecycle.Scene, of lifecycle.Subject) []lifecycle.Support {
	var keys []api.Key
	for _, child := range s.Cluster.Children(of.Object, loop) {
		keys = append(keys, child.Object.Key)
	}
	return []lifecycle.Support{{Keys: keys}}
}

// unkeptSchedule reports a job that has not run at its last scheduled time.
func unkeptSchedule(s *lifecycle.Scene, o *lifecycle.Object) []finding.Finding {
	if !o.Fields.Has("spec.schedule") || o.Deleted {
		return nil
	}

	status := o.Results["runs"].Outputs
	next, skipped := status.Time("status.next"), status.Time("status.skipped")
	now := "peer job run " + o.Key.String()
	f := finding.Finding{Severity: finding.Warning}
	switch {
	case o.Fields.Bool("spec.manual"):
		f.Code, f.Sentence = scheduleIgnored, fmt.Sprintf("%s does not follow its schedule, because spec.manual is set", o.Key)
		f.Remedy = finding.Run("Remove spec.manual, or start each run with %s.", now)
	case !next.IsZero() && s.Now.Sub(next) > punctual:
		f.Code, f.Since = runLate, next
		f.Sentence = fmt.Sprintf("%s has missed its run of %s, which has not begun yet", o.Key, stamp(next))
	case !skipped.IsZero() && schedule.Of(o.Fields, "spec").Next(skipped).Equal(next):
		f.Code, f.Since = runSkipped, skipped
		f.Sentence, f.Remedy = whySkipped(o, status, skipped)
	default:
		return lateRun(o, status)
	}
	return []finding.Finding{f}
}

// neverFinished reports a job whose runs last longer than the time between two of them, and replace each other.
func neverFinished(s *lifecycle.Scene, o *lifecycle.Object) []finding.Finding {
	const enough = 2
	closed := slices.DeleteFunc(runsIn(o.Results["runs"].Outputs), (*run).open)
	if len(closed) < enough || o.Fields.String("spec.overlap") != "replace" || !o.Fields.Has("spec.schedule") {
		return nil
	}
	latest := closed[len(closed)-enough:]
	_, edited := s.Edited(o.Key, "spec")
	if slices.ContainsFunc(latest, func(r *run) bool { return r.state != Replaced || !r.started.After(edited) }) {
		return nil
	}

	return []finding.Finding{{
		Code: runsReplaced, Severity: finding.Warning, Since: latest[0].started,
		Sentence: fmt.Sprintf("the runs of %s don't finish: each lasts until the next is due, and spec.overlap: replace then ends it", o.Key),
		Remedy:   finding.Run("Choose a longer period or another spec.overlap with %s, or make the runs faster.", "peer edit "+o.Key.String()),
	}}
}

func whySkipped(o *lifecycle.Object, status api.Fields, at time.Time) (string, finding.Remedy) {
	sentence := fmt.Sprintf("%s skipped its run of %s", o.Key, stamp(at))
	if open := Open(status); len(open) > 0 {
		return fmt.Sprintf("%s, because the run %s has not ended", sentence, open[0]),
			finding.Run("End it with %s, limit the runs with spec.deadline, or change spec.overlap.", "peer job cancel "+o.Key.String())
	}

	cause := "an earlier run still lasted"
	if o.Fields.String("spec.missed") == "skip" {
		cause = "the cluster missed that time, or " + cause
	}
	return sentence + ", because " + cause,
		finding.Run("Make up for it with %s. spec.overlap and spec.missed decide about such times.", "peer job run "+o.Key.String())
}

// lateRun reports that the last scheduled run made up for a missed time.
func lateRun(o *lifecycle.Object, status api.Fields) []finding.Finding {
	for _, r := range slices.Backward(runsIn(status)) {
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

func stamp(t time.Time) string { return t.UTC().Format("2006-01-02 15:04 MST") }
