package policies

import (
	"net/netip"
	"slices"

	"github.com/google/nftables"
	"github.com/google/nftables/binaryutil"
	"github.com/google/nftables/expr"
	"golang.org/x/sys/unix"

	"starling.dev/starling/netstack"
	"starling.dev/starling/netstack/linux/nft"
	"starling.dev/starling/netstack/policy"
)

// Names of the chains, sets and records that close the metadata addresses.
const (
	metadataChain        = "metadata"
	metadataRangesChain  = "metadata/ranges"
	metadataRefusedChain = "metadata/refused"
	metadataLinksSet     = "metadata/links"
	metadataNAT64Set     = "metadata/nat64"
	metadata6, metadata4 = "metadata6", "metadata4"
)

// addMetadata adds the rules that keep pods from link-local and metadata addresses. Only the exceptions are listed, so a pod that
// the plan lacks is refused.
func (c *compiled) addMetadata(m policy.Metadata) {
	accept, refuse := verdict(expr.VerdictAccept, ""), verdict(expr.VerdictJump, metadataRefusedChain)

	c.addChain(metadataRefusedChain)
	if slices.ContainsFunc(m.Open, func(s policy.Source) bool { return s.Pending }) {
		c.addRule(metadataRefusedChain, "an unknown address of the NAT64 may be an open pod's, which tries again",
			comesBy(netstack.TranslatorLink), verdict(expr.VerdictDrop, ""))
	}
	c.addRefusal(metadataRefusedChain, metadata6, metadata4, "to a metadata address")

	c.addChain(metadataRangesChain)
	c.addOpenPods(m.Open)
	c.addRule(metadataRangesChain, "the pod's own machine", toAddress(netstack.Gateway), accept)
	c.addRule(metadataRangesChain, "neighbour discovery", toRange(linkLocal6()), nft.Protocol(unix.IPPROTO_ICMPV6), accept)
	for _, server := range m.Nameservers {
		c.addRule(metadataRangesChain, "queries to "+server.String(), toAddress(server), portIn(dnsSet), accept)
	}
	for _, r := range policy.MetadataRanges() {
		c.addRule(metadataRangesChain, "to "+r.String(), toRange(r), refuse)
	}

	c.addBase(metadataChain, nftables.ChainHookPrerouting, beforeNAT+1) // after the limits, since opening it does not lift them
	c.addRule(metadataChain, "open connections stay", isOpen(), accept)
	c.addRule(metadataChain, "from a pod", comesBy(netstack.PodLinkPrefix), verdict(expr.VerdictJump, metadataRangesChain))
	c.addRule(metadataChain, "from a pod, through the NAT64", comesBy(netstack.TranslatorLink), nft.Family(unix.NFPROTO_IPV4),
		verdict(expr.VerdictJump, metadataRangesChain))
}

func linkLocal6() netip.Prefix { return netip.MustParsePrefix("fe80::/10") }

// addOpenPods adds the rules that accept the packets of the pods for which the addresses are open.
func (c *compiled) addOpenPods(open []policy.Source) {
	var links, translated []nftables.SetElement
	for _, s := range open {
		links = append(links, nftables.SetElement{Key: linkName(s.Link)})
		translated = append(translated, addressElements(s.NAT64)...)
	}

	c.Sets = append(c.Sets, nft.Set{
		Set:      &nftables.Set{Table: ourTable(), Name: metadataLinksSet, KeyType: nftables.TypeIFName, KeyByteOrder: binaryutil.NativeEndian},
		Elements: distinct(links),
	})
	c.addSet(metadataNAT64Set, nftables.TypeIPAddr, distinct(translated))

	accept := verdict(expr.VerdictAccept, "")
	c.addRule(metadataRangesChain, "an open pod", comesByOneOf(metadataLinksSet), accept)
	c.addRule(metadataRangesChain, "an open pod, through the NAT64", comesBy(netstack.TranslatorLink), nft.Family(unix.NFPROTO_IPV4),
		[]expr.Any{nft.Load(nft.First, nft.Source4, 4), &expr.Lookup{SourceRegister: nft.First, SetName: metadataNAT64Set}}, accept)
}
