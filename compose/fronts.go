package compose

import (
	"context"
	"fmt"
	"maps"
	"net/netip"
	"slices"

	"starling.dev/starling/api"
	"starling.dev/starling/compose/internal/proxy"
	"starling.dev/starling/kinds/secret"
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

// trust holds the senders whose X-Forwarded-For a proxy believes for a host.
type trust struct {
	servedHost
	ranges []string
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

	if ranges := forwardersOf(front); len(ranges) > 0 {
		p.proxies.trusts = append(p.proxies.trusts, trust{at, ranges})
	}
	if front.RefusesAliases {
		f[site.FieldHeaderAliases] = api.Str(routing.AliasesRefuse)
	} else if front.RemovesAliases && !f.Has(site.FieldHeaderAliases) {
		f[site.FieldHeaderAliases] = api.Str(routing.AliasesRemove)
	}
	if f.Has(fieldEmail) {
		p.carryChallenge(at, f, front.Challenge)
	}
}

// forwardersOf returns the ranges that may name the visitor only by X-Forwarded-For. A balancer may do so in any case.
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
		key := siteKey(p.Namespace, t.host)
		f, forwarders := p.Objects[key], routing.ParseRanges(t.ranges)

		judges, admitsForwarders := false, false
		for _, r := range site.Routes(f) {
			allowed := site.Ranges(f, r.At+".allow")
			overlaps := func(a netip.Prefix) bool { return slices.ContainsFunc(forwarders, a.Overlaps) }
			judges = judges || len(allowed) > 0
			admitsForwarders = admitsForwarders || (len(r.Weights) > 0 && (len(allowed) == 0 || slices.ContainsFunc(allowed, overlaps)))
		}

		switch {
		case !judges:
			addTrusted(f, t.ranges)
		case admitsForwarders: // else none of their requests reaches a service
			p.lose(t.servedHost, "the proxy believes the forwarded headers of some senders, and also admits requests by their sender, "+
				"while the allow of a site judges the visitor that its trustedProxies name")
		}
	}
}

// carryChallenge lets a site prove its host with DNS records, if its proxy does.
func (p *conversion) carryChallenge(at servedHost, f api.Fields, c proxy.Challenge) {
	p.lose(at, c.Lost)
	if c.Provider == "" {
		return
	}

	f[groupChallenge+".provider"] = api.Str(c.Provider)
	if c.Server != "" {
		f[groupChallenge+".server"] = api.Str(c.Server)
	}
	if len(c.Resolvers) > 0 {
		f[groupChallenge+".resolvers"] = api.List(c.Resolvers...)
	}
	if len(c.Login) == 0 {
		return
	}

	f[groupChallenge+".secret"] = api.Str(challengeSecret(p.Namespace, at.host).Name)
	at.login = map[string]string{}
	for name, value := range c.Login {
		if value = p.vars.reveal(value); reference.MatchString(value) { // the variable is not set
			value = ""
		}
		at.login[name] = value
	}
	p.served = append(p.served, at)
}

// challengeSecret returns the key of the secret with which the site for a host logs in to its DNS provider.
func challengeSecret(namespace, host string) api.Key {
	return secret.Key(namespace, nameOf(siteKey(namespace, host).Name+"-dns"))
}

// completeSites fails if a converted site that has not yielded lacks a setting of its proxy. It adds the logins for DNS challenges.
func (p *Project) completeSites(ctx context.Context, c Cluster) error {
	for _, s := range p.served {
		if p.Objects[siteKey(p.Namespace, s.host)] == nil {
			continue
		}
		if s.lost != "" {
			return fmt.Errorf("%s: no site can serve %s as the proxy does: %s. To decide for yourself, replace the labels with %s",
				s.place(), s.host, s.lost, siteExtension)
		}
		if err := p.addLogin(ctx, c, s); err != nil {
			return err
		}
	}
	return nil
}

// addLogin adds the secret for the DNS challenge of a host. If the files lack a value, the cluster must have the secret.
func (p *Project) addLogin(ctx context.Context, c Cluster, s servedHost) error {
	key, values := challengeSecret(p.Namespace, s.host), api.Fields{}
	if s.login == nil || p.isBeside(key) {
		return nil
	}

	for _, name := range slices.Sorted(maps.Keys(s.login)) {
		if s.login[name] != "" {
			values[api.Child(secret.Values, name)] = api.Str(s.login[name])
			continue
		}

		stored, err := get(ctx, c, key)
		if stored != nil || err != nil {
			return err
		}
		return fmt.Errorf("%s: the proxy proves %s by a DNS challenge, and its files lack a %s that a site can use; "+
			"give it to the proxy's service, or run `peer secret set %s/%s %[3]s`", s.place(), s.host, name, key.Namespace, key.Name)
	}

	p.Objects[key] = values
	p.note("%s has the proxy's login for DNS, with which the site of %s gets its certificate", key, s.host)
	return nil
}
