package lifecycle

import (
	"context"
	"time"

	"starling.dev/starling/api"
)

// Where says which peer runs a step.
type Where int

// The places of a step.
const (
	// OnExecutor steps run on the peer that rendezvous hashing chooses among the eligible members.
	OnExecutor Where = iota
	// OnMachine steps run on the machine that status.machine names. Those of a Machine run on the
	// machine itself.
	OnMachine
)

// Loop is a control loop. It owns fields, declares what it reads, and runs only when it is called.
type Loop struct {
	Name string
	// Claims are resources outside the cluster's objects that no other loop may touch, such as
	// "nftables:starling" or "containerd".
	Claims []string
	// Entries is how many entries the loop may write about one object at once. Zero means
	// [DefaultEntries].
	Entries int
	Steps   []Step
}

// Step is one action of a loop at one place in an object's lifecycle.
type Step struct {
	Name string
	// If lists fields of which an object must have at least one. Other objects skip the step. If it
	// is empty, the step concerns every object.
	If []string
	// After and Before order the step relative to steps and targets. They require nothing.
	After, Before []string
	// The step runs only when everything in Requires is done, and is undone before they are. The
	// steps in Wants run first as well, but their failure does not hold the step back.
	Requires, Wants []string
	// RequiredBy and WantedBy are the inverse. They add the step to a lifecycle without changing
	// any other definition.
	RequiredBy, WantedBy []string
	// Goal is true if an object may be switched to the step, as to a goal target.
	Goal  bool
	Where Where
	// Reads are the field paths that the step's success depends on. A change makes the step dirty.
	// A path covers everything below it; "*" matches one map key.
	Reads []string
	// Authors selects whose edits of the spec run the step. It reads the spec as one of them last
	// left it, so edits by others do not affect it. It does not concern an object that none of them
	// has edited. The zero value selects everybody.
	Authors api.Authors
	// Consults lists what wakes the step while it is blocked or failed: kinds ("Machine"),
	// "members", or field paths.
	Consults []string
	// Feedback lists those reads that a later step writes. They may run the step again Budget times
	// in one generation, and then with backoff.
	Feedback []string
	// Budget limits runs by feedback. Zero means [DefaultBudget].
	Budget int
	// Outputs are the field paths that the step owns and writes.
	Outputs []string
	// Own is the path of those outputs of an acting or managing step that are kept for each machine that has run it. They never
	// compete with another machine's, and remain when the step is undone. Optional.
	Own string
	// Portable lists the outputs that remain when the object leaves a machine with the rank member. They may be lies, so no step
	// on the next machine may act on them.
	Portable []string
	// Lasting keeps the outputs of a step without an Undo when it is undone, unless the object is deleted.
	Lasting bool
	// Keep returns those outputs of a managing step that remain when it is undone. Optional.
	Keep func(Outputs) Outputs
	// AfterUndo is true if the step can't finish until the object's old machine has undone its part. That machine
	// otherwise waits for all that the new one can do in advance.
	AfterUndo bool
	// Stays reports whether the object may stay on its machine while this step, which places it, is blocked. The later steps
	// then still repeat their work there, as after a crash, but apply no edit. Optional.
	Stays func(Inputs) bool
	// Reserves is true if the step reserves resources on its machine for the object. The machine
	// keeps the reservation, outside the replicated state, until everything that requires the step
	// is undone.
	Reserves bool
	// Timeout limits one attempt. Required.
	Timeout time.Duration
	// UntilStalled makes Timeout count from the last call of [Progressed], so that an attempt lasts as long as it
	// makes progress.
	UntilStalled bool
	// Patience returns how much longer a [Pending] step may wait for an object with these fields.
	// Optional.
	Patience func(api.Fields) time.Duration
	// Every runs an acting step again in this interval, even if none of its reads has changed, to
	// check things that no field contains. Zero means never. A converged object stays converged
	// meanwhile.
	Every time.Duration
	// Next is like Every, for times that depend on the object's fields and the step's outputs. It returns the time of the run after
	// the last one, or the zero time. Optional.
	Next func(f api.Fields, last time.Time) time.Time
	// Retry says when a failed attempt is retried.
	Retry Retry
	// FreshBackoff makes the backoff begin again after a success, and when the reads change. Otherwise failures add up,
	// as they must if the step's work can be lost right after it succeeded.
	FreshBackoff bool

	// Exactly one of Decide, Manage and Do is set.

	// Decide is a pure function of its inputs and of what it consults. It runs inside the core.
	Decide func(View, Inputs) (Outputs, error)
	// Manage decides like Decide, and also returns the objects of the kind Children that the step
	// owns. It is called again until it returns no more changes. It must read its children through
	// the kind's derived fields, so that it runs again when one of them changes. On the way down
	// the step is undone when its children are deleted. An acting step may own children as well;
	// see [Owns].
	Manage   func(View, Inputs) (Outputs, []Child, error)
	Children string
	// Do acts, outside the core. It must be cancellable and idempotent: it runs again after the
	// peer has restarted, to adopt or repair what exists.
	Do func(context.Context, Host, Inputs) (Outputs, error)
	// Undo reverts Do on the way down. It is nil if there is nothing to revert.
	Undo func(context.Context, Host, Inputs) error
	// Expect returns what Do will write, for plans. It must be pure. Without it, plans expect that
	// Do writes what it wrote before. A deciding step has it if plans should not stop at its wait.
	Expect func(Inputs) Outputs
}

