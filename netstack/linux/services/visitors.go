package services

import (
	"net/netip"
	"slices"

	"github.com/google/nftables/expr"
	"golang.org/x/sys/unix"

	"starling.dev/starling/netstack"
	"starling.dev/starling/netstack/linux/nft"
)

// showAsVisitor moves the source of a connection that another machine has forwarded from outside into [netstack.VisitorPrefix].
// services is the cluster's prefix of services.
func showAsVisitor(services netip.Prefix) []expr.Any {
	source := func(mask string, xor netip.Addr) []expr.Any {
		return []expr.Any{
			nft.Load(nft.First, nft.Source6, addressBytes),
			&expr.Bitwise{
				SourceRegister: nft.First, DestRegister: nft.First, Len: addressBytes,
				Mask: netip.MustParseAddr(mask).AsSlice(), Xor: xor.AsSlice(),
			},
		}
	}
	const withoutMachine, withoutCluster = "ffff:ffff:ffff::ffff:ffff", "::ffff:ffff:ffff:ffff:ffff"
	return slices.Concat(
		nft.Meta(expr.MetaKeyOIFNAME, expr.CmpOpEq, []byte(netstack.PodLinkPrefix)...),
		source(withoutMachine, netip.IPv6Unspecified()),
		[]expr.Any{&expr.Cmp{Op: expr.CmpOpEq, Register: nft.First, Data: netstack.VisitorAddress(services).AsSlice()}},
		source(withoutCluster, netstack.VisitorPrefix.Addr()),
		[]expr.Any{&expr.NAT{Type: expr.NATTypeSourceNAT, Family: unix.NFPROTO_IPV6, RegAddrMin: nft.First}})
}
