package pod

import (
	"fmt"
	"net/netip"
	"slices"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/alias"
	"starling.dev/starling/kinds/internal/codec"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/netstack"
)

// cloudAddress is the field in which the custom loop of mode cloud writes the pod's address. The
// step reads it as [forAddress.Allocated].
var cloudAddress = api.LoopStatus("cloud") + ".address"

// addressReads are the fields that the step address reads.
type addressReads struct {
	// Machine only runs the step again after a move.
	Machine string `path:"status.machine"`
	forAddress
	// WantsAlias is true if the pod also has an IPv4 alias. AliasRival is [alias.Rival], for [alias.Assign].
	WantsAlias bool   `path:"spec.network.alias"`
	AliasRival string `path:"aliasRival"`
}

// addressOutputs are the outputs of the step address, to which [alias.Assign] adds its own.
type addressOutputs struct {
	// Address is kept as it was written, perhaps by another machine.
	Address codec.Raw `path:"status.address"`
}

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
			Reads:    codec.Paths[addressReads](),
			Consults: []string{"Machine"},
			Outputs:  append(codec.Paths[addressOutputs](), alias.Field, alias.FieldReplaced),
			Portable: []string{"status.address"},
			Timeout:  5 * time.Second,
			Decide:   assignAddresses,
		}},
	}
}

// assignAddresses implements [lifecycle.Step.Decide].
func assignAddresses(v lifecycle.View, in lifecycle.Inputs) (lifecycle.Outputs, error) {
	r := codec.Decode[addressReads](in.Fields)
	address, err := r.choose(v, in, codec.Decode[addressOutputs](in.Previous).Address)
	if err != nil {
		return nil, err
	}

	out := codec.Encode(addressOutputs{Address: address})
	if r.WantsAlias {
		err = alias.Assign(v, in, out)
	}
	return out, err
}

// choose returns the address of a pod, which is the previous one if possible.
func (r addressReads) choose(v lifecycle.View, in lifecycle.Inputs, previous codec.Raw) (codec.Raw, error) {
	if r.Delegated == "true" {
		return delegated(text(r.Allocated), in.Machine)
	}

	prefix, err := netip.ParsePrefix(text(r.Prefix))
	if previous != "" && !renumbered(prefix, text(previous)) && !leavesMember(v, in, text(previous)) {
		return previous, nil
	}
	if err != nil {
		return "", waitError(api.Internal, fmt.Sprintf("%s has no prefix for pods yet; look at `peer status machine/%[1]s`", in.Machine))
	}
	return rawAddress(netstack.RandomAddress(prefix, v.Random)), nil
}

func rawAddress(a netip.Addr) codec.Raw { return codec.Raw(api.Str(a.String())) }

// leavesMember reports whether a pod has come from a machine with the rank member, and must not keep its address. That member could
// report an address from its prefix for another pod too. And on the next member, no manager would attest any address.
func leavesMember(v lifecycle.View, in lifecycle.Inputs, previous string) bool {
	o, known := peek(v, in.Key)
	if !known || !o.Results["address"].Untrusted || o.Results["address"].Executor == in.Machine {
		return false
	}

	address, _ := netip.ParseAddr(previous) // no prefix contains the zero address
	ofManager := func(m *lifecycle.Object) bool { return !v.Member(m.Key.Name).Untrusted && IsAtHome(m, address) }
	return v.Member(in.Machine).Untrusted || !slices.ContainsFunc(v.Objects("Machine"), ofManager)
}

// delegated checks the address that the loop cloud has given to a pod on a machine.
func delegated(given, machine string) (codec.Raw, error) {
	if given == "" {
		return "", waitError(api.LoopDetached, "the network of this cluster is cloud, and no loop called cloud has given the pod an address; "+
			"run one with a step before address on "+machine)
	}

	a, err := netip.ParseAddr(given)
	if err != nil || !a.Is6() || a.Is4In6() || !a.IsGlobalUnicast() {
		const format = "loop cloud has given the pod the address %q, which is not an IPv6 address that others can reach"
		return "", waitError(api.Invalid, fmt.Sprintf(format, given))
	}
	return rawAddress(a), nil
}

// renumbered reports whether an address belongs to an old prefix of the LAN, so that it is no
// longer reachable. Addresses from a machine's prefix are routed wherever the pod moves.
func renumbered(prefix netip.Prefix, address string) bool {
	a, err := netip.ParseAddr(address)
	return err == nil && prefix.IsValid() && prefix.Bits() == lanBits && !prefix.Contains(a)
}

// lanBits is the length of a LAN's prefix.
const lanBits = 64
