package lifecycle

import (
	"net/netip"

	"starling.dev/starling/api"
)

// Report is the result of a step that a machine with the rank member has run. That machine may lie.
type Report struct {
	Step    string
	Machine string
	// Prefix is the machine's own. Routed is true if its pods get their addresses from that, and not from a LAN or a cloud.
	Prefix netip.Prefix
	Routed bool
	// Outputs are those that the step declares. [Kind.Vet] may change them.
	Outputs Outputs
	// Attested is the object's status as far as managers wrote it, with the [Step.Own] outputs of the members that it has left.
	Attested api.Fields
}
