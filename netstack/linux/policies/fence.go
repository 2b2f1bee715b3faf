package policies

import (
	"bytes"
	"errors"
	"slices"

	"github.com/google/nftables"
	"github.com/google/nftables/expr"
	"golang.org/x/sys/unix"

	"starling.dev/starling/netstack/linux/nft"
	"starling.dev/starling/netstack/policy"
)

// Names of the chains, sets and records of the fences.
const (
	fencesChain = "fences"
	fencedChain = "fenced"
	fencedSet   = "fenced-links"
	fenced6     = "fenced6"
	fenced4     = "fenced4"
)

// addFences adds the rules for the pods of forks. They have a base chain of their own, so nothing that an Allow accepts skips them.
func (c *compiled) addFences(cfg Config, fences policy.Fences) {
	if fences.Empty() {
		return
	}

	c.addChain(fencedChain)
	c.addRefusal(fencedChain, fenced6, fenced4, "that leaves a fork")
	c.addBase(fencesChain, nftables.ChainHookPrerouting, beforeNAT-1) // so a connection that both refuse is recorded here
	c.addRule(fencesChain, "open connections stay", isOpen(), verdict(expr.VerdictAccept, ""))

	links := slices.Clone(fences.Shut)
	for _, fence := range fences.List {
		c.addFence(cfg, fence)
		links = append(links, fence.Links...)
	}

	var elements []nftables.SetElement
	for _, link := range links {
		elements = append(elements, nftables.SetElement{Key: linkName(link)})
	}
	c.addSet(fencedSet, nftables.TypeIFName, elements)
	c.addRule(fencesChain, "refuse the rest", comesByOneOf(fencedSet), verdict(expr.VerdictJump, fencedChain))
}

// addFence adds the chain that accepts what one fence permits, and the rules that send the packets of its pods there.
func (c *compiled) addFence(cfg Config, fence policy.Fence) {
	chain := "fence/" + fence.Namespace
	c.addChain(chain)
	if cfg.Resolver.IsValid() {
		c.addRule(chain, "queries to this machine", toAddress(cfg.Resolver), portIn(dnsSet), verdict(expr.VerdictAccept, ""))
	}
	for _, r := range fence.Rules {
		c.addOutsideRule(r)
		c.addRule(chain, r.Name, verdict(expr.VerdictJump, chainOfRule(r.Name)))
	}

	for _, link := range fence.Links {
		c.addRule(fencesChain, "a pod of "+fence.Namespace, nft.Meta(expr.MetaKeyIIFNAME, expr.CmpOpEq, linkName(link)...),
			verdict(expr.VerdictJump, chain))
	}
}

// FencedLinks returns the links that the kernel fences now, in no order.
func (t *Table) FencedLinks() (links []string, err error) {
	err = t.Elements(fencedSet, func(e nft.Element) { links = append(links, string(bytes.TrimRight(e.Key, "\x00"))) })
	if errors.Is(err, unix.ENOENT) {
		return nil, nil
	}
	return links, err
}
