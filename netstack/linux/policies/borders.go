package policies

import (
	"net"
	"net/netip"
	"slices"

	"github.com/google/nftables"
	"github.com/google/nftables/expr"

	"starling.dev/starling/netstack"
	"starling.dev/starling/netstack/linux/nft"
	"starling.dev/starling/netstack/policy"
)

// Names of the chains, sets and records that close projects to each other.
const (
	bordersChain  = "borders"
	closedChain   = "borders/closed"
	exemptChain   = "borders/exempt"
	allPodsSet    = "borders/pods"
	exemptPodsSet = "borders/exempt"
	publishedSet  = "borders/published"
	closedRecord  = "closed"
	exemptRecord  = "exempt"
)

// compileBorders returns the part of the table that changes with most pods, and is therefore patched.
func compileBorders(cfg Config, p policy.Plan) nft.Content {
	c := &compiled{}
	if p.Borders != nil {
		c.addBorders(cfg, p.Borders)
		c.addMetadata(p.Metadata)
	}
	return c.Content
}

// addBorders adds the rules that close projects to each other. They have a base chain of their own, so Allows apply as well.
func (c *compiled) addBorders(cfg Config, b *policy.Borders) {
	c.addSet(allPodsSet, nftables.TypeIP6Addr, distinct(addressElements(b.Pods)))
	c.addSet(exemptPodsSet, nftables.TypeIP6Addr, distinct(addressElements(b.Exempt)))
	entrance := nftables.MustConcatSetType(nftables.TypeIP6Addr, nftables.TypeInetProto, nftables.TypeInetService)
	c.addSet(publishedSet, entrance, distinct(entranceElements(b.Published)))

	accept, key := verdict(expr.VerdictAccept, ""), loadKey(nft.Source6, nft.Destination6, nft.Port)
	c.addChain(exemptChain)
	c.addRule(exemptChain, "strangers could fill the record", ipv6(), isNoPod(nft.Source6), accept)
	c.addRecord(exemptChain, exemptRecord, familyIPv6, key)
	c.addRule(exemptChain, "as before the upgrade", accept)

	c.addChain(closedChain)
	c.addRule(closedChain, "a reset for a stray packet would end its connection",
		nft.Tracked(expr.CtKeySTATE, expr.CtStateBitINVALID, expr.CmpOpNeq), verdict(expr.VerdictDrop, ""))
	c.refuse(closedChain, "from a stranger", ipv6(), isNoPod(nft.Source6))
	c.addRecord(closedChain, closedRecord, familyIPv6, key)
	c.refuse(closedChain, "from another project")

	c.addBase(bordersChain, nftables.ChainHookForward, beforeOthers-1)
	c.addRule(bordersChain, "open connections stay", isOpen(), accept)
	c.addRule(bordersChain, "not to a pod", ipv6(), isNoPod(nft.Destination6), accept)
	c.addEntrances(cfg)
	for _, g := range b.Groups {
		c.addGroup(g)
	}
	c.addRule(bordersChain, "an exempt project", ipv6(), nft.In6(nft.Destination6, exemptPodsSet), verdict(expr.VerdictJump, exemptChain))
	c.addRule(bordersChain, "refuse the rest", ipv6(), verdict(expr.VerdictJump, closedChain))
}

// addEntrances adds the rules that admit machines, and the clients of published ports and pools.
func (c *compiled) addEntrances(cfg Config) {
	accept := verdict(expr.VerdictAccept, "")
	arrives := nft.Meta(expr.MetaKeyIIFNAME, expr.CmpOpNeq, []byte(netstack.PodLinkPrefix)...)

	c.addRule(bordersChain, "through a host port or a pool", ipv6(), nft.Tracked(expr.CtKeySTATUS, nft.Translated, expr.CmpOpNeq),
		askedForOutside(cfg.Cluster), accept)

	published := slices.Concat([]expr.Any{nft.Load(nft.First, nft.Destination6, 16)}, nft.LoadPort(nft.Word1+4),
		[]expr.Any{&expr.Lookup{SourceRegister: nft.First, SetName: publishedSet}})
	c.addRule(bordersChain, "through those of another machine", ipv6(), arrives, published, accept)

	c.admitNAT64(bordersChain)

	// The machine of a pod that is unknown here has checked its connection.
	c.addRule(bordersChain, "from a machine, or a new pod of one", ipv6(), arrives, isNoPod(nft.Source6),
		nft.Prefix(nft.Source6, expr.CmpOpEq, cfg.Cluster), accept)
	c.addRule(bordersChain, "to an address of the LAN or the cloud", ipv6(), arrives, isNoPod(nft.Source6),
		nft.Prefix(nft.Destination6, expr.CmpOpNeq, cfg.Cluster), accept)
}

// askedForOutside matches the connections whose destination was outside a prefix before NAT.
func askedForOutside(p netip.Prefix) []expr.Any {
	return []expr.Any{
		&expr.Ct{Key: expr.CtKeyDST, Register: nft.First},
		&expr.Bitwise{SourceRegister: nft.First, DestRegister: nft.First, Len: 16, Mask: net.CIDRMask(p.Bits(), 128), Xor: make([]byte, 16)},
		&expr.Cmp{Op: expr.CmpOpNeq, Register: nft.First, Data: p.Masked().Addr().AsSlice()},
	}
}

// addGroup adds the sets and rules of one admission. Its name determines its rules.
func (c *compiled) addGroup(g policy.Group) {
	c.addSet("borders/to/"+g.Name, nftables.TypeIP6Addr, distinct(addressElements(g.To)))
	admit := nft.In6(nft.Destination6, "borders/to/"+g.Name)
	if len(g.Ports) > 0 {
		c.addSet("borders/ports/"+g.Name, portType(), distinct(portElements(g.Ports)))
		admit = append(admit, portIn("borders/ports/"+g.Name)...)
	}
	admit = append(admit, verdict(expr.VerdictAccept, "")...)

	if g.Anyone {
		c.addRule(bordersChain, g.Name, ipv6(), admit)
		return
	}

	c.addSet("borders/from/"+g.Name, nftables.TypeIP6Addr, distinct(addressElements(g.From)))
	c.addRule(bordersChain, g.Name, ipv6(), nft.In6(nft.Source6, "borders/from/"+g.Name), admit)
	for _, r := range g.Ranges {
		c.addRule(bordersChain, g.Name, inRange(nft.Source6, r), isNoPod(nft.Source6), admit)
	}
}

// isNoPod matches if the address at an offset is that of no pod that this machine knows.
func isNoPod(offset uint32) []expr.Any {
	return []expr.Any{nft.Load(nft.First, offset, 16), &expr.Lookup{SourceRegister: nft.First, SetName: allPodsSet, Invert: true}}
}

// distinct removes the repeated elements of a list, in place.
func distinct(list []nftables.SetElement) []nftables.SetElement {
	seen := make(map[string]bool, len(list))
	return slices.DeleteFunc(list, func(e nftables.SetElement) bool {
		isRepeated := seen[string(e.Key)]
		seen[string(e.Key)] = true
		return isRepeated
	})
}
