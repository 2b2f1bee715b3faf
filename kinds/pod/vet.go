package pod

import (
	"net/netip"

	"starling.dev/starling/lifecycle"
	"starling.dev/starling/netstack"
)

// vet implements [lifecycle.Kind.Vet]. On a member, a pod has an address from the member's prefix, or the one that a manager gave it.
// With any other, the member would get the packets for another pod, or make services and sites connect to it.
func vet(r lifecycle.Report) bool {
	const path = "status.address"
	if !r.Outputs.Has(path) || r.Outputs[path] == r.Attested[path] {
		return true
	}

	a, err := netip.ParseAddr(r.Outputs.String(path))
	if !r.Prefix.IsValid() {
		return err == nil && a.Is6() && !a.Is4In6() && a.IsGlobalUnicast()
	}
	return r.Prefix.Contains(a) && a != netstack.MachineAddress(r.Prefix)
}
