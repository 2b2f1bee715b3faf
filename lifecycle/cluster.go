package lifecycle

import (
	"iter"
	"time"

	"starling.dev/starling/api"
)

// Cluster is the view of other objects that a kind's Derive gets. The core records what Derive
// reads, and calls it again when that changes.
type Cluster interface {
	View
	// Belongs reports whether a machine is a member of the cluster.
	Belongs(machine string) bool
	// Object returns an object, which must not be modified.
	Object(key api.Key) (*Object, bool)
	// Follow is like Object, and also records the read of a machine that the object is not on. Without a name,
	// it records a read of all objects of the kind.
	Follow(key api.Key) (*Object, bool)
	// Users returns the objects that need an object, sorted by key.
	Users(key api.Key) []*Object
	// Cached returns a value that depends on an object alone. Each kind may have one such value.
	Cached(o *Object, compute func() any) any
	// Done reports whether a step of an object is done for the current values of the fields that it reads.
	Done(o *Object, step string) bool
	// Children returns the states of the children that a loop made for an object, sorted by key.
	Children(parent *Object, loop string) []ChildState
	// Ask asks the voters now whether a machine is silent.
	Ask(machine string)
	// WakeAt schedules another evaluation of the object.
	WakeAt(t time.Time)
	// Kin returns the objects of all kinds in a namespace that have this [Kind.Kin], sorted by key. It returns nil if there are
	// so many that chance spreads them. Shortly after a start it may miss objects of other machines.
	Kin(namespace, kin string) []*Object
	// Peek is like Object, but records no read. A step that followed its own object would wake itself by each result.
	Peek(key api.Key) (*Object, bool)
	// UpToDate reports whether no machine is below the latest level of features. It saves reading all machines.
	UpToDate() bool
}

// Finder finds objects of a [View] without decoding all of a kind.
type Finder interface {
	// Find yields the objects of [View.Objects] whose outline is wanted. Prefer it for pods: a peer keeps few of them decoded,
	// and Find decodes only those that it yields. It calls wanted in no particular order.
	Find(kind string, wanted func(Outline) bool) iter.Seq[*Object]
	// Lookup implements [Index.Find]. LookupKeys returns only the keys.
	Lookup(ix Index, kind string, terms []string) []*Object
	LookupKeys(ix Index, kind string, terms []string) []api.Key
	// Holding returns the objects with a value of [Kind.Unique], sorted by key. Each of them is evaluated again when the list changes.
	Holding(value string) []*Object
}

// Others answers questions about the state of other objects.
type Others interface {
	// Standing returns the state of an object, by its key as written in a spec.
	Standing(key string) Standing
	// Nearest returns the existing key that resembles the given one most, or "". It never returns
	// the excepted key.
	Nearest(key, except string) string
	// Started reports whether the containers of an object or of one of its children run, ready or not.
	Started(key string) bool
	// DeletedOutputs returns the last outputs of a step in each deleted incarnation of a name, newest first. They must not be modified.
	DeletedOutputs(key api.Key, step string) []api.Fields
}

// Standing is the state of another object.
type Standing struct {
	Exists bool
	// Up is true if the object has reached its goal, unless the goal is a target at which it is
	// down.
	Up      bool
	Verdict State
	Goal    string
	// Requires lists the objects that this object requires.
	Requires []string
}

// ChildState is the state of a child, as its parent's step sees it.
type ChildState struct {
	Object *Object
	// Settled is true if the child runs its spec, Ready if it is also ready for work.
	Settled, Ready bool
	// Available is true if the child accepts connections and will continue to do so, even if part of
	// its spec is still missing.
	Available bool
	// Progressing is true if the child is on its way to its goal, and nothing holds it up.
	Progressing bool
	// Trouble is the first step that has failed, if any.
	Trouble StepState
}

// The states of a child, as steps read them below "children.".
const (
	ChildServing   = "serving"   // it runs its spec and is ready
	ChildAvailable = "available" // it accepts connections, but part of its spec is missing
	ChildRunning   = "running"   // it runs its spec, but is not ready
	ChildChanging  = "changing"  // it does not run its spec yet
	ChildLeaving   = "leaving"   // it is being deleted
)

// String returns one of the Child constants.
func (c ChildState) String() string {
	switch {
	case c.Object.Deleted:
		return ChildLeaving
	case c.Ready:
		return ChildServing
	case c.Available:
		return ChildAvailable
	case c.Settled:
		return ChildRunning
	}
	return ChildChanging
}
