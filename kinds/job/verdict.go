package job

import (
	"fmt"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/pod"
)

// judgeRuns closes the runs that have succeeded or failed, and those that a person has canceled.
func judgeRuns(s state, runs []run, c *clock) []run {
	runs = slices.Clone(runs)
	for i, r := range runs {
		if r.state == Failed && r.exit == pod.ExitUnknown && isKnownAgain(s, r) {
			r.state, r.exit = Running, 0
		}
		if r.state == Running {
			r = judge(s, r, c)
		}
		if r.open() && slices.Contains(s.Canceled, r.name) {
			r.state, r.message = Failed, canceled
		}
		runs[i] = r
	}
	return runs
}

// isKnownAgain reports whether the pod with an unknown result has given its name to a double, which had the ticket.
func isKnownAgain(s state, r run) bool {
	for _, t := range s.ticketsOf(r.name) {
		if s.Pods[t].Exit.Value == pod.ExitUnknown {
			return false
		}
	}
	if s.hasPod(r.name, podActive, podStuck) {
		return true
	}

	for i := range s.Spec.Completions() {
		if _, p := s.lastAttempt(r.name, i); p.Phase != podEnded { // a person may have deleted it
			return false
		}
	}
	return true
}

// judge returns a running run with its progress. It succeeds with all completions, and fails with the last attempt at one of them,
// or at its deadline.
func judge(s state, r run, c *clock) run {
	completions, done := s.Spec.Completions(), int64(0)
	for i := range completions {
		switch attempt, p := s.lastAttempt(r.name, i); {
		case p.succeeded():
			done++
		case p.failed() && attempt >= s.Spec.Retries():
			r.state, r.exit = Failed, p.Exit.Value
			r.message = describeFailure(s, s.podKey(ticket(r.name, i, attempt)), r.exit)
			return r
		}
	}

	r.message = describeProgress(done, completions)
	switch {
	case done == completions:
		r.state = Succeeded
	case s.Spec.HasDeadline() && c.reached(r.started.Add(s.Spec.Deadline())):
		r.state, r.message = Failed, describeTimeout(s, r)
	}
	return r
}

func describeProgress(done, completions int64) string {
	return fmt.Sprintf("%d of %d pods have succeeded", done, completions)
}

// describeFailure returns the message of a run whose pod has failed.
func describeFailure(s state, key api.Key, exit int64) string {
	if exit == pod.ExitUnknown {
		if !pod.HasVolumes(api.Fields(s.Spec)) {
			return key.String() + " lost its machine, so its result is unknown"
		}
		return key.String() + " lost its machine, or its volume changed, so its result is unknown"
	}
	if kill := s.KillReason(key); kill != "" {
		return fmt.Sprintf("%s; %s exited with code %d", kill, key, exit)
	}

	message := fmt.Sprintf("%s exited with code %d%s; see `peer logs %[1]s`", key, exit, pod.ExitMeaning(exit))
	if exit == 255 {
		message += "; a power cut of its machine gives that code too"
	}
	return message
}

// neverStarted introduces, in the message of a run, the reason for which a pod has not started.
const neverStarted = " never started: "

// describeTimeout returns the message of a run that has met its deadline. It names a pod that can't start, since that is deleted now.
func describeTimeout(s state, r run) string {
	message := "it did not finish within its deadline of " + api.FormatDuration(s.Spec.Deadline())
	if key, reason, found := s.StuckPod(r.name); found {
		message += fmt.Sprintf("; %s%s%.300s", key, neverStarted, reason)
	}
	return message
}
