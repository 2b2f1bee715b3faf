// Package verdict names the states of a project's revision. The cluster judges them, and commands print them.
package verdict

// State is the state of a revision. Logs store [Worked], [Undone] and [Failed], so these texts must not change.
type State string

// The states of a rollout that goes on.
const (
	RollingOut State = "rolling out"
	Waiting    State = "waiting"    // no pod makes progress
	Converting State = "converting" // a machine converts a volume, which may take long
	Held       State = "held"       // all workloads run it, except those that people hold back
	Works      State = "works"      // all workloads run it
)

// The ends of a rollout.
const (
	Worked      State = "worked"      // it has run for long enough
	Failed      State = "failed"      // it has failed, and is in place
	TimedOut    State = "timed out"   // it has failed by making no progress
	Undone      State = "undone"      // it has failed, and all objects are back
	Unconfirmed State = "unconfirmed" // it has made no progress, for lack of a machine or a majority
	Replaced    State = "replaced"    // a later change has overwritten it
	Superseded  State = "superseded"  // a concurrent revision has won
)

// The further states in a project's history.
const (
	Applied State = "applied" // a later revision has followed, and it has no recorded outcome
	Deleted State = "deleted" // it has deleted the project, apart from its data
	Mixed   State = "mixed"   // it is the newest, and some effects of a superseded one stay
)

// Runs reports whether the workloads run the revision.
func (s State) Runs() bool { return s == Held || s == Works || s == Worked }

// IsNotInForce reports whether the rollout has ended without a failure, and without the workloads running the revision as a whole.
func (s State) IsNotInForce() bool {
	return s == Unconfirmed || s == Replaced || s == Superseded || s == Mixed
}

// HasFailed reports whether the rollout has failed.
func (s State) HasFailed() bool { return s == Failed || s == TimedOut || s == Undone }
