package netstack

import (
	"encoding/binary"
	"hash/crc32"
	"net/netip"
	"slices"

	"starling.dev/starling/internal/claims"
)

// An IPv4 alias stands for a pod, a service or a machine in all pods that have one. Its last 16 bits, its number, are unique in the
// cluster. Between pods, it is translated to a second address, which ends in that number. Not to be confused with [Aliases], which
// never leave a pod.

// The numbers of aliases. Those below FirstAlias belong to machines.
const (
	FirstAlias = 1 << 10
	LastAlias  = 1<<16 - 2
)

// aliasBits is the length of a range of aliases.
const aliasBits = 16

// AliasOverhead is how much longer a translated packet can be: by the larger header, and a fragment header.
const AliasOverhead = 20 + 8

// AliasRanges returns the ranges that aliases can come from, the best first. Most are in Docker's 172.16.0.0/12.
func AliasRanges() (list []netip.Prefix) {
	for _, text := range claims.AliasRanges() {
		block := netip.MustParsePrefix(text)
		for a := block.Addr().As4(); block.Contains(netip.AddrFrom4(a)); a[1]++ {
			list = append(list, netip.PrefixFrom(netip.AddrFrom4(a), aliasBits))
		}
	}
	return list
}

// AliasRange returns the first of [AliasRanges] that overlaps none of some networks, or else the last.
func AliasRange(networks []netip.Prefix) (free netip.Prefix) {
	for _, free = range AliasRanges() {
		if !slices.ContainsFunc(networks, free.Overlaps) {
			break
		}
	}
	return free
}

// AliasIn returns the alias with a number in a range.
func AliasIn(within netip.Prefix, number uint16) netip.Addr {
	a := within.Addr().As4()
	binary.BigEndian.PutUint16(a[2:], number)
	return netip.AddrFrom4(a)
}

// AliasNumber returns the number of an alias.
func AliasNumber(alias netip.Addr) uint16 {
	a := alias.As4()
	return binary.BigEndian.Uint16(a[2:])
}

// SecondAddress returns the second address of a pod's alias. machine is any address in the /96 of the pod's machine, which is routed
// already. [RandomAddress] leaves these addresses free. The result is zero if an argument is.
func SecondAddress(machine, alias netip.Addr) netip.Addr {
	if !machine.IsValid() || !alias.IsValid() {
		return netip.Addr{}
	}
	return offset(netip.PrefixFrom(machine, MachineBits), uint64(AliasNumber(alias)))
}

// ServiceSecondAddress is like [SecondAddress], for a service with an address.
func ServiceSecondAddress(service, alias netip.Addr) netip.Addr {
	return SecondAddress(netip.PrefixFrom(service, ServiceBits).Masked().Addr(), alias)
}

// MachineAliases returns the aliases of the machines with some addresses. A machine's own address is its second one. The numbers
// derive from the addresses, so that a machine that joins rarely changes another's. Machines beyond the last number get none.
func MachineAliases(within netip.Prefix, machines []netip.Addr) map[netip.Addr]netip.Addr {
	const numbers = FirstAlias - 1
	sorted := slices.SortedFunc(slices.Values(machines), netip.Addr.Compare)

	aliases, taken := map[netip.Addr]netip.Addr{}, map[uint32]bool{}
	for _, machine := range sorted[:min(len(sorted), numbers)] {
		n := crc32.ChecksumIEEE(machine.AsSlice()) % numbers
		for taken[n] {
			n = (n + 1) % numbers
		}
		taken[n], aliases[machine] = true, AliasIn(within, uint16(n+1))
	}
	return aliases
}
