package job

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/fields"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/lifecycle/finding"
)

// This file watches the promise that runs succeed. It is broken from a failed run until the next successful one.

// latestFailures returns the runs that have failed since the last success, the newest first. They include the canceled ones.
func latestFailures(o *lifecycle.Object) (failed []run) {
	for _, r := range slices.Backward(runsIn(statusOf(o))) {
		if r.state == Succeeded {
			break
		}
		if r.state == Failed {
			failed = append(failed, r)
		}
	}
	return failed
}

// isCanceled reports whether a person has ended a failed run. One that was still queued has no message.
func (r run) isCanceled() bool { return r.message == canceled || r.started.IsZero() }

// owns reports whether a pod of the job belongs to the run.
func (r run) owns(p *lifecycle.Object) bool {
	return runOf(ticketOf(p)) == r.name
}

// failedBefore reports the failure of a job's run while the next one lasts, or after that was canceled. Otherwise the step reports it.
func failedBefore(s *lifecycle.Scene, o *lifecycle.Object) []finding.Finding {
	all := latestFailures(o)
	failed := slices.DeleteFunc(slices.Clone(all), run.isCanceled)
	if len(failed) == 0 || (len(Open(o.Results[stepRuns].Outputs)) == 0 && !all[0].isCanceled()) {
		return nil
	}

	last := failed[0]
	f := finding.Finding{
		Code: runFailed, Continues: api.JobFailed, Severity: finding.Warning, Since: last.started,
		Symptom: finding.Failing, Effect: fmt.Sprintf("runs of %s fail", o.Key),
		Sentence: fmt.Sprintf("%s: its previous run has failed: %s", o.Key, last.message),
		Remedy:   afterFailure(s, o, last),
	}
	if len(failed) > 1 {
		f.Severity = finding.Critical
	}
	return []finding.Finding{f}
}

// afterFailure returns the remedy for a failed run.
func afterFailure(s *lifecycle.Scene, o *lifecycle.Object, r run) finding.Remedy {
	for _, child := range s.Cluster.Children(o, loop) {
		status := child.Object.Status()
		_, exit := pod.FailedExit(status)
		isCause := exit == r.exit && r.owns(child.Object)
		if code, _ := pod.Killed(status); code != "" && isCause {
			return finding.ForCode(code)
		}
	}

	if strings.Contains(r.message, neverStarted) {
		return finding.Advise("Fix that cause.")
	}

	text := "Fix the cause; %s shows the output."
	if r.exit == 0 && specOf(o).HasDeadline() {
		text = "If it only needs more time, raise spec.deadline; %s shows the output."
	}
	return finding.Run(text, "peer logs "+o.Key.String())
}

// failedAt returns when a job's last run failed. If an earlier release has judged that run, only its start is known.
func failedAt(status fields.JobStatus) time.Time {
	started, _ := Latest(api.Fields(status))
	if at := status.Loops().Job().Failed(); at.After(started) {
		return at
	}
	return started
}
