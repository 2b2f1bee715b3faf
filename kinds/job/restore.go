package job

import (
	"slices"

	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/lifecycle"
)

var fieldRestore, fieldHalted = volume.RestoreFields(loop)

// replaceForRestore closes the runs that have begun, while data is being restored. The queued ones start afterwards.
func replaceForRestore(s state, runs []run) []run {
	runs = slices.Clone(runs)
	for i, r := range runs {
		if s.Restore.Pending() && r.open() && (r.state == Running || len(s.ticketsOf(r.name)) > 0) {
			runs[i].state, runs[i].message = Replaced, "it was ended, because data was restored"
		}
	}
	return runs
}

// confirmRestore returns [status.HaltedFor] once no pod can run, and the job's reason to wait.
func confirmRestore(s state, runs []run) (haltedFor string, wait error) {
	if slices.ContainsFunc(runs, func(r run) bool { return s.mayRun(r.name) }) {
		return "", &lifecycle.Pending{Message: volume.Stopping}
	}
	id, message := s.Restore.Describe()
	return id, &lifecycle.Pending{Message: message}
}
