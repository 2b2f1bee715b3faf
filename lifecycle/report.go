package lifecycle

import (
	"net/netip"

	"starling.dev/starling/api"
)

// Report is the result of a step that a machine with the rank member has run. That machine may lie.
type Report struct {
	Step    string
	Machine string
	// Prefix is the machine's own, from which its pods get their addresses. It is invalid if the cluster's pods get them elsewhere.
	Prefix netip.Prefix
	// Outputs are those that the step declares. [Kind.Vet] may change them.
	Outputs Outputs
	// Attested is the object's status as far as managers wrote it, with the [Step.Own] outputs of the members that it has left.
	Attested api.Fields
}
