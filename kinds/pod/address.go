package pod

import (
	"fmt"
	"net/netip"
	"slices"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/alias"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/netstack"
)

// cloudAddress is the field in which the custom loop of mode cloud writes the pod's address. The
// step reads it as "machine.allocated", which exists only in that mode.
var cloudAddress = api.LoopStatus("cloud") + ".address"

// address chooses a random IPv6 address for the pod, from the prefix of its machine or of the LAN.
// The pod keeps the address for life, even if it moves. Only a LAN that gets another prefix
// renumbers its pods, and a move away from a member; see [leavesMember].
// In mode cloud the custom loop "cloud" assigns the address, and may change it.
func address() lifecycle.Loop {
	return lifecycle.Loop{
		Name: LoopAddress,
		Steps: []lifecycle.Step{{
			Name:     "address",
			Requires: []string{"admit"},
			Before:   []string{"network"},
			Where:    lifecycle.OnMachine,
			Reads:    []string{"status.machine", "machine.prefix", "machine.delegated", "machine.allocated", FieldAlias, alias.Rival},
			Consults: []string{"Machine"},
			Outputs:  []string{"status.address", alias.Field, alias.FieldReplaced},
			Portable: []string{"status.address"},
			Timeout:  5 * time.Second,
			Decide:   assignAddresses,
		}},
	}
}

func assignAddresses(v lifecycle.View, in lifecycle.Inputs) (lifecycle.Outputs, error) {
	out, err := draw(v, in)
	if err != nil || !in.Fields.Bool(FieldAlias) {
		return out, err
	}
	return out, alias.Assign(v, in, out)
}

func draw(v lifecycle.View, in lifecycle.Inputs) (lifecycle.Outputs, error) {
	if in.Fields.Bool("machine.delegated") {
		return delegated(in)
	}
	prefix, err := netip.ParsePrefix(in.Fields.String("machine.prefix"))
	if old, ok := in.Previous["status.address"]; ok && !renumbered(prefix, in.Previous.String("status.address")) && !leavesMember(v, in) {
		return lifecycle.Outputs{"status.address": old}, nil
	}
	if err != nil {
		return nil, &lifecycle.Error{
			Code: api.Internal, Wait: true,
			Message: fmt.Sprintf("%s has no prefix for pods yet; look at `peer status machine/%s`", in.Machine, in.Machine),
		}
	}
	return lifecycle.Outputs{"status.address": api.Str(netstack.RandomAddress(prefix, v.Random).String())}, nil
}

// leavesMember reports whether a pod has come from a machine with the rank member, and must not keep its address. That member could
// report an address from its prefix for another pod too. And on the next member, no manager would attest any address.
func leavesMember(v lifecycle.View, in lifecycle.Inputs) bool {
	o, known := peek(v, in.Key)
	if !known || !o.Results["address"].Untrusted || o.Results["address"].Executor == in.Machine {
		return false
	}

	address, _ := netip.ParseAddr(in.Previous.String("status.address")) // no prefix contains the zero address
	ofManager := func(m *lifecycle.Object) bool { return !v.Member(m.Key.Name).Untrusted && IsAtHome(m, address) }
	return v.Member(in.Machine).Untrusted || !slices.ContainsFunc(v.Objects("Machine"), ofManager)
}

// delegated returns the address that the loop cloud has assigned.
func delegated(in lifecycle.Inputs) (lifecycle.Outputs, error) {
	given := in.Fields.String("machine.allocated")
	if given == "" {
		return nil, &lifecycle.Error{
			Code: api.LoopDetached, Wait: true,
			Message: "the network of this cluster is cloud, and no loop called cloud has given the pod an address; run one with a step before address on " + in.Machine,
		}
	}
	a, err := netip.ParseAddr(given)
	if err != nil || !a.Is6() || a.Is4In6() || !a.IsGlobalUnicast() {
		return nil, &lifecycle.Error{
			Code: api.Invalid, Wait: true,
			Message: fmt.Sprintf("loop cloud has given the pod the address %q, which is not an IPv6 address that others can reach", given),
		}
	}
	return lifecycle.Outputs{"status.address": api.Str(a.String())}, nil
}

// renumbered reports whether an address belongs to an old prefix of the LAN, so that it is no
// longer reachable. Addresses from a machine's prefix are routed wherever the pod moves.
func renumbered(prefix netip.Prefix, address string) bool {
	a, err := netip.ParseAddr(address)
	return err == nil && prefix.IsValid() && prefix.Bits() == lanBits && !prefix.Contains(a)
}

// lanBits is the length of a LAN's prefix.
const lanBits = 64
