package drbd

import (
	"encoding/binary"
	"net"
	"net/netip"
	"slices"

	"github.com/google/nftables"
	"github.com/google/nftables/expr"
	"golang.org/x/sys/unix"

	"starling.dev/starling/netstack"
	"starling.dev/starling/netstack/linux/nft"
)

// Names of the chains and the set.
const inputChain, outputChain, forwardChain, partnersSet = "input", "output", "forward", "partners"

// Offsets in the TCP header.
const sourcePort, flagsOffset = 0, 13

// compile returns the table. Its chains come after destination NAT, so they see where a service leads.
// The rules leave alone the connections to pods that happen to have a source port in the range.
func compile(own netip.Addr, partners []netip.Addr, hash string) (c nft.Content) {
	table := &nftables.Table{Name: tableName, Family: nftables.TableFamilyIPv6}
	chain := func(name string, hook *nftables.ChainHook) *nftables.Chain {
		return &nftables.Chain{Name: name, Table: table, Type: nftables.ChainTypeFilter, Hooknum: hook, Priority: nftables.ChainPriorityFilter}
	}
	c.Chains = []*nftables.Chain{
		chain(inputChain, nftables.ChainHookInput), chain(outputChain, nftables.ChainHookOutput), chain(forwardChain, nftables.ChainHookForward),
	}

	set := nft.Set{Set: &nftables.Set{Table: table, Name: partnersSet, KeyType: nftables.TypeIP6Addr}}
	for _, a := range partners {
		set.Elements = append(set.Elements, nftables.SetElement{Key: a.AsSlice()})
	}
	c.Sets = []nft.Set{set}

	drop := func(chain, why string, matches ...[]expr.Any) {
		exprs := append(slices.Concat(matches...), &expr.Verdict{Kind: expr.VerdictDrop})
		c.Rules = append(c.Rules, nft.Rule{Chain: chain, Comment: why + " (" + hash + ")", Exprs: exprs})
	}
	toOwn := nft.Prefix(nft.Destination6, expr.CmpOpEq, netip.PrefixFrom(own, own.BitLen()))
	toPartner := nft.In6(nft.Destination6, partnersSet)
	fromOthers := []expr.Any{nft.Load(nft.First, nft.Source6, 16), &expr.Lookup{SourceRegister: nft.First, SetName: partnersSet, Invert: true}}

	drop(inputChain, "only partners connect", opens(), toOwn, fromOthers)
	drop(forwardChain, "nobody borrows this machine's address by source NAT", opens(), toPartner)
	drop(outputChain, "only the kernel connects", opens(), toPartner, byProgram())
	for _, port := range []uint32{sourcePort, nft.Port} {
		drop(inputChain, "only through the tunnel", inRange(port), anyMachine(nft.Source6, own), outsideTunnel(expr.MetaKeyIIFNAME))
		drop(outputChain, "only through the tunnel", inRange(port), anyMachine(nft.Destination6, own), outsideTunnel(expr.MetaKeyOIFNAME))
	}
	return c
}

// inRange matches TCP packets that have one of the ports at an offset.
func inRange(offset uint32) []expr.Any {
	return append(nft.Protocol(unix.IPPROTO_TCP),
		&expr.Payload{DestRegister: nft.First, Base: expr.PayloadBaseTransportHeader, Offset: offset, Len: 2},
		&expr.Range{
			Op: expr.CmpOpEq, Register: nft.First,
			FromData: binary.BigEndian.AppendUint16(nil, netstack.FirstSyncPort),
			ToData:   binary.BigEndian.AppendUint16(nil, netstack.FirstSyncPort+netstack.SyncPorts-1),
		})
}

// opens matches the first packet of a connection to one of the ports.
func opens() []expr.Any {
	const syn, ack = 0x02, 0x10
	flags := &expr.Payload{DestRegister: nft.First, Base: expr.PayloadBaseTransportHeader, Offset: flagsOffset, Len: 1}
	return append(inRange(nft.Port), masked(flags, []byte{syn | ack}, []byte{syn})...)
}

// anyMachine matches the addresses that differ from own only in the bits that name the machine.
func anyMachine(offset uint32, own netip.Addr) []expr.Any {
	mask := net.CIDRMask(own.BitLen(), own.BitLen())
	clear(mask[netstack.ClusterBits/8 : netstack.MachineBits/8])
	return masked(nft.Load(nft.First, offset, 16), mask, net.IP(own.AsSlice()).Mask(mask))
}

func masked(load expr.Any, mask, want []byte) []expr.Any {
	return []expr.Any{
		load,
		&expr.Bitwise{SourceRegister: nft.First, DestRegister: nft.First, Len: uint32(len(mask)), Mask: mask, Xor: make([]byte, len(mask))},
		&expr.Cmp{Op: expr.CmpOpEq, Register: nft.First, Data: want},
	}
}

func outsideTunnel(link expr.MetaKey) []expr.Any {
	name := make([]byte, unix.IFNAMSIZ)
	copy(name, netstack.TunnelLink)
	return nft.Meta(link, expr.CmpOpNeq, name...)
}

// byProgram matches the sockets of any user, such as those of sites, and of pods in the machine's network. No user has the ID -1.
// The kernel's own sockets have no file and so no user, and never match.
func byProgram() []expr.Any {
	return nft.Meta(expr.MetaKeySKUID, expr.CmpOpNeq, 0xff, 0xff, 0xff, 0xff)
}
