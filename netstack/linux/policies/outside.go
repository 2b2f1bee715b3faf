package policies

import (
	"net/netip"
	"slices"

	"github.com/google/nftables"
	"github.com/google/nftables/expr"
	"golang.org/x/sys/unix"

	"starling.dev/starling/netstack"
	"starling.dev/starling/netstack/linux/nft"
	"starling.dev/starling/netstack/policy"
)

// Names of the chains and sets that limit connections to the outside.
const (
	outgoingChain = "outgoing"
	insideChain   = "inside"
	limitChain    = "limited"
	dnsSet        = "dns"
	unlimitedSet  = "unlimited"
)

// beforeNAT is the priority of a chain that runs after connection tracking, and before destination NAT. It sees the address
// and the port that a pod has asked for, whether they lead to the machine itself or through it.
const beforeNAT = -150

// addLimits adds the rules that limit the connections of pods to the outside.
func (c *compiled) addLimits(cfg Config, p policy.Plan) {
	if len(p.Limits.Pods) == 0 {
		return
	}

	c.addInside(cfg, len(p.Beyond) > 0)
	c.addChain(limitChain)
	c.addRefusal(limitChain, limited6, limited4, "to the outside that no Allow names")

	for _, r := range p.Limits.Rules {
		c.addOutsideRule(r)
	}

	c.addBase(outgoingChain, nftables.ChainHookPrerouting, beforeNAT)
	c.addRule(outgoingChain, "open connections stay", isOpen(), verdict(expr.VerdictAccept, ""))
	for _, pod := range p.Limits.Pods {
		c.addLimited(pod)
	}

	if p.Limits.Pending() {
		// These packets are dropped and not refused, so that their senders try again.
		c.addSet(unlimitedSet, nftables.TypeIPAddr, addressElements(p.Limits.Unlimited))
		unknown := []expr.Any{nft.Load(nft.First, nft.Source4, 4), &expr.Lookup{SourceRegister: nft.First, SetName: unlimitedSet, Invert: true}}
		c.addRule(outgoingChain, "an unknown address of the NAT64 may be a limited pod's",
			comesBy(netstack.TranslatorLink), nft.Family(unix.NFPROTO_IPV4), unknown, verdict(expr.VerdictDrop, ""))
	}
}

// addDNS adds the set of the name servers' ports.
func (c *compiled) addDNS() {
	const dnsPort = 53
	dns := []policy.Port{{Protocol: netstack.ProtocolTCP, Port: dnsPort}, {Protocol: netstack.ProtocolUDP, Port: dnsPort}}
	c.addSet(dnsSet, portType(), portElements(dns))
}

// addRefusal adds the rules to a chain that note each connection in the record of its family, and refuse it.
func (c *compiled) addRefusal(chain, record6, record4, why string) {
	c.addRecord(chain, record6, familyIPv6, loadKey(nft.Source6, nft.Destination6, nft.Port))
	c.addRecord(chain, record4, familyIPv4, loadKey4())
	c.refuse(chain, why)
}

// addInside adds the chain that accepts what no limit covers. It returns for the rest, which includes the machines.
func (c *compiled) addInside(cfg Config, beyond bool) {
	accept, back := verdict(expr.VerdictAccept, ""), verdict(expr.VerdictReturn, "")
	c.addChain(insideChain)

	if cfg.Resolver.IsValid() {
		c.addRule(insideChain, "queries to this machine", toAddress(cfg.Resolver), portIn(dnsSet), accept)
		c.addRule(insideChain, "this machine is outside", toAddress(cfg.Resolver), back)
	}
	c.addRule(insideChain, "the other machines are outside", ipv6(), nft.In6(nft.Destination6, "machines6"), back)

	c.addRule(insideChain, "pods and services", toRange(cfg.Cluster), accept)
	if beyond {
		c.addRule(insideChain, "pods beyond the cluster's prefix", ipv6(), nft.In6(nft.Destination6, beyondSet), accept)
	}
}

