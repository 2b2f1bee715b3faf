package deployment

import "time"

// A deployment that is stopped during a rollout, or after a failed one, remembers its trial. Its start would otherwise give all pods the
// revision on trial. A new revision during the stop ends that: a person may stop a deployment to keep two revisions apart, and after a
// rollback with data, only the restored revision may run.

// keptOverStop returns the part of the status that outlasts the pods.
func keptOverStop(last status) status {
	isRollingOut := last.Trial.Passed > 0 && !last.Trial.revisionPassed()
	if !isRollingOut && !last.Trial.failed() {
		return status{Ties: last.Ties}
	}

	kept := status{
		Suspended: true, Ties: last.Ties,
		Newest: last.Newest, Trial: last.Trial, FailedAt: last.FailedAt, Proofs: last.Proofs,
		Digests: last.Digests, UnlockedUpTo: last.UnlockedUpTo,
	}
	kept.Trial.Deadline = time.Time{} // the next pods get their own time
	return kept
}

// unlessSuperseded returns the status without a suspended trial, if the deployment has got another revision since its stop.
func unlessSuperseded(last status, newest int64) status {
	if last.Suspended && last.Newest != newest {
		return status{Ties: last.Ties}
	}
	return last
}
