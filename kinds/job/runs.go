package job

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/fields"
	"starling.dev/starling/kinds/internal/codec"
)

// run is one execution of a job. It is open while it is queued or running, and closed after that.
// Only an unknown result and a success that another executor has seen change a closed run.
type run struct {
	name, state, message string
	// number is its place in the order of runs, and exit the code of the pod that made it fail.
	number, exit int64
	started      time.Time
}

func (r run) open() bool { return r.state == Queued || r.state == Running }

const (
	// canceled is the message of a canceled run, and its only lasting mark in the status of every release.
	canceled = "the run was canceled"
	// scheduledName is the layout of the name of a scheduled run.
	scheduledName = "20060102t1504"
)

// ticket identifies an attempt at a completion of a run.
func ticket(run string, index, attempt int64) string {
	return strings.TrimSuffix(fmt.Sprintf("%s-%d-retry%d", run, index, attempt), "-retry0")
}

// runOf returns the name of a ticket's run.
func runOf(ticket string) string {
	name, _, _ := strings.Cut(ticket, "-")
	return name
}

// runs returns the recorded runs, oldest first.
func (s status) runs() (runs []run) {
	for name, r := range s.Runs { // sorted below
		runs = append(runs, run{name: name, state: r.State, message: r.Message.Value, number: r.Number, exit: r.Exit.Value, started: r.Started})
	}
	slices.SortFunc(runs, func(a, b run) int { return cmp.Or(cmp.Compare(a.number, b.number), cmp.Compare(a.name, b.name)) })
	return runs
}

// recorded returns a run for the status.
func (r run) recorded() runStatus {
	return runStatus{
		Number: r.number, State: r.state, Started: r.started,
		Message: codec.Optional[string]{Value: r.message, Present: !r.started.IsZero()},
		Exit:    codec.Optional[int64]{Value: r.exit, Present: r.state == Failed},
	}
}

// runsIn returns the runs in a job's status, oldest first.
func runsIn(s fields.JobStatus) []run { return codec.Decode[status](api.Fields(s)).runs() }

// Requested returns the name of the run for a value of [FieldRun].
func Requested(n int64) string { return fmt.Sprint("run", n) }

// NextRun returns the value of [FieldRun] that asks for another run.
func NextRun(spec, status api.Fields) int64 {
	return max(fields.JobLifecycle(spec).Run(), fields.JobStatus(status).Seen().Run()) + 1
}

// Open returns the names of the runs in a job's status that are in progress or queued.
func Open(status api.Fields) (names []string) {
	for _, r := range runsIn(fields.JobStatus(status)) {
		if r.open() {
			names = append(names, r.name)
		}
	}
	return names
}

// Latest returns when the last run in a job's status began, and whether the last one that has succeeded or failed has failed.
func Latest(status api.Fields) (started time.Time, failed bool) {
	for _, r := range runsIn(fields.JobStatus(status)) {
		if !r.started.IsZero() {
			started = r.started
		}
		if r.state == Succeeded || r.state == Failed {
			failed = r.state == Failed
		}
	}
	return started, failed
}
