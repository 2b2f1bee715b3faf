package gossip

import (
	"net/netip"
	"strings"
)

// A machine advertises one address, which other places may be unable to dial: one of a provider's private network, or of an IP
// family that they lack. So in a cluster with several places, gossip also spreads the machine's own public addresses.

// PublicAddrs holds at most one public address of each IP family. A missing one is invalid.
type PublicAddrs struct {
	V4 netip.Addr `json:",omitzero"`
	V6 netip.Addr `json:",omitzero"`
}

// add takes an address if it is public, and the first of its family.
func (p *PublicAddrs) add(a netip.Addr) {
	switch a = a.Unmap(); {
	case !isPublic(a) || a.Zone() != "":
	case a.Is4() && !p.V4.IsValid():
		p.V4 = a
	case a.Is6() && !p.V6.IsValid():
		p.V6 = a
	}
}

// list returns the valid addresses.
func (p PublicAddrs) list() (addrs []netip.Addr) {
	for _, a := range []netip.Addr{p.V4, p.V6} {
		if a.IsValid() {
			addrs = append(addrs, a)
		}
	}
	return addrs
}

// line returns the addresses, separated by spaces.
func (p PublicAddrs) line() string {
	var words []string
	for _, a := range p.list() {
		words = append(words, a.String())
	}
	return strings.Join(words, " ")
}

// parsePublicAddrs reads the result of [PublicAddrs.line]. It ignores all that is not a public address.
func parsePublicAddrs(line string) (p PublicAddrs) {
	for word := range strings.FieldsSeq(line) {
		a, _ := netip.ParseAddr(word)
		p.add(a)
	}
	return p
}

// also returns the public addresses to announce beside the advertised one: the sources of the default routes. There are none
// if the address is configured, or if all known machines seem to be in one place.
func (a *advertised) also(known *table) (p PublicAddrs) {
	current := a.current()
	if a.fixed.IsValid() || !known.spansPlaces(current) {
		return p
	}

	for _, target := range []netip.Addr{anywhere4, anywhere6} {
		if source, err := a.host.Towards(target); err == nil && source != current {
			p.add(source)
		}
	}
	return p
}

// spansPlaces reports whether a machine is behind a NAT, or advertises another sort of address than own.
func (t *table) spansPlaces(own netip.Addr) bool {
	t.mu.RLock()
	defer t.mu.RUnlock()

	for _, k := range t.known {
		if other := k.Addr.Addr(); k.Seen.IsValid() || other.Is4() != own.Is4() || isPublic(other) != isPublic(own) {
			return true
		}
	}
	return false
}
