package lifecycle

import (
	"strings"

	"starling.dev/starling/api"
)

// Kind is a kind of object: its table, its lifecycle, and the functions that the core calls for its
// objects.
type Kind struct {
	Table api.Table
	// Targets and Loops make up the lifecycle.
	Targets []Target
	Loops   []Loop
	// Derive computes fields from other objects, for steps to read. Optional.
	Derive func(*Object, Cluster) api.Fields
	// Reserve returns the resources that an object reserves on its machine. Optional.
	Reserve func(api.Fields) Reservation
	// Uses says what happens to an object with a spec when some values of another object change. Optional.
	Uses func(spec api.Fields, source api.Key, changed func(name string) bool) []string
	// Sources returns all objects for which Uses may report something. Without it, Uses is asked about the whole namespace.
	Sources func(namespace string, spec api.Fields) []api.Key
	// Needs returns the volumes that an object with a spec needs. Optional.
	Needs func(api.Key, api.Fields) []Need
	// Implies returns an edit that the state of a live object calls for, until that has been written. One manager calls it after
	// each evaluation of the object. Optional.
	Implies func(*Object, Cluster) (Implied, bool)
	// Exclusive returns the things of a spec that no other object may have, as people name them. Children have those of
	// their parents. Sharing tells people what to do instead. Both are optional.
	Exclusive func(spec api.Fields) []string
	Sharing   string
	// Kin returns a key, or "". Specs with the same key should run on different machines. See [Cluster.Kin]. Optional.
	Kin func(spec api.Fields) string
	// Unique returns a value of an object's status that no other object of any kind may have, or "". See [Finder.Holding]. Optional.
	Unique func(*Object) string
	// Vet removes the outputs that a machine with the rank member may not write. If it returns false, the whole result is
	// ignored. Optional.
	Vet func(Report) bool
	// Works reports whether an object is up for those that depend on it. By default, it has to have converged.
	Works func(o *Object, converged bool) bool
	// Rollout lets an object run two revisions at once. Optional.
	Rollout *Rollout
	// Explainer has the kind's findings, and its own words for what holds up its objects.
	Explainer Explainer
	// Admission has the kind's hooks that complete, refuse or warn of edits.
	Admission Admission
}

// Need is an object that another one can't work without.
type Need struct {
	Key api.Key
	// Fields is its spec if the other object declares it, for the child in Slot.
	Fields api.Fields
	Slot   int
}

// Implied is an edit that no person has asked for. Unlike a child, its object outlasts the one that implies it.
type Implied struct {
	Key api.Key
	// Fields are set, and create the object if it does not exist.
	Fields api.Fields
	Delete bool
	// Loop and Note are the author and the message for the history.
	Loop, Note string
}

// Rollout says which part of a spec is rolled out, and how far.
type Rollout struct {
	// Covers reports whether changes of the field at a path are rolled out.
	Covers func(path string) bool
	// Percent and Paused are the paths of the fields that say how far the newest revision is rolled
	// out. The rest runs the previous revision.
	Percent, Paused string
	// Pace tells people how fast the children of an object with a spec change. It also gets the derived fields.
	// It is nil if they never change.
	Pace func(spec api.Fields) string
	// Child returns the spec that the children of an object's newest revision get, for plans. Required with Pace.
	Child func(*Object, Cluster) api.Fields
}

// MachineOf returns the machine that the object's steps run on, or "" if it has none. For an object that describes a
// machine, that is the machine itself.
func (k *Kind) MachineOf(o *Object) string {
	if k.Table.IsMachine {
		return o.Key.Name
	}
	machine, _ := o.Field("status.machine")
	return strings.Trim(machine, `"`)
}

// WithSteps returns the kind's table, with the owner of each step filled in.
func (k Kind) WithSteps() api.Table {
	table := k.Table
	table.Steps = map[string]string{}
	for _, l := range k.Loops {
		for _, s := range l.Steps {
			table.Steps[s.Name] = l.Name
		}
	}
	return table
}

// Up reports whether an object with this verdict is up for those that depend on it.
func (k *Kind) Up(o *Object, verdict State) bool {
	if k.Works == nil {
		return verdict == Converged
	}
	return k.Works(o, verdict == Converged)
}