func chainOfRule(name string) string { return "outside/" + name }

// addOutsideRule adds the chain of one Allow. It accepts what the Allow permits, and returns for the rest.
func (c *compiled) addOutsideRule(r policy.OutsideRule) {
	chain := chainOfRule(r.Name)
	c.addChain(chain)

	var ports []expr.Any
	if len(r.Ports) > 0 {
		c.addSet("ports/"+r.Name, portType(), portElements(r.Ports))
		ports = portIn("ports/" + r.Name)
	}

	for _, except := range r.Except {
		c.addRule(chain, "except "+except.String(), toRange(except), verdict(expr.VerdictReturn, ""))
	}
	for _, permitted := range r.Ranges {
		c.addRule(chain, "to "+permitted.String(), toRange(permitted), ports, verdict(expr.VerdictAccept, ""))
	}
}

// addLimited adds the chain of one pod, and the rules that send the pod's packets there.
func (c *compiled) addLimited(pod policy.Limited) {
	chain := "pod/" + pod.Link
	c.addChain(chain)

	c.addRule(chain, "within the cluster", verdict(expr.VerdictJump, insideChain))
	if len(pod.NAT64) > 0 || pod.Pending {
		c.addRule(chain, "checked when it leaves the NAT64 as IPv4", toNAT64(), verdict(expr.VerdictAccept, ""))
	} else {
		c.addRule(chain, "the NAT64 is only for its answers", toNAT64(), verdict(expr.VerdictJump, limitChain))
	}

	for _, server := range pod.Nameservers {
		c.addRule(chain, "queries to "+server.String(), toAddress(server), portIn(dnsSet), verdict(expr.VerdictAccept, ""))
	}
	for _, name := range pod.Rules {
		c.addRule(chain, "Allow "+name, verdict(expr.VerdictJump, chainOfRule(name)))
	}
	c.addRule(chain, "refuse the rest", verdict(expr.VerdictJump, limitChain))

	jump := verdict(expr.VerdictJump, chain)
	c.addRule(outgoingChain, "pod "+pod.Pod, nft.Meta(expr.MetaKeyIIFNAME, expr.CmpOpEq, linkName(pod.Link)...), jump)
	for _, a := range pod.NAT64 {
		from := nft.Prefix(nft.Source4, expr.CmpOpEq, netip.PrefixFrom(a, a.BitLen()))
		c.addRule(outgoingChain, "NAT64 for pod "+pod.Pod, comesBy(netstack.TranslatorLink), nft.Family(unix.NFPROTO_IPV4), from, jump)
	}
}

// toNAT64 matches the IPv6 packets that the machine routes to its NAT64.
func toNAT64() []expr.Any {
	link := linkName(netstack.TranslatorLink)
	return append(ipv6(), &expr.Fib{Register: nft.First, FlagDADDR: true, ResultOIFNAME: true}, &expr.Cmp{Register: nft.First, Data: link})
}

// linkName pads a name, so that it matches only the link of exactly that name.
func linkName(name string) []byte {
	padded := make([]byte, unix.IFNAMSIZ)
	copy(padded, name)
	return padded
}

func toAddress(a netip.Addr) []expr.Any { return toRange(netip.PrefixFrom(a, a.BitLen())) }

// toRange matches the packets to a range of either family.
func toRange(p netip.Prefix) []expr.Any {
	if p.Addr().Is4() {
		return inRange(nft.Destination4, p)
	}
	return inRange(nft.Destination6, p)
}

// inRange matches the packets of a range's family whose address at an offset is in it.
func inRange(offset uint32, p netip.Prefix) []expr.Any {
	family := ipv6()
	if p.Addr().Is4() {
		family = nft.Family(unix.NFPROTO_IPV4)
	}

	if p.Bits() == 0 {
		return family
	}
	return slices.Concat(family, nft.Prefix(offset, expr.CmpOpEq, p))
}
