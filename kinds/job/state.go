package job

import (
	"maps"
	"slices"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/fields"
	"starling.dev/starling/kinds/internal/codec"
	"starling.dev/starling/kinds/internal/digests"
	"starling.dev/starling/kinds/internal/workload"
	"starling.dev/starling/kinds/pod/podset"
	"starling.dev/starling/kinds/schedule"
	"starling.dev/starling/lifecycle"
)

// state is all that a decision knows.
type state struct {
	Key api.Key
	ID  string
	// Executor is the name of this machine.
	Executor string
	reads
	// Last is the status that the last decision has recorded.
	Last status
	// Images are the digests of the revisions. They are no reads, since only a new pod needs them.
	Images digests.History
	// Succeeded has the lists of all executors. They are no reads; see [derived.Overruled].
	Succeeded successes

	// These look up the causes of a failure, for its message. KillReason returns why a pod was killed, or "". StuckPod returns a pod
	// of a run that can't start, and why.
	KillReason func(pod api.Key) string
	StuckPod   func(run string) (pod api.Key, reason string, found bool)
}

// reads are the fields that the step runs reads. It runs again whenever one of them changes. The paths are fixed; see package codec.
type reads struct {
	Spec fields.JobSpec
	// Requests counts the runs that people have asked for, and Canceled names those that they have canceled last.
	Requests int64    `path:"lifecycle.run"`
	Canceled []string `path:"lifecycle.cancel"`
	// Paused says that a person has paused the schedule.
	Paused bool `path:"lifecycle.schedulePaused"`
	// Inherited is the revision that needs no pod.
	Inherited int64 `path:"lifecycle.inherited"`
	derived
}

// derived are the reads that [derive] computes from other objects and from the time.
type derived struct {
	// Revision is the last one that changed the spec of the pods.
	Revision int64 `path:"revision,always"`
	// Pins are the current versions of the configs and secrets, which a new pod gets.
	Pins codec.Raw `path:"pins"`
	// Pods has the pods by ticket.
	Pods map[string]podState `path:"children"`
	// Alarm is [status.Wake] once that has come, or a scheduled time that a wrong clock has set. It only runs the step.
	Alarm time.Time `path:"alarm"`
	// Overruled is true if the status denies a success that an executor has listed. It only runs the step.
	Overruled bool `path:"overruled"`
	// Isolated is true if this machine may be cut off. Its pods would compete with those of the others.
	Isolated bool `path:"isolated"`
	Restore  workload.Restore
}

// podState is a pod of a run. It is zero if there is none.
type podState struct {
	Phase podPhase `path:"state"`
	// Exit and Ended are present in the phase podEnded.
	Exit  codec.Optional[int64]     `path:"exit"`
	Ended codec.Optional[time.Time] `path:"time"`
}

type podPhase string

const (
	podActive  podPhase = "active"
	podStuck   podPhase = "stuck" // it can't start
	podEnded   podPhase = "ended"
	podLeaving podPhase = "leaving" // it is deleted, and may still run
	podGone    podPhase = "gone"    // it is deleted, and is not known to run
)

func (p podState) succeeded() bool { return p.Exit.Present && p.Exit.Value == 0 }
func (p podState) failed() bool    { return p.Exit.Present && p.Exit.Value != 0 }

// status is the outputs of the step runs. People read it, and it is all that one decision remembers for the next.
type status struct {
	// Runs has the open runs and the latest closed ones, by name. Latest is the state of the last one that has begun.
	Runs   map[string]runStatus `path:"status.runs"`
	Latest string               `path:"status.last"`
	// Next is the next scheduled time, and Skipped the last one that got no run.
	Next    time.Time `path:"status.next"`
	Skipped time.Time `path:"status.skipped"`
	Seen    triggers  `path:"status.seen"`
	// Wake is when the next decision is due, at the latest.
	Wake time.Time `path:"status.wake"`
	// FailedAt is when a run last failed.
	FailedAt time.Time `path:"status.loops.job.failed"`
	// Succeeded has only the list of this executor, which the engine stores apart from the other outputs.
	Succeeded successes `path:"status.loops.job.succeeded"`
	// Digests are the images that each revision has run.
	Digests digests.Stored `path:"status.loops.job.digests"`
	// HaltedFor is the ID of the restore for which all pods have stopped. The volumes wait for it.
	HaltedFor string `path:"status.loops.job.halted"`
}

// triggers are the causes of runs that have been handled.
type triggers struct {
	Revision int64 `path:"revision,always"`
	Requests int64 `path:"run,always"`
	// Schedule, with its time zone, is the one from which [status.Next] comes.
	Schedule string `path:"schedule"`
}

// runStatus is a [run] in the status.
type runStatus struct {
	Number  int64                  `path:"number,always"`
	State   string                 `path:"state"`
	Started time.Time              `path:"started"`
	Message codec.Optional[string] `path:"message"` // once it has begun
	Exit    codec.Optional[int64]  `path:"exit"`    // once it has failed
}

func specOf(o *lifecycle.Object) fields.JobSpec { return fields.JobSpec(o.Fields) }

// statusOf returns a view of a job's status, for code that needs only a field or two of it.
func statusOf(o *lifecycle.Object) fields.JobStatus {
	return fields.JobStatus(o.Results[stepRuns].Outputs)
}

func scheduleOf(spec fields.JobSpec) schedule.Schedule {
	return schedule.Of(api.Fields(spec), spec.Root())
}

func (s state) podKey(ticket string) api.Key { return podset.Key(s.Key, s.ID, ticket) }

// ticketsOf returns the tickets of a run's pods, sorted.
func (s state) ticketsOf(run string) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(s.Pods)), func(ticket string) bool { return runOf(ticket) != run })
}

// hasPod reports whether a run has a pod in one of the phases.
func (s state) hasPod(run string, phases ...podPhase) bool {
	for ticket, p := range s.Pods { // the order has no effect
		if runOf(ticket) == run && slices.Contains(phases, p.Phase) {
			return true
		}
	}
	return false
}

// mayRun reports whether a pod of a run runs, or may start.
func (s state) mayRun(run string) bool { return s.hasPod(run, podActive, podStuck, podLeaving) }

// lastAttempt returns the number of the last attempt at a completion, from 0, and its pod.
func (s state) lastAttempt(run string, index int64) (attempt int64, p podState) {
	for s.Pods[ticket(run, index, attempt+1)].Phase != "" {
		attempt++
	}
	return attempt, s.Pods[ticket(run, index, attempt)]
}
