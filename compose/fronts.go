package compose

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/compose/internal/proxy"
	"starling.dev/starling/kinds/site"
	"starling.dev/starling/kinds/site/routing"
)

// A site gets the settings that its proxy has for the host. If it can't honour one, the apply fails, unless a written Site replaces it.
// To leave the route out instead would delete a site that is serving.

const (
	fieldTrustedProxies = "spec.trustedProxies"
	fieldEmail          = "spec.tls.acme.email"
	groupChallenge      = "spec.tls.acme.dns"
)

// lose records that the site for a host can't do what a label asks for, unless the reason is empty.
func (p *conversion) lose(at servedHost, reason string) {
	if reason != "" {
		at.lost = reason
		p.served = append(p.served, at)
	}
}

// trust holds the settings of a proxy that believes the X-Forwarded-For of some senders for a host.
type trust struct {
	servedHost
	front proxy.Front
}

// carry gives the existing site of a host the settings of its proxy.
func (p *conversion) carry(at servedHost, front proxy.Front) {
	f := p.Objects[siteKey(p.Namespace, at.host)]
	p.lose(at, front.Lost)

	if len(front.Balancers) > 0 {
		f["spec.proxyProtocol"] = "true"
		addTrusted(f, front.Balancers)
	}
	if f.Bool("spec.tls.passthrough") { // the rest is about requests and certificates
		return
	}

	if len(front.Forwarders) > 0 {
		p.proxies.trusts = append(p.proxies.trusts, trust{at, front})
	}
	if front.RefusesAliases {
		f[site.FieldHeaderAliases] = api.Str(routing.AliasesRefuse)
	} else if front.RemovesAliases && !f.Has(site.FieldHeaderAliases) {
		f[site.FieldHeaderAliases] = api.Str(routing.AliasesRemove)
	}
	if f.Has(fieldEmail) && front.Challenge.Proves(at.host) {
		p.carryChallenge(at, f, front.Challenge)
	}
}

// forwardersOf returns the ranges that may name the visitor only by X-Forwarded-For. A site lets a balancer do so in any case.
func forwardersOf(front proxy.Front) (ranges []string) {
	balancers := routing.ParseRanges(masked(slices.Clone(front.Balancers)))
	for _, text := range masked(slices.Clone(front.Forwarders)) {
		own, _ := routing.ParseRange(text) // the site's rules report an invalid one
		if !slices.ContainsFunc(balancers, func(b netip.Prefix) bool { return b.Contains(own.Addr()) && b.Bits() <= own.Bits() }) {
			ranges = append(ranges, text)
		}
	}
	return ranges
}

func addTrusted(f api.Fields, ranges []string) {
	setList(f, fieldTrustedProxies, masked(slices.Concat(f.Strings(fieldTrustedProxies), ranges)))
}

// settleTrusts lets the finished sites believe their forwarders. A proxy's list of admitted ranges judges the sender, and that of a site
// the visitor whom the sender names. So a site can't have both.
func settleTrusts(p *conversion) {
	for _, t := range p.proxies.trusts {
		f := p.Objects[siteKey(p.Namespace, t.host)]
		forwarders, added := routing.ParseRanges(masked(slices.Clone(t.front.Forwarders))), forwardersOf(t.front)

		var hasList, listsForwarders, hasOpenRoute bool
		for _, r := range site.Routes(f) {
			allowed, serves := site.Ranges(f, r.At+".allow"), len(r.Weights) > 0
			overlaps := func(a netip.Prefix) bool { return slices.ContainsFunc(forwarders, a.Overlaps) }
			hasList = hasList || len(allowed) > 0
			listsForwarders = listsForwarders || (serves && slices.ContainsFunc(allowed, overlaps))
			hasOpenRoute = hasOpenRoute || (serves && len(allowed) == 0)
		}

		switch {
		case !hasList:
			addTrusted(f, added)
		case listsForwarders || (hasOpenRoute && len(added) > 0):
			p.lose(t.servedHost, "the proxy believes the forwarded headers of some senders, and also admits requests by their sender, "+
				"while the allow of a site judges the visitor that its trustedProxies name")
		case len(added) > 0:
			t.omit(p, "the site of %s believes no forwarded headers from %s, since it admits no request from there",
				t.host, strings.Join(added, ", "))
		}
	}
}

// refuseLostSettings fails if a converted site that has not yielded lacks a setting of its proxy.
func (p *Project) refuseLostSettings() error {
	for _, s := range p.served {
		if s.lost != "" && p.Objects[siteKey(p.Namespace, s.host)] != nil {
			return fmt.Errorf("%s: no site can serve %s as the proxy does: %s. To decide for yourself, replace the labels with %s",
				s.place(), s.host, s.lost, siteExtension)
		}
	}
	return nil
}
