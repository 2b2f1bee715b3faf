package records

import (
	"net/netip"
	"strings"
)

// claim is a TXT record that says that the cluster owns the record with an address.
type claim struct {
	address netip.Addr
	id      string // at Cloudflare, as is ttl
	ttl     int
}

// claimsName returns the name of a host's claims, such as shop._starling.example.com. A name below the host would hide a wildcard
// that covers the host, also while the host has no records of its own.
func claimsName(host, zone string) string {
	return strings.Replace(strings.TrimSuffix(host, zone), "*", "_wildcard", 1) + "_starling." + zone
}

// Owner identifies a cluster in its claims.
type Owner string

func (o Owner) prefix() string { return "cluster=" + string(o) + " address=" }

// text returns the text of the claim to an address.
func (o Owner) text(a netip.Addr) string { return o.prefix() + a.String() }

// parse returns the address in a claim, or false if the text is no claim of this owner.
func (o Owner) parse(text string) (netip.Addr, bool) {
	rest, isOwn := strings.CutPrefix(text, o.prefix())
	a, err := netip.ParseAddr(rest)
	return a, isOwn && err == nil
}
