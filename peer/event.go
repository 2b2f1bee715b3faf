package peer

import (
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/crdt"
	"starling.dev/starling/kinds/volume"
	"starling.dev/starling/peer/identity"
	"starling.dev/starling/peer/order"
	"starling.dev/starling/peer/turn"
	"starling.dev/starling/peer/wire"
)

// Event is an input of a core.
type Event interface{ Event() }

// Tick means that time has passed: Ready.Wake was reached, or nothing else happened.
type Tick struct{}

// Received is a message from another member. Its signatures were verified.
type Received struct {
	From    crdt.MachineID
	Message wire.Message
}

// Membership is gossip's view of a machine. It is a hint, never a fact.
type Membership struct {
	Machine crdt.MachineID
	Alive   bool
	// Early is [lifecycle.Member.Early].
	Early bool `json:",omitempty"`
}

// Connection reports whether data can be exchanged with a member.
type Connection struct {
	Machine crdt.MachineID
	Up      bool
}

// Write requests a change set: all edits apply, or none.
type Write struct {
	Request uint64
	Author  string // "user:alice"
	Message string
	Edits   []Edit
	// Audit, if set, is an encoded record for the audit trail. It is written with the edits if they change something, or alone if
	// there are none.
	Audit string `json:",omitempty"`
	// Whole is set for a change set that gives a project one version, such as a deploy. It gets an entry in the project's order.
	Whole *order.Draft `json:",omitempty"`
	// OneOff marks a change set for a one-off command. See [IsForOneOff].
	OneOff bool `json:",omitempty"`
	// Look, if set, sees the state that the edits will be applied to, without the cost of a query's own turn. It runs inside the
	// core and must not change it. If it returns false, nothing is written, and the answer is empty.
	Look func(*Core) bool `json:"-"`
}

// Manage adds records to the authorisation log in this machine's name: invite, admit, remove. Do
// runs inside the core and must depend only on its arguments.
type Manage struct {
	Request uint64
	Do      func(log *identity.Log, now time.Time) error
}

func (Tick) Event()       {}
func (Received) Event()   {}
func (Membership) Event() {}
func (Connection) Event() {}
func (Write) Event()      {}
func (Manage) Event()     {}

// EditKind is the type of an edit.
type EditKind int

// The types of edits.
const (
	// EditApply makes the spec exactly Fields, and creates the object if needed. Fields below
	// "spec." that are absent are unset.
	EditApply EditKind = iota
	// EditPatch sets Fields, unsets Unset, and leaves all other fields unchanged.
	EditPatch
	// EditDelete switches the object to the target "deleted".
	EditDelete
	// EditSwitch switches the object to a target, or cancels a switch; see [Switch]. It also works
	// on an object that is being deleted.
	EditSwitch
)

// Edit is one object's part of a change set.
type Edit struct {
	Kind   EditKind
	Key    api.Key
	Fields api.Fields
	Unset  []string
	Switch Switch // for EditSwitch
	// Base is the revision that the author saw. If it is set, a conflict is an error.
	Base crdt.ID
	// Seen, if set, is the object as its author saw it: its ID and its revision, or [api.SeenNone]. If it has changed, the set is refused.
	Seen string `json:",omitempty"`
	// MustExist refuses the edit if the object does not exist, and MustNotExist if it does.
	MustExist, MustNotExist bool
	// Undo marks the edit of a rollback, which gives a deleted volume its data back.
	Undo bool
	// Restores is the number of the revision whose spec a rollback writes again, or 0.
	Restores uint64
	// FirstData is the data with which the edit creates a volume. By default, the volume is empty, and the core chooses its machine.
	FirstData volume.Request `json:",omitzero"`
}

// Ready holds the effects of a turn.
type Ready struct {
	turn.Effects
	// Answers holds the answers to requests. Only after Commit.
	Answers []Answer
	// Wake is when the core needs a Tick if nothing else happens; zero means never.
	Wake time.Time
}

// Answer answers a [Write], a [Manage] or a [Swap].
type Answer struct {
	Request uint64
	Err     *api.Error
	Set     string // ID of the change set in hex
	Objects []Outcome
	// HeldBy is another machine that has the change on its disk, or "" if only this one has it.
	HeldBy string
	Alone  bool // the cluster has no other machine
	View   View
	// Value is that of the register after a [Swap].
	Value []byte `json:",omitempty"`
}

// Outcome is the result of one edit.
type Outcome struct {
	Key      api.Key
	ID       string
	Rev      uint64
	Shown    string // the revision as shown to people, or ""
	Change   crdt.ID
	Result   string // created | changed | unchanged | deleted | erased
	Warnings []string
}
