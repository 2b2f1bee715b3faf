package turn

import (
	"time"

	"starling.dev/starling/crdt"
	"starling.dev/starling/kinds/host"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/peer/wire"
)

// Effects are the effects of a turn. The driver makes Commit durable first. Only Relay may leave
// before that.
type Effects struct {
	// Commit must become durable with one sync.
	Commit crdt.Commit
	// Relay holds messages that forward other machines' entries. They need not wait.
	Relay []wire.Envelope
	// Send holds messages that speak for this peer: own entries, acknowledgements, heads and votes.
	// Only after Commit.
	Send []wire.Envelope
	// Serve holds ranges of the log to read from disk and send. Only after Commit.
	Serve []Serve
	// Start holds actions to run outside the core. Only after Commit, which holds their intents.
	Start []Action
	// Leases reports the state of leases to the host. Only after Commit.
	Leases []host.Lease
	// Cancel lists the running actions whose context must be canceled.
	Cancel []uint64
	// Rebuild means that the core no longer matches the log on disk, for example because an actor
	// signed two histories, or because a cut excludes folded entries. The core must be rebuilt
	// after this turn.
	Rebuild bool
	// Looked means that objects were evaluated. Their verdicts may have changed although nothing
	// was written, for example because a machine fell silent.
	Looked bool
	// LookedHere means that these were not only other machines' pods, and parents of pods.
	LookedHere bool
}

// Serve asks the driver to read ranges from disk and send them as Push messages, at most ServeLimit
// bytes in all. The last message is marked as such. The receiver pulls the rest when it is ready
// for more.
type Serve struct {
	To     crdt.MachineID
	Ranges []crdt.Range
	// Fresh marks the answer to a Graft, which the receiver passes on.
	Fresh bool
}

// Action is a step to run or undo outside the core.
type Action struct {
	ID      uint64
	Step    *lifecycle.Step
	Undo    bool
	Inputs  lifecycle.Inputs
	Timeout time.Duration
}
