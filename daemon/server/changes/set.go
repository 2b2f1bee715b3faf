package changes

import (
	"context"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/projects/destruction"
	"starling.dev/starling/feature/projects/forks/confine"
	"starling.dev/starling/peer"
	"starling.dev/starling/peer/admit"
	"starling.dev/starling/peer/audit"
	"starling.dev/starling/peer/order"
)

// Set is a change set that is yet to be written.
type Set struct {
	// Author is the name that the request gives. The history has the one that auth.Authors derives from it and from the caller.
	Author  string
	Message string
	Edits   []peer.Edit
	Mode    admit.Mode
	// Authored says that the caller wrote the edits. Those of a rollback or a fork only repeat earlier specs.
	Authored bool
	// OneOff says that the edits are for a one-off command. They take no turn, and are no revision of their project.
	OneOff bool
	// OnTerminal says that a person reads the answer on a terminal, so that it may show a generated password.
	OnTerminal bool
	// Record has the note for the audit trail, if there is one. A note that ends another change set needs no edits.
	Record audit.Record

	// Whole is set for a settlement and for a way back. The entry of another whole change set follows from its edits.
	Whole *order.Draft

	// Consent, Implied and Sources are those of [destruction.Request].
	Consent destruction.Consent
	Implied []api.Key
	Sources map[api.Key]string

	// Guard is set once the edits are as forks may have them. Exempt lists the forks' Namespaces whose edits take no right.
	Guard  confine.Guard
	Exempt []api.Key

	Snapshots Snapshots
	// TagPrefix begins the tags of the snapshots. It is empty for those that people ask for.
	TagPrefix string
	// Precondition runs after the snapshots, which may take long. Its error cancels the write. Optional.
	Precondition func(context.Context) error
}

func (s Set) checkPasswords(c *peer.Core, edits []peer.Edit) *api.Error {
	if !s.Authored {
		return nil
	}
	return admit.CheckPasswords(c, edits)
}

// Snapshots selects which of the volumes that a change set affects get a snapshot first.
type Snapshots uint8

// The selections.
const (
	NoSnapshots      Snapshots = iota
	DefaultSnapshots           // of the volumes with snapshots.always
	AllSnapshots
)
