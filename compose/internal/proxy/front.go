package proxy

import (
	"cmp"
	"slices"
	"strings"
)

// Front holds the settings that a proxy applies to a host, whatever the route.
type Front struct {
	// Balancers lists the ranges that may name the visitor by the PROXY protocol, and Forwarders those that may by X-Forwarded-For.
	Balancers, Forwarders []string
	// RemovesAliases and RefusesAliases say what happens to a request with a header such as X_Api_Key.
	RemovesAliases, RefusesAliases bool
	Challenge                      Challenge
	// Lost describes a setting that a site can't honour, with a remedy, or is "".
	Lost string
}

// with returns the settings of two listeners together, since a site has the same for all its ports.
func (f Front) with(other Front) Front {
	f.Balancers = slices.Concat(f.Balancers, other.Balancers)
	f.Forwarders = slices.Concat(f.Forwarders, other.Forwarders)
	f.RemovesAliases = f.RemovesAliases || other.RemovesAliases
	f.RefusesAliases = f.RefusesAliases || other.RefusesAliases
	f.Lost = cmp.Or(f.Lost, other.Lost)
	return f
}

// Challenge is the way in which a proxy proves its hosts with DNS records. It is zero if the proxy doesn't.
type Challenge struct {
	// Provider and Server are those of a site's tls.acme.dns.
	Provider, Server string
	Resolvers        []string
	// Login holds the values of the provider's secret. One that the files lack is empty.
	Login map[string]string
	// Lost is like [Front.Lost], for a site that orders a certificate.
	Lost string

	// isFallback means that the proxy prefers a challenge at a port. It then needs DNS only for wildcards, such as those that it orders.
	isFallback bool
	wildcards  []string
}

// Proves reports whether the proxy's certificate for a host depends on the challenge.
func (c Challenge) Proves(host string) bool {
	coversHost := func(wildcard string) bool { return covers(wildcard, host) }
	return !c.isFallback || strings.HasPrefix(host, "*") || slices.ContainsFunc(c.wildcards, coversHost)
}

// lostChallenge returns a challenge that no site can meet, given the part that has no counterpart.
func lostChallenge(part string) Challenge {
	return Challenge{Lost: "the proxy's DNS challenge uses " + part + ", which a site can't; " +
		"if the Internet reaches the host at port 80, remove that challenge"}
}