// Repeats reports whether the step runs again while its reads stay the same.
func (s *Step) Repeats() bool { return s.Every > 0 || s.Next != nil }

// Retry is an exponential backoff. It begins with Base and doubles with each consecutive failure,
// up to Max. The zero value retries after 1 s, 2 s, … up to 1 min.
type Retry struct {
	Base, Max time.Duration
}

// Inputs is everything that a step sees of its object.
type Inputs struct {
	Key api.Key
	// ID is the object's identity (incarnation) in hex, stable for its life.
	ID string
	// Rev is the revision whose spec the step reads.
	Rev uint64
	// Heads is [Object.Heads] for that spec.
	Heads uint64
	// Fields holds the declared reads, with defaults filled in.
	Fields api.Fields
	// Previous holds the step's own outputs of its last attempt, so that the step can be
	// idempotent.
	Previous Outputs
	// Machine is the name of the machine that runs the step.
	Machine string
	// Attempt is the number of the attempt, from 1.
	Attempt uint64
	// Now is when an acting step began. Done is true if it has succeeded with the same reads before.
	Now  time.Time `json:"-"`
	Done bool      `json:"-"`
	// Undone is true if the step was undone last, as by a stop or a move.
	Undone bool `json:"-"`
}

// Outputs are the fields that a step writes. They must be covered by its declared Outputs.
type Outputs = api.Fields

// Host is what an acting step may use of its machine. The engine only passes it on; package host
// defines its methods.
type Host any

// View is the local copy of the cluster that a deciding step may read besides its inputs. It must
// not be kept after Decide returns.
type View interface {
	Finder
	Others
	// Objects returns the live objects of a kind, sorted by key. They must not be modified.
	Objects(kind string) []*Object
	// Member returns a machine's liveness, as seen from here.
	Member(machine string) Member
	// Reserved returns the sum of what the live objects on a machine reserve, except one.
	Reserved(machine string, except api.Key) Reservation
	// Placed returns the number of live objects on a machine, except one.
	Placed(machine string, except api.Key) int
	// Siblings returns, by machine, the number of other objects with the same parent. The map must
	// not be modified.
	Siblings(of api.Key) map[string]int
	// Held returns the sum of this machine's own reservations, except those of the object with the
	// given ID. The machine uses this ledger for admission, which is the final decision.
	Held(exceptID string) Reservation
	// Cluster returns the wider view that Derive gets.
	Cluster() Cluster
	// Now returns the time of the event that is being handled.
	Now() time.Time
	// Random returns the next 64 bits of the core's seeded source.
	Random() uint64
	// Lapsed reports whether a pod's guard on this machine has stopped its containers, since a lease has run out.
	Lapsed(podID string) bool
	// IsPlan reports whether the view is that of a plan. Its objects have the specs that they would get, but their present results.
	IsPlan() bool
	// Edited reports whether the view is that of a plan whose change set includes an object.
	Edited(key api.Key) bool
}

// Member is a machine's liveness, as seen by this peer.
type Member struct {
	// Alive is false if gossip considers the machine failed.
	Alive bool
	// Since is when that was first seen.
	Since time.Time
	// Early is true if that was sooner than usual: the machine has a pod with a short grace, and not even its kernel answered.
	Early bool
	// Answered is when its kernel has last answered since then, although its peer does not. Only the homes of volumes are asked.
	Answered time.Time
	// Silent is true once a majority of the voters, when asked, finds the machine silent too.
	Silent bool
	// Reprieved is true while the voters are not asked about the machine, since their majority has just returned.
	Reprieved bool
	// Removed is true if the machine does not belong to the cluster, or no longer does.
	Removed bool
	// Voter is true if the machine is one of the voters.
	Voter bool
	// Untrusted is true if the machine has the rank member, and not manager.
	Untrusted bool
}

// Error is a step's failure with details.
type Error struct {
	// Code is one of the codes in package api, such as "ImageNotFound".
	Code string
	// Message is one sentence: what is wrong, where, and what to do.
	Message string
	// Wait is true if retrying alone will not help. The step runs again when something that it
	// consults or reads changes, and now and then with backoff.
	Wait bool
	// Outputs are written together with the failure, such as a refusal that is read as feedback.
	Outputs Outputs
}

// Error returns the message.
func (e *Error) Error() string { return e.Message }
