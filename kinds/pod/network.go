package pod

import (
	"net/netip"
	"slices"
	"strings"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/fields"
	"starling.dev/starling/netstack"
)

// maxLinkName is the maximum length of a link's name in the kernel.
const maxLinkName = 15

// reservedLinks are the names of the links that every pod may have. Additional links can't use
// them.
var reservedLinks = []string{"lo", "eth0", "clat"}

// The limits of a link's MTU. IPv6 needs at least 1280 (RFC 8200, section 5).
const (
	minMTU = 1280
	maxMTU = 65535
)

// networkRules checks ranges of ports, additional links and their routes.
func networkRules(f api.Fields, add api.Report) {
	aliasRules(f, add)

	portRangeRules(f, add)
	protocolRules(f, add)
	taken := map[netip.Addr]string{}
	names := f.Keys("spec.network.interfaces")
	for _, name := range names {
		at := api.Child("spec.network.interfaces", name)
		switch {
		case slices.Contains(reservedLinks, name):
			add(at, "a pod already has an interface %s; choose another name", name)
		case len(name) > maxLinkName:
			add(at, "the name of an interface has at most %d characters, but this one has %d", maxLinkName, len(name))
		}
		if s := f.String(at + ".attach"); f.Has(at+".attach") && !isLinkName(s) {
			add(at+".attach", "%q is not a valid name of a link; see `ip link` on the machine", s)
		}
		add.IntRange(f, at+".mtu", minMTU, maxMTU)
		for _, s := range f.Strings(at + ".addresses") {
			interfaceAddressRule(at+".addresses", s, taken, add)
		}
	}
	reached := map[netip.Prefix]string{}
	for _, name := range f.Keys("spec.network.routes") {
		podRouteRules(f, api.Child("spec.network.routes", name), names, reached, add)
	}
}

// aliasRules checks that a pod with an alias has an IPv4 address of its own.
func aliasRules(f api.Fields, add api.Report) {
	if !f.Bool(FieldAlias) {
		return
	}

	if mode := f.String("spec.network.ipv4"); mode != "" && mode != netstack.IPv4Masquerade {
		add(FieldAlias, "a pod with ipv4: %s has no IPv4 address on eth0; leave one of the two out", mode)
	}
	if shares(f, "network") {
		add(FieldAlias, "a pod in its machine's network has no address of its own; leave it out")
	}
}

// isLinkName reports whether a machine can have a link with this name, other than the loopback.
func isLinkName(s string) bool {
	return s != "" && s != "lo" && s != "." && s != ".." && len(s) <= maxLinkName && !strings.ContainsAny(s, "/: \t\n")
}

// interfaceAddressRule checks one address, and that the pod does not have it twice.
func interfaceAddressRule(at, s string, taken map[netip.Addr]string, add api.Report) {
	p, err := netip.ParsePrefix(s)
	if err != nil {
		add(at, "%q is not an address with a prefix length; write one as in 192.0.2.7/24 or 2001:db8::7/64", s)
		return
	}
	a := p.Addr()
	if a.IsUnspecified() || a.IsMulticast() || a.IsLoopback() || a.Is4In6() {
		add(at, "%s can't be the address of an interface", a)
	}
	if other, ok := taken[a]; ok {
		add(at, "the pod already has %s, in %s", a, other)
	}
	taken[a] = at
}

// podRouteRules checks one route, and that no other route has its prefix.
func podRouteRules(f api.Fields, at string, interfaces []string, reached map[netip.Prefix]string, add api.Report) {
	link := f.String(at + ".interface")
	if f.Has(at+".interface") && !slices.Contains(interfaces, link) {
		add(at+".interface", "the pod has no interface %q; add it to spec.network.interfaces%s", link, api.DidYouMean(link, interfaces))
	}
	if !f.Has(at + ".to") {
		return
	}
	s := f.String(at + ".to")
	to, err := netip.ParsePrefix(s)
	switch {
	case err != nil:
		add(at+".to", "%q is not a prefix; write one as in 198.51.100.0/24 or 2001:db8:9::/48", s)
		return
	case to.Masked() != to:
		add(at+".to", "%s has bits beyond its length; did you mean %s?", s, to.Masked())
	case to.Bits() == 0 && to.Addr().Is6():
		add(at+".to", "the IPv6 default route belongs to the cluster's network; write the prefixes that this interface should reach")
	case to.Bits() == 0 && f.String("spec.network.ipv4") != netstack.IPv4None:
		add(at+".to", "the IPv4 default route goes through the pod's machine; set spec.network.ipv4: none, or write the prefixes that this interface should reach")
	}
	if other, ok := reached[to.Masked()]; ok {
		add(at+".to", "%s already goes through %s", to.Masked(), other)
	}
	reached[to.Masked()] = at
	nextHopRule(f, at, link, to, add)
}

// nextHopRule checks that the next hop is on the link, since the kernel refuses others.
func nextHopRule(f api.Fields, at, link string, to netip.Prefix, add api.Report) {
	s := f.String(at + ".via")
	if !f.Has(at + ".via") {
		return
	}
	via, err := netip.ParseAddr(s)
	switch {
	case err != nil || via.Zone() != "":
		add(at+".via", "%q is not an IP address; write one without prefix length, as in 192.0.2.1", s)
		return
	case via.Is4() != to.Addr().Is4():
		add(at+".via", "%s is not of the same family as %s", via, to)
		return
	case via.Is6() && via.IsLinkLocalUnicast():
		return
	}
	for _, a := range f.Strings(api.Child("spec.network.interfaces", link) + ".addresses") {
		if p, err := netip.ParsePrefix(a); err == nil && p.Contains(via) {
			return
		}
	}
	add(at+".via", "%s is not in a prefix of interface %s, so it can't be reached there", via, link)
}

// Interfaces returns the additional links of a pod's spec with their routes, sorted by name. It
// omits invalid values, since the spec has been validated.
func Interfaces(f api.Fields) (list []netstack.Interface) {
	network := fields.PodSpec(f).Network()
	for name, link := range network.Interfaces().All() {
		i := netstack.Interface{Name: name, Attach: link.Attach(), MTU: int(link.MTU()), Routes: routesBy(network, name)}
		for _, s := range link.Addresses() {
			if p, err := netip.ParsePrefix(s); err == nil {
				i.Addresses = append(i.Addresses, p)
			}
		}
		list = append(list, i)
	}
	return list
}

func routesBy(network fields.PodSpecNetwork, link string) (list []netstack.Route) {
	for _, route := range network.Routes().All() {
		to, err := netip.ParsePrefix(route.To())
		if err != nil || route.Interface() != link {
			continue
		}
		via, _ := netip.ParseAddr(route.Via()) // the zero Addr if there is no next hop
		list = append(list, netstack.Route{Prefix: to, Via: via})
	}
	return list
}
