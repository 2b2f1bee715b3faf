package lifecycle

import (
	"time"

	"starling.dev/starling/api"
)

// Object is an immutable snapshot of an object, as the engine sees it.
type Object struct {
	Key api.Key
	// ID is the object's identity (its incarnation) in hex.
	ID  string
	Rev uint64
	// Heads is a hash of the latest edits of the spec. Unlike Rev, it also changes when a concurrent edit arrives.
	Heads uint64
	// Fields holds every field below "spec." and "lifecycle.", defaults filled in.
	Fields api.Fields
	// Left holds, for each step that selects authors, the spec as one of those authors last left
	// it. It has no entry for a step whose authors never edited the object.
	Left map[string]api.Fields
	// Revisions are those between which the object rolls out, if its kind has a [Rollout].
	Revisions Revisions
	// Derived holds the fields that the kind computes from other objects.
	Derived api.Fields
	// Results holds the register of each step, by the step's name.
	Results map[string]Result
	// Deleted is true once the object's target is "deleted".
	Deleted bool
}

// Revisions describes the newest revision of an object, and the last one before it that was rolled out
// completely.
type Revisions struct {
	Newest, Previous uint64     // numbers; 0 if there is none
	Before           api.Fields // the fields as of the previous one
	Everywhere       bool       // the newest one is to run everywhere, or was until a rollout was paused
	Older            []Revision // some that were the previous one before, newest first
	// Restores is the revision of which the newest one is a rollback, or 0. An object without a [Rollout] has it until
	// its next change.
	Restores uint64
}

// Earlier returns the previous revision and the older ones, newest first.
func (r Revisions) Earlier() []Revision {
	if r.Previous == 0 {
		return nil
	}
	return append([]Revision{{Number: r.Previous, Fields: r.Before}}, r.Older...)
}

// Revision is an earlier state of an object.
type Revision struct {
	Number uint64
	Fields api.Fields
}

// Phase is the progress of a step's attempt.
type Phase uint8

// The phases of an attempt. The numbers are those of crdt.Phase.
const (
	PhaseNever   Phase = 0
	PhaseStarted Phase = 1
	PhaseDone    Phase = 2
	PhaseFailed  Phase = 3
	PhaseUndone  Phase = 4
)

// Result is a step's register as the engine reads it.
type Result struct {
	Attempt                          uint64
	Phase                            Phase
	Reads                            [32]byte // hash of the reads it ran with
	Executor                         string   // name of the machine that ran it
	Queued, Ready, Started, Finished time.Time
	Outputs                          Outputs
	Code, Message                    string
	Failures                         int
	RetryAt                          time.Time // zero: retry when something it consults changes. If pending: the end of its patience
	Untrusted                        bool      // a machine with the rank member wrote it, and may lie
}

// Status merges the outputs of all steps into the object's fields below "status.". Each field
// belongs to one step, so nothing is overwritten.
func (o *Object) Status() api.Fields {
	all := api.Fields{}
	for _, r := range o.Results {
		for path, v := range r.Outputs {
			all[path] = v
		}
	}
	return all
}

// Select returns the named fields, without those that the object does not have.
func (o *Object) Select(paths ...string) api.Fields {
	some := api.Fields{} // Select is short enough to be inlined, so most callers have this on their stacks
	o.selectInto(some, paths)
	return some
}

func (o *Object) selectInto(some api.Fields, paths []string) {
	for _, path := range paths {
		if v, ok := o.Field(path); ok {
			some[path] = v
		}
	}
}

// Field returns a field of the spec, the lifecycle or the status as canonical JSON.
func (o *Object) Field(path string) (string, bool) {
	if !api.Below(path, "status") {
		v, ok := o.Fields[path]
		if !ok {
			v, ok = o.Derived[path]
		}
		return v, ok
	}
	for _, r := range o.Results {
		if v, ok := r.Outputs[path]; ok {
			return v, true
		}
	}
	return "", false
}
